package manager

import (
	"encoding/binary"
	"slices"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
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
	all := []string{norm.NFC.String(words), text} // kits of 0.11.0 have the text as it is
	if decoded, err := textfile.Decode(given); err == nil {
		all = slices.Insert(all, 0, norm.NFC.String(strings.TrimSpace(string(decoded))))
	}
	return slices.Compact(all)
}

// storedText decodes a passphrase exactly as for the kits of 0.11.0 and 0.12.0, which also took files of random bytes.
// Any other decoder differs for some of these, and would lock their kits.
func storedText(given []byte) string {
	text := string(given)
	if len(given) >= 2 && len(given)%2 == 0 {
		switch {
		case strings.HasPrefix(text, "\xff\xfe"):
			text = fromUTF16(given[2:], binary.LittleEndian)
		case strings.HasPrefix(text, "\xfe\xff"):
			text = fromUTF16(given[2:], binary.BigEndian)
		case given[0] != 0 && given[1] == 0:
			text = fromUTF16(given, binary.LittleEndian)
		case given[0] == 0 && given[1] != 0:
			text = fromUTF16(given, binary.BigEndian)
		}
	}
	text = strings.TrimPrefix(text, "\uFEFF")
	return strings.TrimSpace(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text))
}

func fromUTF16(b []byte, order binary.ByteOrder) string {
	units := make([]uint16, len(b)/2)
	_, _ = binary.Decode(b, order, units) // b has that size
	return string(utf16.Decode(units))
}
