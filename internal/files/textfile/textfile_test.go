package textfile

import (
	"encoding/binary"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"
)

func utf16Of(s string, order binary.AppendByteOrder, mark bool) []byte {
	var b []byte
	if mark {
		b = order.AppendUint16(b, 0xFEFF)
	}
	for _, u := range utf16.Encode([]rune(s)) {
		b = order.AppendUint16(b, u)
	}
	return b
}

func TestTextIsReadHoweverItWasSaved(t *testing.T) {
	t.Parallel()
	const want = "id: d1\nlabel: {host: häuschen}\n\n# 🦀\n"
	windows := strings.ReplaceAll(want, "\n", "\r\n")
	for name, b := range map[string][]byte{
		"plain":              []byte(want),
		"byte-order mark":    []byte("\uFEFF" + want),
		"windows":            []byte(windows),
		"windows, with mark": []byte("\uFEFF" + windows),
		"old mac":            []byte(strings.ReplaceAll(want, "\n", "\r")),
		"utf-16 le":          utf16Of(windows, binary.LittleEndian, true),
		"utf-16 be":          utf16Of(want, binary.BigEndian, true),
	} {
		if got, err := Decode(b); string(got) != want || err != nil {
			t.Errorf("%s: got %q and %v, want %q", name, got, err, want)
		}
	}
	for _, b := range []string{"", "\n", "a", "\xff\xfe", "gr\xfcn"} {
		if got, err := Decode([]byte(b)); string(got) != strings.TrimPrefix(b, "\xff\xfe") || err != nil {
			t.Errorf("%q became %q, with %v", b, got, err)
		}
	}
}

func TestUTF16WithoutAMarkIsNamed(t *testing.T) {
	t.Parallel()
	for _, order := range []binary.AppendByteOrder{binary.LittleEndian, binary.BigEndian} {
		_, err := Decode(utf16Of("id: d1\n", order, false))
		if err == nil || !strings.Contains(err.Error(), "line 1 has a zero byte, like UTF-16") {
			t.Errorf("%v: got %v, want the line and the cause", order, err)
		}
	}
}

func TestWord(t *testing.T) {
	t.Parallel()
	for in, want := range map[string]string{
		"": "", "d1": "d1", "d1\n": "d1", " d1\r\n": "d1", "\uFEFFd1": "d1", `"d1"`: "d1", "'d1'\n": "d1", `"`: `"`, `"d1'`: `"d1'`, "a b": "a b",
		`"a","b"`: `"a","b"`, `'"a","b"'`: `"a","b"`,
	} {
		if got := Word(in); got != want {
			t.Errorf("%q became %q, want %q", in, got, want)
		}
	}
}

func TestList(t *testing.T) {
	t.Parallel()
	want := []string{"http://a:1", "http://b:1"}
	for _, in := range []string{
		"http://a:1,http://b:1", " http://a:1 , http://b:1,\r\n", `"http://a:1,http://b:1"`, `"http://a:1","http://b:1"`,
		"'http://a:1', 'http://b:1'\n", `"http://a:1", http://b:1`, `'"http://a:1","http://b:1"'`,
	} {
		if got := List(in); !slices.Equal(got, want) {
			t.Errorf("%q became %q, want %q", in, got, want)
		}
	}
	if got := List(" ,\n"); len(got) != 0 {
		t.Errorf("a list without items became %q", got)
	}
}

func TestCheckUTF8NamesTheLine(t *testing.T) {
	t.Parallel()
	if err := CheckUTF8([]byte("id: d1\n# grün\n")); err != nil {
		t.Error(err)
	}
	err := CheckUTF8([]byte("id: d1\n# gr\xfcn\n"))
	if err == nil || !strings.Contains(err.Error(), "line 2") {
		t.Errorf("%v, want line 2", err)
	}
}
