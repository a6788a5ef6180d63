package manager

import (
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/unicode/norm"

	"github.com/gravenio/graven/internal/files/textfile"
)

// A key is derived from bytes, but a user remembers words, and types them years later on another machine. So a kit is
// sealed with one spelling of the words: UTF-8 with composed accents, as keyboards and `age -d` give it.

// spellings returns what a stored kit may be sealed with, if these are the bytes that were typed or read from a file.
// Each spelling takes about a second to try, and a passphrase in ASCII has only one.
func spellings(given []byte) []string {
	text := storedText(given)
	words := text
	if !utf8.ValidString(text) { // kits of 0.12.0 have such bytes as Windows-1252, in which each byte has a character
		words, _ = charmap.Windows1252.NewDecoder().String(text)
	}
	return slices.Compact([]string{norm.NFC.String(words), text}) // kits of 0.11.0 have the text as it is
}

// storedText decodes a passphrase as for the kits of 0.11.0 and 0.12.0. They took an even number of bytes for UTF-16 if
// one of the first two was zero, and never an odd number.
func storedText(given []byte) string {
	switch start := string(given[:min(2, len(given))]); {
	case len(given)%2 != 0:
		given = append([]byte("\n"), strings.TrimPrefix(string(given), "\uFEFF")...) // the line feed hides a mark
	case strings.IndexByte(start, 0) == 1:
		given, _ = unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM).NewDecoder().Bytes(given)
	case strings.LastIndexByte(start, 0) == 0:
		given, _ = unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM).NewDecoder().Bytes(given)
	}
	text, _ := textfile.Decode(given) // also with zero bytes
	return strings.TrimSpace(string(text))
}
