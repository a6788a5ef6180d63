package kernel

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"path/filepath"
	"testing"

	"github.com/gravenio/graven/volume/frontend/nbd"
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

// refusingGateway returns the socket of a gateway that refuses each client, as after its eviction.
func refusingGateway(t *testing.T) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "s")
	ln, err := net.Listen("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	t.Cleanup(func() { _ = ln.Close(); <-done })
	go func() {
		defer close(done)
		for conn, err := ln.Accept(); err == nil; conn, err = ln.Accept() {
			const greeting = "NBDMAGICIHAVEOPT\x00\x03"
			const policy = "\x00\x03\xe8\x89\x04\x55\x65\xa9\x00\x00\x00\x07\x80\x00\x00\x02\x00\x00\x00\x00"
			_, _ = conn.Write([]byte(greeting + policy)) // the client reports a failure
			_, _ = io.Copy(io.Discard, conn)
			_ = conn.Close()
		}
	}()
	return path
}

func TestRefusedKeeperEndsOnlyIfItBlocksItsAdmission(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		device       string
		blocks, ends bool
	}{{"", true, true}, {"", false, false}, {"/dev/nbd0", true, false}} {
		ctx, cancel := context.WithCancel(t.Context())
		attempts := 0
		k := &keeper{record: Record{Device: c.device}, Options: Options{
			Name: "v1", Socket: refusingGateway(t), Logger: slog.New(slog.DiscardHandler),
			BlocksAdmission: func() bool { return c.blocks },
			Identify: func() (Identity, error) {
				if attempts++; attempts == 2 {
					cancel()
				}
				return Identity{}, nil
			},
		}}
		if _, err := k.connect(ctx, false); errors.Is(err, nbd.ErrRefused) != c.ends {
			t.Errorf("%+v: %v", c, err)
		}
		cancel()
	}
}
