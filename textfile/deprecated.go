// Package textfile keeps a released import path working until the next major version.
//
// Deprecated: The package is now internal to Graven, and has no public replacement.
package textfile

import "github.com/gravenio/graven/internal/files/textfile"

// CheckUTF8 calls [textfile.CheckUTF8].
func CheckUTF8(b []byte) error {
	return textfile.CheckUTF8(b)
}

// Decode calls [textfile.Decode].
func Decode(b []byte) []byte {
	return textfile.Decode(b)
}

// List calls [textfile.List].
func List(s string) []string {
	return textfile.List(s)
}

// Word calls [textfile.Word].
func Word(s string) string {
	return textfile.Word(s)
}
