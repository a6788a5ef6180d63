package textfile

import (
	"bytes"
	"fmt"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Decode returns the text without a byte-order mark, and with lines that end in a line feed. Text in UTF-16 needs that
// mark, and becomes UTF-8. Decode fails for text with a zero byte, and then still returns all lines.
func Decode(b []byte) ([]byte, error) {
	b, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), b)
	b = bytes.ReplaceAll(b, []byte("\r\n"), []byte("\n"))
	b = bytes.ReplaceAll(b, []byte("\r"), []byte("\n"))
	if before, _, found := bytes.Cut(b, []byte{0}); found {
		return b, fmt.Errorf("line %d has a zero byte, like UTF-16 without a byte-order mark: save the text as UTF-8",
			bytes.Count(before, []byte("\n"))+1)
	}
	return b, err
}

// DecodeWord is [Word] of the decoded text.
func DecodeWord(b []byte) (string, error) {
	b, err := Decode(b)
	return Word(string(b)), err
}

// Word returns a single value without surrounding white space, line ends and byte-order
// mark, which a file or `$(cat FILE)` may add, and without the quotes that
// `docker run --env-file` keeps. Quotes around each item of a list stay: see List.
func Word(s string) string {
	s = strings.TrimSpace(strings.TrimPrefix(strings.TrimSpace(s), "\uFEFF"))
	if n := len(s); n >= 2 && (s[0] == '"' || s[0] == '\'') && strings.IndexByte(s[1:], s[0]) == n-2 {
		return strings.TrimSpace(s[1 : n-1])
	}
	return s
}

// List returns the items of a comma list, each as Word returns it, without empty ones. The
// list and its items may have quotes.
func List(s string) []string {
	var items []string
	for item := range strings.SplitSeq(Word(s), ",") {
		if item = Word(item); item != "" {
			items = append(items, item)
		}
	}
	return items
}

// CheckUTF8 returns an error with the first line that is not valid UTF-8, as in a file that
// was saved in a legacy code page.
func CheckUTF8(b []byte) error {
	n := 0
	for line := range bytes.Lines(b) {
		if n++; !utf8.Valid(line) {
			return fmt.Errorf("line %d: %.100q is not valid UTF-8: save the file as UTF-8", n, bytes.TrimSpace(line))
		}
	}
	return nil
}
