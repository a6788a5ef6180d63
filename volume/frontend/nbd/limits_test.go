package nbd

import (
	"bytes"
	"context"
	"encoding/binary"
	"log/slog"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/internal/network/nbdwire"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/volume/internal/throttle"
)

// eager is a disk that reads at once, and begins every write.
type eager struct{ *memory }

func (d eager) ReadNow(ctx context.Context, p []byte, off uint64) bool {
	return d.Read(ctx, p, off) == nil
}

func (d eager) Start(ctx context.Context, p []byte, off uint64) Ticket {
	return endedWrite{d.Write(ctx, p, off)}
}

type endedWrite struct{ err error }

func (endedWrite) Ended() bool   { return true }
func (w endedWrite) Wait() error { return w.err }

// piped returns a client of a limited disk, without a socket, so that synctest's clock runs.
func piped(t *testing.T, l throttle.Limits) *client {
	o := Options{Code: codeOf, Logger: slog.New(slog.DiscardHandler), Throttle: throttle.New()}
	o.Throttle.Set(l)
	s := newServer(eager{&memory{b: make([]byte, 1<<20)}}, o)
	near, far := net.Pipe()
	go s.serve(s.add(t.Context(), far))
	c := &client{t, near}
	c.read(18)
	c.send(uint32(3))
	c.choose()
	return c
}

// Requests that arrive together are each counted once, and no answer waits for a later request's turn.
func TestLimitedRequests(t *testing.T) {
	t.Parallel()
	const r, w = nbdwire.CmdRead, nbdwire.CmdWrite
	const trim, zero, flush = nbdwire.CmdTrim, nbdwire.CmdWriteZeroes, nbdwire.CmdFlush
	for name, c := range map[string]struct {
		limits   throttle.Limits
		commands []uint16
		seconds  []int // at which each is answered
	}{
		"requests": {
			throttle.Limits{IOPS: 1},
			[]uint16{w, w, r, r, flush, w, trim, zero, flush},
			[]int{0, 1, 2, 3, 3, 4, 5, 6, 6},
		},
		"left to the next worker": {
			throttle.Limits{IOPS: 1, Burst: 2 * time.Second}, []uint16{w, trim, w}, []int{0, 0, 1},
		},
		"discards and zeroes have no bytes": {
			throttle.Limits{BytesPerSecond: 4096, Burst: time.Second},
			[]uint16{w, trim, zero, trim, r, w},
			[]int{0, 0, 0, 0, 1, 2},
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			guest, begun := piped(t, c.limits), time.Now()
			var all []any
			for i, command := range c.commands {
				all = append(all, uint32(nbdwire.MagicRequest), uint16(0), command, uint64(i), uint64(0), uint32(4096))
				if command == w {
					all = append(all, make([]byte, 4096))
				}
			}
			guest.send(all...)
			for range c.commands {
				i := binary.BigEndian.Uint64(guest.read(nbdwire.ReplySize)[8:])
				if c.commands[i] == r {
					guest.read(4096)
				}
				if at := int(time.Since(begun).Round(time.Second).Seconds()); at != c.seconds[i] {
					t.Errorf("%s: request %d is answered in second %d, want %d", name, i, at, c.seconds[i])
				}
			}
		})
	}
}

func TestSnapshotsAreNotLimited(t *testing.T) {
	t.Parallel()
	c := &conn{export: &export{snapshot: readOnly{}}}
	if _, limited := c.cost(&request{command: nbdwire.CmdRead, length: 4096}); limited {
		t.Error("a backup uses up the guest's limits")
	}
}

// A write that waits for the limits is dropped if its client is killed, and done if the client has disconnected.
func TestLimitedWriteOfAClientThatLeaves(t *testing.T) {
	t.Parallel()
	for _, disconnects := range []bool{false, true} {
		limits := throttle.New()
		limits.Set(throttle.Limits{BytesPerSecond: 10})
		path := servedBy(t, eager{&memory{b: make([]byte, 1<<20)}}, func(ln net.Listener, o *Options) net.Listener {
			o.Throttle, o.leaveTime = limits, time.Hour
			return ln
		})
		first := dial(t, path)
		first.choose()
		first.request(0, nbdwire.CmdWrite, 1, 0, 4096, bytes.Repeat([]byte{1}, 4096))
		await.Until(t, "the write waits", func() bool { return limits.Waited() > 0 })
		if disconnects {
			first.request(0, nbdwire.CmdDisconnect, 2, 0, 0, nil)
		}
		_ = first.Close()
		next := dial(t, path)
		next.choose()
		next.request(0, nbdwire.CmdRead, 1, 0, 1, nil)
		next.wantReply(1, OK)
		if written := next.read(1)[0] == 1; written != disconnects {
			t.Errorf("written: %v; disconnected: %v", written, disconnects)
		}
	}
}
