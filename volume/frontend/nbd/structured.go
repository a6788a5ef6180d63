package nbd

import (
	"context"
	"encoding/binary"
	"strings"

	"github.com/gravenio/graven/internal/network/nbdwire"
)

// A client that negotiates structured replies can ask for the state of parts, in the contexts that it has chosen. So a copy of a disk leaves
// its holes out, or what has not changed.

// Mapper is a Disk that knows which of its parts hold data.
type Mapper interface {
	// Allocation calls f for the parts of a range, one after another, until f returns false. It may end early. Holes read as zeroes.
	Allocation(ctx context.Context, off, n uint64, f func(n uint64, hole bool) bool) error
}

const maxParts = 4096 // in an answer, of all contexts together

// blockStatus returns the answer to a BLOCK_STATUS: a chunk for each context.
func (c *conn) blockStatus(r *request) ([]byte, error) {
	most := maxParts / len(c.contexts)
	if r.flags&nbdwire.CmdOne != 0 {
		most = 1
	}
	var b []byte
	for i, name := range c.contexts {
		head := len(b)
		b = binary.BigEndian.AppendUint32(append(b, make([]byte, nbdwire.ChunkSize)...), contextID+uint32(i))
		var err error
		if b, err = c.appendParts(b, name, r, most); err != nil {
			return nil, err
		}
		flags := uint16(0)
		if i == len(c.contexts)-1 {
			flags = nbdwire.ChunkDone
		}
		putChunk(b[head:], flags, nbdwire.ChunkStatus, r.cookie, len(b)-head-nbdwire.ChunkSize)
	}
	return b, nil
}

// appendParts appends the parts of a range in a context.
func (c *conn) appendParts(b []byte, name string, r *request, most int) ([]byte, error) {
	var err error
	p := parts{b: b, left: most, marked: nbdwire.StateHole | nbdwire.StateZero}
	if older, ok := strings.CutPrefix(name, changesContext); ok {
		p.marked = nbdwire.StateDirty
		err = c.snapshot.Changes(c.ctx, older, r.off, uint64(r.length), p.visit)
	} else {
		err = c.mapper.Allocation(c.allowed, r.off, uint64(r.length), p.visit)
	}
	p.add()
	return p.b, err
}

// parts encodes parts of a range: neighbours with the same state as one.
type parts struct {
	b             []byte
	left          int    // how many may follow
	marked        uint32 // the state of a part that is a hole, or has changed
	length, state uint32 // of the last part, which is not in b yet
}

func (p *parts) visit(n uint64, is bool) bool {
	next := uint32(0)
	if is {
		next = p.marked
	}
	if p.length > 0 && next == p.state {
		p.length += uint32(n)
		return true
	}
	p.add()
	if p.left == 0 {
		return false
	}
	p.length, p.state = uint32(n), next
	return true
}

func (p *parts) add() {
	if p.length > 0 {
		p.b = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(p.b, p.length), p.state)
		p.left--
	}
	p.length = 0
}

// sendChunk answers a READ or BLOCK_STATUS. All but the second have one chunk.
func (c *conn) sendChunk(r *request, code Code, more bool) error {
	if r.command == nbdwire.CmdBlockStatus && code == OK {
		return c.out.send(r.data[:nbdwire.ChunkSize], r.data[nbdwire.ChunkSize:], more)
	}
	var head [nbdwire.ChunkSize + 8]byte
	kind, own, data := uint16(nbdwire.ChunkNone), 0, r.data // own is how many bytes of the payload are in head
	switch {
	case code != OK:
		kind, own, data = nbdwire.ChunkError, 6, nil
		binary.BigEndian.PutUint32(head[nbdwire.ChunkSize:], uint32(code))
	case len(data) > 0:
		kind, own = nbdwire.ChunkData, 8
		binary.BigEndian.PutUint64(head[nbdwire.ChunkSize:], r.off)
	}
	putChunk(head[:], nbdwire.ChunkDone, kind, r.cookie, own+len(data))
	if kind == nbdwire.ChunkData {
		return c.sendData(head[:], r, more)
	}
	return c.out.send(head[:nbdwire.ChunkSize+own], nil, more)
}

// putChunk writes the head of a chunk.
func putChunk(head []byte, flags, kind uint16, cookie uint64, length int) {
	binary.BigEndian.PutUint32(head, nbdwire.MagicChunk)
	binary.BigEndian.PutUint16(head[4:], flags)
	binary.BigEndian.PutUint16(head[6:], kind)
	binary.BigEndian.PutUint64(head[8:], cookie)
	binary.BigEndian.PutUint32(head[16:], uint32(length))
}
