package manager

import (
	"slices"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/unicode/norm"
)

// A key is derived from bytes, but a user remembers words, and types them years later on another machine. So a kit is
// sealed with one spelling of the words: UTF-8 with composed accents, as keyboards and `age -d` give it.
//
// That is not enough. Release 0.11.0 has sealed kits with whatever bytes it got. And a text in a code page does not say
// in which one, so a new kit may have a wrong guess. An open therefore tries the other spellings, too. Each takes about
// a second, and a passphrase in ASCII has only one.

// codePages returns those of Windows, its console, Unix and the Macintosh for Latin, Cyrillic and Greek letters. The
// first is the guess.
func codePages() []*charmap.Charmap {
	return []*charmap.Charmap{
		charmap.Windows1252, charmap.CodePage850, charmap.CodePage437, charmap.ISO8859_15, charmap.Macintosh,
		charmap.Windows1250, charmap.CodePage852, charmap.ISO8859_2, charmap.Windows1254, charmap.Windows1257,
		charmap.Windows1251, charmap.CodePage866, charmap.KOI8R, charmap.Windows1253, charmap.ISO8859_7,
	}
}

// readAs leaves a text in UTF-8 as it is.
func readAs(page *charmap.Charmap, text string) string {
	if !utf8.ValidString(text) {
		text, _ = page.NewDecoder().String(text) // each byte has a character
	}
	return text
}

// normalPassphrase returns the spelling with which a kit is sealed.
func normalPassphrase(given string) string { return norm.NFC.String(readAs(codePages()[0], given)) }

// spellings returns what a kit may be sealed with if these are its words, the likeliest first.
func spellings(given string) (all []string) {
	add := func(some ...string) {
		for _, one := range some {
			if !slices.Contains(all, one) {
				all = append(all, one)
			}
		}
	}
	words := normalPassphrase(given)
	add(words, given, norm.NFD.String(words))
	for _, page := range codePages() {
		if encoded, err := page.NewEncoder().String(words); err == nil {
			add(encoded, normalPassphrase(encoded))
		}
		add(norm.NFC.String(readAs(page, given)))
	}
	return all
}
