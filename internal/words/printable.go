package words

import (
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Printable escapes the characters by which a text could control a terminal or forge a line, as Go does in a string:
// \n, \x1b. A second call changes nothing.
func Printable(text string) string { return PrintableBut(text, "") }

// PrintableBut is Printable, but keeps some characters.
func PrintableBut(text, kept string) string {
	var b strings.Builder
	for text != "" {
		r, size := utf8.DecodeRuneInString(text)
		one := text[:size]
		if (IsControl(r) || !utf8.ValidString(one)) && !strings.Contains(kept, one) {
			one = strings.Trim(strconv.QuoteToASCII(one), `"`)
		}
		b.WriteString(one)
		text = text[size:]
	}
	return b.String()
}

// IsControl reports whether a character controls a terminal, ends a line, or changes the direction of a text.
func IsControl(r rune) bool {
	return unicode.In(r, unicode.Cc, unicode.Zl, unicode.Zp, unicode.Bidi_Control)
}
