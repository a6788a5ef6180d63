package jointoken

import (
	"crypto/sha256"
	"encoding/base32"
	"encoding/binary"
	"hash/crc32"
	"net/netip"
	"slices"
	"strings"
	"unicode"

	"github.com/gravenio/graven/internal/fault"
)

// Token lets one host join one cluster.
type Token struct {
	Authority [sha256.Size]byte // the hash of the authority's certificate
	Secret    [16]byte
	Name      string           // of the host; at most 255 bytes
	Members   []netip.AddrPort // their managers
}

const prefix = "graven1"

// encoding has only letters and digits, so that a double click selects the whole token; read-only.
var encoding = base32.NewEncoding("abcdefghijklmnopqrstuvwxyz234567").WithPadding(base32.NoPadding)

// Encode returns the token as users see it.
func (t Token) Encode() string {
	b := slices.Concat(t.Authority[:], t.Secret[:], []byte{byte(len(t.Name))}, []byte(t.Name))
	for _, m := range t.Members {
		address, _ := m.MarshalBinary() // it never fails
		b = append(append(b, byte(len(address))), address...)
	}
	return prefix + encoding.EncodeToString(binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b)))
}

// Parse reads a token. It ignores the case, and the spaces, line breaks and quotes that copying adds.
// Its errors don't repeat the text, which is a secret.
func Parse(text string) (Token, error) {
	text = strings.ToLower(strings.Join(strings.FieldsFunc(text, func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }), ""))
	_, text, ok := strings.Cut(text, prefix) // the whole command may have been pasted
	if !ok {
		return Token{}, fault.WithHint(fault.Invalidf("TOKEN does not begin with %s", prefix), "`graven cluster add NAME` on a host of the cluster prints a token")
	}
	b, err := encoding.DecodeString(text)
	if n := len(b) - crc32.Size; err == nil && n >= 0 && crc32.ChecksumIEEE(b[:n]) == binary.BigEndian.Uint32(b[n:]) {
		if t, ok := decode(b[:n]); ok {
			return t, nil
		}
	}
	return Token{}, fault.WithHint(fault.Invalidf("TOKEN is cut off or mistyped"), "copy the whole word that `graven cluster add` has printed")
}

func decode(b []byte) (t Token, ok bool) {
	b = b[copy(t.Authority[:], b):]
	b = b[copy(t.Secret[:], b):]
	for first := true; len(b) > 0; first = false {
		end := 1 + int(b[0])
		if end > len(b) {
			return t, false
		}
		var member netip.AddrPort
		switch {
		case first:
			t.Name = string(b[1:end])
		case member.UnmarshalBinary(b[1:end]) != nil || !member.IsValid():
			return t, false
		default:
			t.Members = append(t.Members, member)
		}
		b = b[end:]
	}
	return t, t.Name != "" && len(t.Members) > 0
}
