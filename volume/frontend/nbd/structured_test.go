package nbd

import (
	"bytes"
	"context"
	"encoding/binary"
	"testing"

	"github.com/gravenio/graven/internal/network/nbdwire"
)

// mappedMemory is a disk that has data in every other KiB.
type mappedMemory struct{ memory }

func (*mappedMemory) Allocation(_ context.Context, off, n uint64, f func(n uint64, hole bool) bool) error {
	for end := off + n; off < end; {
		part := min(end, (off/1024+1)*1024) - off
		if !f(part, off/1024%2 == 1) {
			return nil
		}
		off += part
	}
	return nil
}

// queries is the data of an option for contexts.
func queries(export string, names ...string) []byte {
	b := append(binary.BigEndian.AppendUint32(nil, uint32(len(export))), export...)
	b = binary.BigEndian.AppendUint32(b, uint32(len(names)))
	for _, n := range names {
		b = append(binary.BigEndian.AppendUint32(b, uint32(len(n))), n...)
	}
	return b
}

// wantChunk reads an answer of one chunk.
func (c *client) wantChunk(cookie uint64, kind uint16, payload []byte) {
	c.t.Helper()
	head := c.read(nbdwire.ChunkSize)
	got := c.read(int(binary.BigEndian.Uint32(head[16:])))
	if binary.BigEndian.Uint32(head) != nbdwire.MagicChunk ||
		binary.BigEndian.Uint16(head[4:]) != nbdwire.ChunkDone || binary.BigEndian.Uint16(head[6:]) != kind ||
		binary.BigEndian.Uint64(head[8:]) != cookie || !bytes.Equal(got, payload) {
		c.t.Fatalf("chunk %x with %x, want kind %d for request %d with %x", head, got, kind, cookie, payload)
	}
}

func words(numbers ...uint32) (b []byte) {
	for _, n := range numbers {
		b = binary.BigEndian.AppendUint32(b, n)
	}
	return b
}

// An answer has a bounded number of parts, and is short of the range then.
func TestManyParts(t *testing.T) {
	t.Parallel()
	c := dial(t, served(t, &mappedMemory{memory{b: make([]byte, 2*maxParts*1024)}}))
	c.option(nbdwire.OptStructured, nil)
	c.answer(nbdwire.OptStructured)
	c.option(nbdwire.OptSetMeta, queries("", contextName))
	c.answer(nbdwire.OptSetMeta)
	c.answer(nbdwire.OptSetMeta)
	c.choose()
	c.request(0, nbdwire.CmdBlockStatus, 1, 0, 2*maxParts*1024, nil)
	want := words(contextID)
	for i := range uint32(maxParts) {
		want = append(want, words(1024, i%2*(nbdwire.StateHole|nbdwire.StateZero))...)
	}
	c.wantChunk(1, nbdwire.ChunkStatus, want)
}

// A client that asks for structured replies gets them for READ, and can ask which parts of the disk hold data.
func TestAllocation(t *testing.T) {
	t.Parallel()
	path := served(t, &mappedMemory{memory{b: bytes.Repeat([]byte{7}, 8192)}})
	c := dial(t, path)
	ask := func(option uint32, data []byte, want uint32) {
		t.Helper()
		c.option(option, data)
		kind, got := c.answer(option)
		if kind == nbdwire.RepMetaContext {
			if string(got[4:]) != contextName {
				t.Errorf("context %q", got)
			}
			if next, _ := c.answer(option); next != nbdwire.RepAck {
				t.Errorf("a context, and then %#x", next)
			}
		}
		if kind != want {
			t.Errorf("option %d with %q: %#x, want %#x", option, data, kind, want)
		}
	}
	ask(nbdwire.OptSetMeta, queries("", contextName), nbdwire.RepErrInvalid) // too early
	ask(nbdwire.OptStructured, []byte("x"), nbdwire.RepErrInvalid)
	ask(nbdwire.OptStructured, nil, nbdwire.RepAck)
	ask(nbdwire.OptListMeta, queries("v1"), nbdwire.RepMetaContext)
	ask(nbdwire.OptListMeta, queries("", "base:"), nbdwire.RepMetaContext)
	ask(nbdwire.OptListMeta, queries("", "qemu:"), nbdwire.RepAck)
	ask(nbdwire.OptSetMeta, queries("v2", contextName), nbdwire.RepErrUnknown)
	ask(nbdwire.OptSetMeta, queries("v1", contextName)[:9], nbdwire.RepErrInvalid)
	ask(nbdwire.OptSetMeta, queries("v1", "x", contextName), nbdwire.RepMetaContext)
	c.choose()
	c.request(0, nbdwire.CmdRead, 1, 3, 4, nil)
	c.wantChunk(1, nbdwire.ChunkData, append(binary.BigEndian.AppendUint64(nil, 3), 7, 7, 7, 7))
	c.request(0, nbdwire.CmdRead, 2, 8192, 4, nil)
	c.wantChunk(2, nbdwire.ChunkError, append(words(uint32(ErrInvalid)), 0, 0))
	c.request(0, nbdwire.CmdBlockStatus, 3, 512, 2048, nil)
	c.wantChunk(3, nbdwire.ChunkStatus, words(contextID, 512, 0, 1024, nbdwire.StateHole|nbdwire.StateZero, 512, 0))
	c.request(nbdwire.CmdOne, nbdwire.CmdBlockStatus, 4, 1024, 4096, nil)
	c.wantChunk(4, nbdwire.ChunkStatus, words(contextID, 1024, nbdwire.StateHole|nbdwire.StateZero))
	c.request(0, nbdwire.CmdBlockStatus, 5, 8192, 1, nil)
	c.wantChunk(5, nbdwire.ChunkError, append(words(uint32(ErrInvalid)), 0, 0))
	c.request(0, nbdwire.CmdWrite, 6, 0, 1, []byte("x"))
	c.wantReply(6, OK)
	c.request(0, nbdwire.CmdRead, 7, 0, 0, nil)
	c.wantChunk(7, nbdwire.ChunkNone, nil)
	c.request(0, nbdwire.CmdRead, 8, 0, 8192, nil)
	c.wantChunk(8, nbdwire.ChunkData, append(append(make([]byte, 8), 'x'), bytes.Repeat([]byte{7}, 8191)...))

	plain := dial(t, path)
	plain.choose()
	plain.request(0, nbdwire.CmdBlockStatus, 1, 0, 1024, nil) // it has not asked for the context
	plain.wantReply(1, ErrInvalid)
}
