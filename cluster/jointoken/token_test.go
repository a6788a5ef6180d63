package jointoken

import (
	"errors"
	"net/netip"
	"reflect"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/fault"
)

func example() Token {
	return Token{
		Authority: [32]byte{1, 31: 2}, Secret: [16]byte{3, 15: 4}, Name: "h2",
		Members: []netip.AddrPort{netip.MustParseAddrPort("127.0.0.1:7074"), netip.MustParseAddrPort("[::1]:7074")},
	}
}

func TestTokenAsPeoplePasteIt(t *testing.T) {
	t.Parallel()
	word := example().Encode()
	for _, text := range []string{word, " " + word + "\r\n", "“" + word + "”", word[:70] + "\n  " + word[70:], strings.ToUpper(word), "graven cluster join " + word} {
		if got, err := Parse(text); err != nil || !reflect.DeepEqual(got, example()) {
			t.Errorf("%q: %+v, %v", text, got, err)
		}
	}
}

func TestTokenThatIsCutOffOrMistyped(t *testing.T) {
	t.Parallel()
	word := example().Encode()
	for n := range len(word) - 1 { // the last letter has unused bits
		other := "a"
		if word[n] == 'a' {
			other = "b"
		}
		for _, text := range []string{word[:n], word[:n] + other + word[n+1:]} {
			if _, err := Parse(text); !errors.Is(err, fault.ErrInvalid) || strings.Contains(err.Error(), word[10:20]) {
				t.Errorf("%q: %v", text, err)
			}
		}
	}
}

func FuzzDecode(f *testing.F) {
	b, _ := encoding.DecodeString(strings.TrimPrefix(example().Encode(), prefix))
	f.Add(b[:len(b)-4])
	f.Fuzz(func(t *testing.T, b []byte) {
		_, _ = Parse(prefix + string(b))
		if token, ok := decode(b); ok {
			if again, err := Parse(token.Encode()); err != nil || !reflect.DeepEqual(again, token) {
				t.Errorf("%+v comes back as %+v, %v", token, again, err)
			}
		}
	})
}
