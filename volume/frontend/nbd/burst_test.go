package nbd

import (
	"bytes"
	"context"
	"encoding/binary"
	"testing"

	"github.com/gravenio/graven/internal/network/nbdwire"
	"github.com/gravenio/graven/internal/wait"
)

// bursting is a disk that tells of each write whether another write was announced.
type bursting struct {
	fetching
	more chan bool
}

func (b *bursting) Start(ctx context.Context, _ []byte, _ uint64) Ticket {
	b.more <- wait.MoreFollows(ctx)
	return endedTicket{}
}

// A write announces the next write only if that has arrived whole. Else it would wait for the client.
func TestBursts(t *testing.T) {
	t.Parallel()
	disk := &bursting{fetching{memory: memory{b: make([]byte, 256)}}, make(chan bool, 8)}
	c := dial(t, served(t, disk))
	c.choose()
	var all bytes.Buffer
	add := func(command uint16, data ...byte) {
		parts := []any{uint32(nbdwire.MagicRequest), uint16(0), command, uint64(1), uint64(1), uint32(2), data}
		for _, part := range parts {
			_ = binary.Write(&all, binary.BigEndian, part) // into memory
		}
	}
	add(nbdwire.CmdWrite, 1, 2)
	add(nbdwire.CmdWrite, 1, 2)
	add(nbdwire.CmdRead)
	add(nbdwire.CmdWrite, 1, 2)
	add(nbdwire.CmdWrite, 1) // without its last byte
	c.send(all.Bytes())
	for i, want := range []bool{true, false, false} {
		if got := <-disk.more; got != want {
			t.Errorf("write %d announces another write: %v, want %v", i, got, want)
		}
	}
}
