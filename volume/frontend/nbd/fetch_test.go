package nbd

import (
	"bytes"
	"context"
	"encoding/binary"
	"testing"

	"github.com/gravenio/graven/internal/network/nbdwire"
)

// fetching is a disk that has the bytes at odd offsets at hand, and begins all writes. The read at offset 0 waits.
type fetching struct {
	memory
	goOn chan struct{}
}

type endedTicket struct{}

func (endedTicket) Ended() bool { return true }
func (endedTicket) Wait() error { return nil }

func (f *fetching) ReadNow(ctx context.Context, p []byte, off uint64) bool {
	return off%2 == 1 && f.memory.Read(ctx, p, off) == nil
}

func (f *fetching) Read(ctx context.Context, p []byte, off uint64) error {
	if off == 0 {
		select {
		case <-f.goOn:
		case <-ctx.Done():
		}
	}
	return f.memory.Read(ctx, p, off)
}

func (f *fetching) Start(ctx context.Context, p []byte, off uint64) Ticket {
	_ = f.Write(ctx, p, off) // it does not fail
	return endedTicket{}
}

// Of the requests that arrive together, none waits for a read that the disk is slow with.
func TestSlowReadDelaysNoOther(t *testing.T) {
	t.Parallel()
	disk := newFetching()
	wantNoneToWait(t, disk, disk.goOn)
}

func newFetching() *fetching {
	disk := &fetching{memory: memory{b: make([]byte, 256)}, goOn: make(chan struct{})}
	for i := range disk.b {
		disk.b[i] = byte(i)
	}
	return disk
}

// wantNoneToWait sends many requests at once, and closes goOn when only the read at offset 0 is left.
func wantNoneToWait(t *testing.T, disk Disk, goOn chan struct{}) {
	t.Helper()
	const reads = maxBegun + 10
	c := dial(t, served(t, disk))
	c.choose()
	var all bytes.Buffer
	add := func(command uint16, off uint64, data ...byte) {
		for _, part := range []any{uint32(nbdwire.MagicRequest), uint16(0), command, off, off, uint32(1), data} {
			_ = binary.Write(&all, binary.BigEndian, part) // into memory
		}
	}
	add(nbdwire.CmdWrite, 200, 1)
	for i := range uint64(reads) {
		add(nbdwire.CmdRead, i)
	}
	c.send(all.Bytes())
	answered := map[uint64]bool{}
	for range reads {
		cookie := binary.BigEndian.Uint64(c.read(nbdwire.ReplySize)[8:])
		if cookie == 0 || answered[cookie] || cookie != 200 && c.read(1)[0] != byte(cookie) {
			t.Fatalf("a wrong reply to request %d", cookie)
		}
		answered[cookie] = true
	}
	close(goOn)
	c.wantReply(0, OK)
	c.read(1)
}
