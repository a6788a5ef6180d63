package tcp

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"

	"github.com/gravenio/graven/internal/network/rawsock"
	"github.com/gravenio/graven/rdmaio"
)

const (
	firstBuffer = 16 << 10  // initial size for a connection, in bytes
	burstBuffer = 256 << 10 // it grows to this size when reads fill it
)

// longBuffers has the buffers beyond burstBuffer that no connection needs at the moment. An agent has a connection for
// each log, and few of them receive a long frame at the same time. The pointer is read-only.
var longBuffers = new(sync.Pool)

// reader splits the bytes of a connection into frames. One buffer holds what has arrived.
// Bodies are slices of it, so nothing is copied on the way to a target. The buffer grows by
// doubling, and only when it is full of bytes that have arrived. A long buffer is
// shared with other connections whenever it is empty.
type reader struct {
	src    io.Reader
	from   side
	only   kind       // if set, frames of other kinds are refused
	agreed uint8      // version that frames must have; 0 accepts any
	long   *sync.Pool // longBuffers
	buf    []byte
	own    []byte // the buffer to return to; nil unless buf is a long one
	r, w   int    // buf[r:w] has arrived and was not returned yet
	full   bool   // the last read filled the buffer: more was waiting
	short  bool   // the last read has taken all that had arrived

	reads atomic.Uint32 // number of reads that returned bytes; wraps
}

func newReader(src io.Reader, from side) *reader {
	return &reader{src: src, from: from, long: longBuffers, buf: make([]byte, firstBuffer)}
}

// next returns the next frame. The body is valid until the following call. io.EOF means that
// the peer closed the connection between two frames.
func (rd *reader) next() (header, []byte, error) {
	for {
		h, body, missing, err := rd.parse()
		if missing == 0 || err != nil {
			return h, body, err
		}
		if err := rd.read(missing); err != nil {
			return header{}, nil, err
		}
	}
}

// parse returns the next frame if it has arrived. If not, it returns how many bytes are needed to
// tell more.
func (rd *reader) parse() (h header, body []byte, missing int, err error) {
	arrived := rd.buf[rd.r:rd.w]
	if len(arrived) < headerSize {
		return header{}, nil, headerSize, nil
	}
	if h, err = parseHeader(arrived[:headerSize], rd.from, rd.agreed); err != nil {
		return header{}, nil, 0, err
	}
	if rd.only != 0 && h.kind != rd.only {
		return header{}, nil, 0, refuse(rdmaio.ErrFrame, "%v, but %v has to come first", h.kind, rd.only)
	}
	n := headerSize + int(h.length)
	if len(arrived) < n {
		return header{}, nil, n, nil
	}
	rd.r += n
	body = arrived[headerSize:n:n]
	return h, body, 0, h.checkBody(body)
}

// ready reports whether the next frame has arrived, according to the length in its header. An
// invalid frame counts as arrived.
func (rd *reader) ready() bool {
	b := rd.buf[rd.r:rd.w]
	return len(b) >= headerSize && uint64(len(b)) >= headerSize+uint64(binary.LittleEndian.Uint32(b[12:]))
}

// read waits for more bytes. n are wanted from r on.
func (rd *reader) read(n int) error {
	rd.room(n)
	got, err := rd.src.Read(rd.buf[rd.w:])
	rd.short = got < min(len(rd.buf)-rd.w, rawsock.ShortRead)
	rd.w += got
	rd.full = rd.w == len(rd.buf)
	if got > 0 {
		rd.reads.Add(1)
		return nil
	}
	if err != nil && !errors.Is(err, rawsock.ErrNothing) {
		err = rd.cut(err)
	}
	return err
}

// room makes space after w for the rest of the n bytes that are wanted from r on.
func (rd *reader) room(n int) {
	if rd.r == rd.w && rd.own != nil {
		rd.long.Put(new(rd.buf))
		rd.buf, rd.own, rd.r, rd.w, rd.full = rd.own, nil, 0, 0, false
	}
	if rd.full && len(rd.buf) < max(n, burstBuffer) {
		bigger := rd.bigger(n)
		rd.w = copy(bigger, rd.buf[rd.r:rd.w])
		rd.r, rd.buf, rd.full = 0, bigger, false
		return
	}
	if rd.r == rd.w || rd.r+n > len(rd.buf) {
		rd.w = copy(rd.buf, rd.buf[rd.r:rd.w])
		rd.r = 0
	}
}

// bigger returns the next buffer for a frame of n bytes.
func (rd *reader) bigger(n int) []byte {
	if n <= burstBuffer {
		return make([]byte, 2*len(rd.buf))
	}
	if rd.own == nil {
		rd.own = rd.buf
	}
	if spare, ok := rd.long.Get().(*[]byte); ok && len(*spare) > len(rd.buf) {
		return *spare
	}
	return make([]byte, 2*len(rd.buf))
}

func (rd *reader) cut(err error) error {
	if rd.r == rd.w {
		return err
	}
	if errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	return fmt.Errorf("%w in the middle of a frame: %w", rdmaio.ErrLost, err)
}
