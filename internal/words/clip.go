package words

import (
	"strings"
	"unicode"
)

// Clip returns at most the first n bytes of a text, as valid UTF-8.
func Clip(text string, n int) string { return strings.ToValidUTF8(text[:min(len(text), n)], "") }

// Ellipsis ends a text that Abridge has shortened.
const Ellipsis = "…"

// Abridge returns a text of up to n bytes as it is. It clips a longer text, and ends it with an
// ellipsis, which counts toward n.
func Abridge(text string, n int) string {
	if len(text) <= n {
		return text
	}
	if n < len(Ellipsis) {
		return Clip(text, n)
	}
	return Clip(text, n-len(Ellipsis)) + Ellipsis
}

// OneLine replaces each run of spaces and unprintable characters by one space, and removes those at both ends.
func OneLine(text string) string {
	return strings.Join(strings.FieldsFunc(text, func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) }), " ")
}
