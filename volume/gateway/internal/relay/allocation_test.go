package relay

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"testing"
)

func TestAllocation(t *testing.T) {
	t.Parallel()
	first, second := newKey(t), newKey(t)
	stripes := func(_ context.Context, off, n uint64, f func(uint64, bool) bool) error {
		if off == damagedAt {
			return ErrUnreadable
		}
		for at := off; at < off+n && f(512, at/512%2 == 1); {
			at += 512
		}
		return nil
	}
	for _, c := range []struct {
		what       string
		allocation Allocation
		peer       string
		off, n     uint64
		want       string
	}{
		{"two parts", stripes, second.Digest(), 512, 1024, "512 512 <nil>"},
		{"more than an answer has", stripes, second.Digest(), 0, 1 << 32, fmt.Sprint(maxParts*256, maxParts*256, nil)},
		{"damage", stripes, second.Digest(), damagedAt, 512, "0 0 " + ErrUnreadable.Error()},
		{"another client", stripes, first.Digest(), 0, 512, "0 0 status 403"},
	} {
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		s := Serve(ln, first.Certificate(), func() string { return c.peer }, nil, c.allocation,
			slog.New(slog.DiscardHandler))
		client, sums := NewClient(ln.Addr().String(), first.Digest(), second.Certificate()), map[bool]uint64{}
		err = client.Allocation(t.Context(), c.off, c.n, func(n uint64, hole bool) bool { sums[hole] += n; return true })
		client.Close()
		s.Close()
		if got := fmt.Sprint(sums[false], sums[true], err); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: data, holes and error are %s, want %s", c.what, got, c.want)
		}
	}
}

func FuzzParts(f *testing.F) {
	f.Add([]byte("\x80\x00\x00\x00\x00\x00\x02\x00\x00\x00\x00\x00\x00\x00\x02\x00"), uint64(1024))
	f.Add([]byte("\x00\x00\x00\x00\x00\x00\x02\x00"), uint64(511))
	f.Fuzz(func(t *testing.T, b []byte, n uint64) {
		left := n
		err := visitParts(b, n, func(length uint64, _ bool) bool {
			if length == 0 || length > left {
				t.Fatalf("a part of %d bytes where %d are left", length, left)
			}
			left -= length
			return true
		})
		if (err == nil) != (left < n) {
			t.Errorf("%d of %d bytes are left, with %v", left, n, err)
		}
	})
}
