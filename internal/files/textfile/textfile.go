package textfile

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// Decode returns the text in UTF-8, without a byte-order mark, and with lines that end in a
// line feed. It may return b itself.
func Decode(b []byte) []byte {
	if order, mark := detectUTF16(b); order != nil {
		b = fromUTF16(b[mark:], order)
	}
	b = bytes.TrimPrefix(b, []byte("\uFEFF"))
	if bytes.IndexByte(b, '\r') < 0 {
		return b
	}
	b = bytes.ReplaceAll(b, []byte("\r\n"), []byte("\n"))
	return bytes.ReplaceAll(b, []byte("\r"), []byte("\n"))
}

// detectUTF16 returns the byte order of text in UTF-16 and the length of its byte-order
// mark; nil for other text. Text without a mark is recognized by its first character: our
// files begin with an ASCII character, whose second byte is then zero.
func detectUTF16(b []byte) (order binary.ByteOrder, mark int) {
	if len(b) < 2 || len(b)%2 != 0 {
		return nil, 0
	}
	switch {
	case b[0] == 0xFF && b[1] == 0xFE:
		return binary.LittleEndian, 2
	case b[0] == 0xFE && b[1] == 0xFF:
		return binary.BigEndian, 2
	case b[0] != 0 && b[1] == 0:
		return binary.LittleEndian, 0
	case b[0] == 0 && b[1] != 0:
		return binary.BigEndian, 0
	}
	return nil, 0
}

func fromUTF16(b []byte, order binary.ByteOrder) []byte {
	units := make([]uint16, len(b)/2)
	for i := range units {
		units[i] = order.Uint16(b[2*i:])
	}
	return []byte(string(utf16.Decode(units)))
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
