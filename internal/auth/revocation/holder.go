package revocation

import (
	"context"
	"strconv"
	"strings"
	"time"
)

// Holder is what a list has to know about a certificate. Grants carry it to the agents, which never
// see the certificate itself.
type Holder struct {
	Kind   string // the first role, or KindServer
	Name   string
	Issued time.Time
	Key    string // the SHA-256 of the public key, in hexadecimal
	Host   string // the same for the key of the host that has the certificate; "" if it names no host
}

// String encodes the holder.
func (h Holder) String() string {
	return strings.Join([]string{h.Key, h.Host, strconv.FormatInt(h.Issued.Unix(), 10), h.Kind, h.Name}, ",")
}

// ParseHolder decodes the result of String. Missing fields are empty, and further fields are ignored.
func ParseHolder(text string) (h Holder) {
	var issued string
	for _, field := range []*string{&h.Key, &h.Host, &issued, &h.Kind, &h.Name} {
		*field, text, _ = strings.Cut(text, ",")
	}
	seconds, _ := strconv.ParseInt(issued, 10, 64) // or else it is older than any revocation
	h.Issued = time.Unix(seconds, 0).UTC()
	return h
}

type holderKey struct{}

// WithHolder returns a context that carries the encoded holder of a request's certificate. That
// holder stays when the caller acts for another principal.
func WithHolder(ctx context.Context, holder string) context.Context {
	return context.WithValue(ctx, holderKey{}, holder)
}

// HolderIn returns the context's holder, or "".
func HolderIn(ctx context.Context) string {
	holder, _ := ctx.Value(holderKey{}).(string)
	return holder
}
