package nvmetarget

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/internal/network/nvmewire"
	"github.com/gravenio/graven/internal/network/rawsock"
)

const (
	// queueSize is the most commands of a queue.
	queueSize = 128
	// maxAdminData is the most data of a command on an admin queue, or before the host has authenticated.
	maxAdminData = 8 << 10

	smallBuffer, largeBuffer = 4 << 10, 128 << 10
)

// queue is the connection of a host's queue. One goroutine reads its commands, and any goroutine completes them.
type queue struct {
	*Target
	conn    net.Conn
	socket  io.ReadWriter
	address string
	connect nvmewire.Connect

	buffered *bufio.Reader
	in       *nvmewire.Reader
	framing  nvmewire.Framing
	received atomic.Uint32 // commands

	waiting   []nvmewire.Command // for their data; an R2T has asked for that of the first
	collected []byte             // of that data

	sending sync.Mutex
	out     *bufio.Writer
}

func newQueue(t *Target, conn net.Conn) *queue {
	address, _, _ := net.SplitHostPort(conn.RemoteAddr().String())
	return &queue{Target: t, conn: conn, socket: rawsock.Of(conn), address: address}
}

// serve returns why the connection has ended. It calls known when the host has authenticated.
func (q *queue) serve(ctx context.Context, known func()) error {
	q.allow(q.setupTime)
	err := q.setUp()
	if err == nil {
		err = q.join(ctx, known)
	}
	if e, ok := errors.AsType[*nvmewire.ProtocolError](err); ok {
		q.allow(time.Second)
		q.send(true, e.Termination())
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return errors.New("the host has fallen silent")
	}
	return err
}

// allow sets the connection's deadline, or removes it with 0.
func (q *queue) allow(d time.Duration) {
	var deadline time.Time
	if d > 0 {
		deadline = time.Now().Add(d)
	}
	_ = q.conn.SetDeadline(deadline) // if that fails, so does the next read
}

// setUp agrees on the framing.
func (q *queue) setUp() error {
	q.buffered, q.out = bufio.NewReaderSize(q.socket, smallBuffer), bufio.NewWriterSize(q.socket, smallBuffer)
	q.in = nvmewire.NewReader(q.buffered)
	q.in.MaxData = maxAdminData
	p, err := q.in.Read()
	if err != nil {
		return err
	}
	wanted, err := p.Setup(nvmewire.ICReq)
	if err != nil {
		return err
	}
	q.in.Framing, q.framing = wanted.Framing, wanted.Framing
	wanted.Alignment, wanted.Limit = 0, nvmewire.MaxData
	q.send(true, wanted.PDU(nvmewire.ICResp))
	return nil
}

// widen gives the queue the buffers and the limit for I/O.
func (q *queue) widen() {
	q.buffered = bufio.NewReaderSize(q.buffered, largeBuffer) // large reads bypass the inner buffer
	q.in = nvmewire.NewReader(q.buffered)
	q.in.Framing = q.framing
	q.sending.Lock()
	defer q.sending.Unlock()
	q.out = bufio.NewWriterSize(q.socket, largeBuffer)
}

// next returns the next command whose data has arrived wholly. The data is valid until the next call. An I/O queue
// passes idle, which is called before next waits for the host.
func (q *queue) next(idle func()) (c nvmewire.Command, data []byte, err error) {
	for isWhole := false; !isWhole && err == nil; {
		var p nvmewire.PDU
		switch p, err = q.read(idle); {
		case err != nil:
		case p.Type == nvmewire.CapsuleCmd:
			c, data = nvmewire.Command(p.Header), p.Data
			isWhole, err = q.takeCommand(&c, data)
		case p.Type == nvmewire.H2CData:
			if isWhole, err = q.takeData(&p); isWhole {
				c, data = q.waiting[0], q.collected
				q.waiting, q.collected = q.waiting[1:], q.collected[:0]
				q.askForData()
			}
		case p.Type == nvmewire.H2CTermReq:
			err = fmt.Errorf("the host reports a violation of the protocol, with the status %d", p.Header[0])
		default:
			err = nvmewire.Violation(nvmewire.FaultSequence, "the host has sent a PDU of type %d", p.Type)
		}
	}
	return c, data, err
}

