package relay

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"github.com/gravenio/graven/rdmaio/tcp"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func newKey(t *testing.T) *tcp.Key {
	t.Helper()
	key, err := tcp.NewKey()
	if err != nil {
		t.Fatal(err)
	}
	return key
}

// Where the test's disk has no data.
const (
	damagedAt = 1 << 40
	busyAt    = 2 << 40
)

func content(p []byte, off uint64) {
	for i := 0; i < len(p); i += 512 {
		p[i] = byte((off + uint64(i)) / 512)
	}
}

func TestRead(t *testing.T) {
	t.Parallel()
	first, second, stranger := newKey(t), newKey(t), newKey(t)
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := Serve(ln, first.Certificate(), second.Digest, func(_ context.Context, p []byte, off uint64) error {
		switch off {
		case damagedAt:
			return fmt.Errorf("%w: bad checksum", ErrUnreadable)
		case busyAt:
			return errors.New("fenced")
		}
		content(p, off)
		return nil
	}, nil, slog.New(slog.DiscardHandler))
	defer s.Close()
	for _, c := range []struct {
		what       string
		own, other *tcp.Key
		off        uint64
		n          int
		want       string // in the error
	}{
		{"a sector", second, first, 512, 512, ""},
		{"the longest read", second, first, 1 << 35, maxRead, ""},
		{"a longer one", second, first, 0, maxRead + 1, "up to 32 MiB"},
		{"damage", second, first, damagedAt, 512, "bad checksum"},
		{"a gateway that ends", second, first, busyAt, 512, "fenced"},
		{"another client", stranger, first, 0, 512, "has not named this key"},
		{"another server", second, stranger, 0, 512, "another program"},
	} {
		client := NewClient(ln.Addr().String(), c.other.Digest(), c.own.Certificate())
		got, want := make([]byte, c.n), make([]byte, c.n)
		err := client.Read(t.Context(), got, c.off)
		client.Close()
		if content(want, c.off); (err == nil) != (c.want == "") || err == nil && !bytes.Equal(got, want) {
			t.Errorf("%s: %v, or other bytes", c.what, err)
		}
		if err != nil && (!strings.Contains(err.Error(), c.want) || errors.Is(err, ErrUnreadable) != (c.off == damagedAt)) {
			t.Errorf("%s: %v, want %q", c.what, err, c.want)
		}
	}
}

func FuzzRange(f *testing.F) {
	for _, seed := range []string{"bytes=0-511", "bytes=5-4", "bytes=-1", "bytes=0-", "bytes=0-1,4-5", "0-1", "bytes=0-33554432", "bytes=9223372036854775807-9223372036854775807"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, header string) {
		off, n, ok := parseRange(header, maxRead)
		if !ok {
			return
		}
		if again, m, _ := parseRange(fmt.Sprintf("bytes=%d-%d", off, off+uint64(n)-1), maxRead); n < 1 || n > maxRead || again != off || m != n {
			t.Errorf("%q is %d bytes at %d", header, n, off)
		}
	})
}
