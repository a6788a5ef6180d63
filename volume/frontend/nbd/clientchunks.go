package nbd

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/gravenio/graven/internal/network/nbdwire"
)

// chunks are structured replies as they arrive.
type chunks struct{ *bufio.Reader }

func newChunks(in io.Reader) chunks { return chunks{bufio.NewReaderSize(in, 64<<10)} }

// chunk is the head of a chunk.
type chunk struct {
	flags, kind uint16
	cookie      uint64
	length      uint32
}

func (in chunks) next() (chunk, error) {
	var b [nbdwire.ChunkSize]byte
	if _, err := io.ReadFull(in, b[:]); err != nil {
		return chunk{}, err
	}
	if magic := binary.BigEndian.Uint32(b[:]); magic != nbdwire.MagicChunk {
		return chunk{}, fmt.Errorf("the NBD server sends a reply with magic %#x", magic)
	}
	return chunk{
		flags: binary.BigEndian.Uint16(b[4:]), kind: binary.BigEndian.Uint16(b[6:]),
		cookie: binary.BigEndian.Uint64(b[8:]), length: binary.BigEndian.Uint32(b[16:]),
	}, nil
}

// take takes a chunk, and ends its request if it is the last one. An error ends the connection.
func (c *Client) take(in chunks) error {
	head, err := in.next()
	if err != nil {
		return err
	}
	c.mu.Lock()
	asked := c.running[head.cookie]
	c.mu.Unlock()
	if asked == nil {
		return fmt.Errorf("the NBD server answers request %d, which was not sent", head.cookie)
	}
	if head.kind == nbdwire.ChunkData {
		err = asked.takeData(in, head.length)
	} else {
		err = asked.takeOther(in, head)
	}
	if err == nil && head.flags&nbdwire.ChunkDone != 0 {
		c.mu.Lock()
		delete(c.running, head.cookie)
		c.mu.Unlock()
		close(asked.done)
	}
	return err
}

var errChunk = errors.New("the NBD server sends a reply that does not fit the request")

// place returns the part of the caller's buffer for a range of the export.
func (a *call) place(off, n uint64) ([]byte, error) {
	if off < a.off || off-a.off > uint64(len(a.data)) || n > uint64(len(a.data))-(off-a.off) {
		return nil, errChunk
	}
	return a.data[off-a.off:][:n], nil
}

func (a *call) takeData(in chunks, length uint32) error {
	var off [8]byte
	if length < 8 {
		return errChunk
	}
	if _, err := io.ReadFull(in, off[:]); err != nil {
		return err
	}
	p, err := a.place(binary.BigEndian.Uint64(off[:]), uint64(length-8))
	if err == nil {
		_, err = io.ReadFull(in, p)
	}
	return err
}

// takeOther takes a chunk without data.
func (a *call) takeOther(in chunks, head chunk) error {
	if head.length > maxChunk {
		return errChunk
	}
	b := make([]byte, head.length)
	if _, err := io.ReadFull(in, b); err != nil {
		return err
	}
	switch {
	case head.kind == nbdwire.ChunkNone && len(b) == 0:
		return nil
	case head.kind == nbdwire.ChunkHole && len(b) == 12:
		p, err := a.place(binary.BigEndian.Uint64(b), uint64(binary.BigEndian.Uint32(b[8:])))
		clear(p)
		return err
	case head.kind == nbdwire.ChunkStatus && len(b) >= 12 && len(b)%8 == 4:
		if binary.BigEndian.Uint32(b) == a.context {
			a.parts = b[4:]
		}
		return nil
	case head.kind&nbdwire.ChunkIsError != 0 && len(b) >= 6:
		text := b[6:][:min(len(b)-6, int(binary.BigEndian.Uint16(b[4:])))]
		a.err = &ServerError{Code(binary.BigEndian.Uint32(b)), string(text)}
		return nil
	}
	return errChunk
}

// ServerError is a server's answer to a request that it could not do.
type ServerError struct {
	Code Code
	Text string // may be empty
}

// Error implements error.
func (e *ServerError) Error() string {
	text := fmt.Sprintf("the NBD server answers with error %d", e.Code)
	if e.Text != "" {
		text += ": " + e.Text
	}
	return text
}