// read returns the next PDU. An I/O queue may be idle permanently, but not while its host owes data.
func (q *queue) read(idle func()) (nvmewire.PDU, error) {
	if idle == nil || q.in.HasPDU() {
		return q.in.Read()
	}
	idle()
	if len(q.waiting) == 0 {
		if _, err := q.buffered.Peek(1); err != nil {
			return nvmewire.PDU{}, err
		}
	}
	if !q.in.HasPDU() {
		_ = q.conn.SetReadDeadline(time.Now().Add(q.stallTime)) // if that fails, so does the read
		defer func() { _ = q.conn.SetReadDeadline(time.Time{}) }()
	}
	p, err := q.in.Read()
	if errors.Is(err, os.ErrDeadlineExceeded) {
		err = fmt.Errorf("the host has stalled for %v inside a command", q.stallTime)
	}
	return p, err
}

// takeCommand reports whether a command has all its data.
func (q *queue) takeCommand(c *nvmewire.Command, data []byte) (isWhole bool, _ error) {
	q.received.Add(1)
	switch length := int64(c.Length()); {
	case !c.SendsData() && len(data) == 0, c.SendsData() && int64(len(data)) == length:
		return true, nil
	case len(data) > 0:
		return false, nvmewire.Violation(nvmewire.FaultRange, "a command for %d bytes has %d", length, len(data))
	case length > int64(q.in.Limit()):
		return false, nvmewire.Violation(nvmewire.FaultLimit,
			"a command has %d bytes, and may have %d", length, q.in.Limit())
	case len(q.waiting) == queueSize:
		return false, errOverflow()
	}
	if q.waiting = append(q.waiting, *c); len(q.waiting) == 1 {
		q.askForData()
	}
	return false, nil
}

func errOverflow() error {
	return nvmewire.Violation(nvmewire.FaultSequence, "the host has more than %d open commands", queueSize)
}

// askForData sends an R2T for the first waiting command. One at a time bounds the memory.
func (q *queue) askForData() {
	if len(q.waiting) > 0 {
		c := &q.waiting[0]
		q.send(true, nvmewire.Transfer{ID: c.ID(), Tag: c.ID(), Length: c.Length()}.PDU(nvmewire.R2T, 0, nil))
	}
}

// takeData reports whether the first waiting command has all its data now.
func (q *queue) takeData(p *nvmewire.PDU) (isWhole bool, _ error) {
	t, have := p.Transfer(), len(q.collected)
	if len(q.waiting) == 0 || t.ID != q.waiting[0].ID() || t.Tag != t.ID {
		return false, nvmewire.Violation(nvmewire.FaultSequence, "the host has sent data that no R2T has asked for")
	}
	want := int(q.waiting[0].Length())
	if int64(t.Offset) != int64(have) || int64(t.Length) != int64(len(p.Data)) || have+len(p.Data) > want {
		return false, nvmewire.Violation(nvmewire.FaultRange, "the host has sent %d bytes at %d, after %d of %d",
			len(p.Data), t.Offset, have, want)
	}
	q.collected = append(q.collected, p.Data...)
	return len(q.collected) == want, nil
}

// send sends PDUs. Without flush, a later call does that. An error ends the connection.
func (q *queue) send(flush bool, all ...nvmewire.PDU) {
	q.sending.Lock()
	defer q.sending.Unlock()
	for _, p := range all {
		q.framing.Write(q.out, p)
	}
	if flush && q.out.Flush() != nil {
		_ = q.conn.Close()
	}
}

// answer is the outcome of a command.
type answer struct {
	status nvmewire.Status
	result uint64
	data   []byte
}

func failure(s nvmewire.Status) answer { return answer{status: s} }

// page returns the answer to a command that reads from an offset in a page, which zeroes follow.
func page(c *nvmewire.Command, content []byte, offset uint64) answer {
	if c.Length() == 0 || c.Length() > nvmewire.MaxData {
		return failure(nvmewire.InvalidLength)
	}
	data := make([]byte, c.Length())
	copy(data, content[min(offset, uint64(len(content))):])
	return answer{data: data}
}

// complete answers a command.
func (q *queue) complete(id uint16, a answer, flush bool) {
	head := uint16(q.received.Load() % (uint32(q.connect.Size) + 1))
	done := nvmewire.Completion{Result: a.result, Head: head, Queue: q.connect.Queue, ID: id, Status: a.status}.PDU()
	if len(a.data) == 0 {
		q.send(flush, done)
		return
	}
	all := nvmewire.Transfer{ID: id, Length: uint32(len(a.data))}
	q.send(flush, all.PDU(nvmewire.C2HData, nvmewire.FlagLast, a.data), done)
}
