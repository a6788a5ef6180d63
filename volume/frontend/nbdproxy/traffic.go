package nbdproxy

import (
	"encoding/binary"
	"sync/atomic"

	"github.com/gravenio/graven/internal/network/nbdwire"
	"github.com/gravenio/graven/internal/wait"
)

// traffic follows the messages of one connection, to know whether the client waits for an answer.
// Bytes that are no messages only falsify that knowledge: the server ends such a connection.
type traffic struct {
	structured        bool
	reconnects        bool // the client gets no error when its connection ends
	requests, replies stream
	disconnected      bool // the client has sent DISC; owned by the caller of sent

	// owed counts the missing replies if they are structured, and otherwise their bytes. A failed
	// read has fewer bytes, so the client may seem to wait although it does not.
	owed    atomic.Int64
	arrived atomic.Uint64 // rises whenever the server has sent something
	asked   wait.Signal   // gets a token with each request
}

func newTraffic(structured bool) *traffic {
	return &traffic{structured: structured, reconnects: structured, asked: wait.NewSignal()}
}

func (t *traffic) expect(n int64) {
	t.owed.Add(n)
	t.asked.Notify()
}

func (t *traffic) answered(n int64) {
	t.arrived.Add(1)
	t.owed.Add(-n)
}

// sent takes the next bytes from the client.
func (t *traffic) sent(p []byte) {
	for {
		head := t.requests.next(&p, nbdwire.RequestSize)
		if head == nil {
			return
		}
		length, reply := int64(binary.BigEndian.Uint32(head[24:])), int64(nbdwire.ReplySize)
		switch t.requests.end(0); binary.BigEndian.Uint16(head[6:]) {
		case nbdwire.CmdDisconnect:
			t.disconnected = true
			continue
		case nbdwire.CmdWrite:
			t.requests.end(length)
		case nbdwire.CmdRead:
			reply += length
		}
		if t.structured {
			reply = 1
		}
		t.expect(reply)
	}
}

// received takes the next bytes from the server.
func (t *traffic) received(p []byte) {
	if !t.structured {
		t.answered(int64(len(p)))
		return
	}
	t.arrived.Add(1)
	for r := &t.replies; ; {
		head := r.next(&p, nbdwire.ReplySize)
		if r.last && r.payload == 0 { // the client has all of it
			r.last = false
			t.owed.Add(-1)
		}
		if head != nil && binary.BigEndian.Uint32(head) != nbdwire.MagicChunk {
			r.end(0)
			r.last = true
			continue
		}
		if head = r.next(&p, nbdwire.ChunkSize); head == nil {
			return
		}
		r.end(int64(binary.BigEndian.Uint32(head[16:])))
		r.last = binary.BigEndian.Uint16(head[4:])&nbdwire.ChunkDone != 0
	}
}

// stream finds the headers in a sequence of messages.
type stream struct {
	head    [nbdwire.RequestSize]byte
	have    int   // bytes of head
	payload int64 // bytes that precede the next header
	last    bool  // that payload ends a reply
}

// next consumes bytes of p until the present header has a size. It returns nil if p has too few.
func (s *stream) next(p *[]byte, size int) []byte {
	skip := min(s.payload, int64(len(*p)))
	s.payload, *p = s.payload-skip, (*p)[skip:]
	n := copy(s.head[min(s.have, size):size], *p)
	if s.have, *p = s.have+n, (*p)[n:]; s.have < size {
		return nil
	}
	return s.head[:size]
}

// end ends the present header.
func (s *stream) end(payload int64) { s.have, s.payload = 0, payload }
