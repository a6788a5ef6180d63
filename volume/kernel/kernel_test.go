package kernel

import (
	"context"
	"errors"
	"fmt"
	"testing"
)

func TestMisfit(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		begin         map[int]string
		at512, at4096 int // the size that it needs instead
	}{
		{},
		{map[int]string{512: "EFI PART"}, 0, 512},
		{map[int]string{4096: "EFI PART"}, 4096, 0},
		{map[int]string{512: "EFI PART", 4096: "EFI PART"}, 0, 0},
		{map[int]string{0: "XFSB", 102: "\x02\x00"}, 0, 512},
		{map[int]string{0: "XFSB", 102: "\x10\x00"}, 0, 0},
		{map[int]string{1080: "\x53\xef"}, 0, 512},
		{map[int]string{1080: "\x53\xef", 1048: "\x02"}, 0, 0},
		{map[int]string{1080: "\x53\xef", 1048: "\xff\xff\xff\xff"}, 0, 0},
	} {
		var b [2 * blockSize]byte
		for at, text := range c.begin {
			copy(b[at:], text)
		}
		for logical, want := range map[int]int{512: c.at512, 4096: c.at4096} {
			if what, needs := misfit(&b, logical); needs != want || (what == "") != (want == 0) {
				t.Errorf("%v with blocks of %d: %q needs %d, want %d", c.begin, logical, what, needs, want)
			}
		}
	}
}

func TestResizeWaitsUntilRequestsFlow(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		seen [][2]int // writes that are answered, and requests in flight
		want error
	}{
		"idle":    {[][2]int{{5, 0}}, nil},
		"busy":    {[][2]int{{5, 8}, {9, 8}, {13, 8}}, nil},
		"stalled": {[][2]int{{5, 8}, {6, 7}, {6, 9}}, errStalled},
	} {
		ctx, cancel := context.WithCancelCause(t.Context())
		err := awaitFlow(ctx, func() ([]byte, error) {
			now := c.seen[0]
			if len(c.seen) > 1 {
				c.seen = c.seen[1:]
			} else {
				cancel(errStalled)
			}
			return fmt.Appendf(nil, "  3 0 24 1 %d 0 40 2 %d 9 3 1 0 8 0 0 0\n", now[0], now[1]), nil
		})
		if !errors.Is(err, c.want) || ctx.Err() == nil {
			t.Errorf("%s: %v, before %v", name, err, c.seen)
		}
		cancel(nil)
	}
}
