package nvmehost

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"sync"

	"github.com/gravenio/graven/internal/network/nvmewire"
)

// StatusError is the status of a command that has failed.
type StatusError nvmewire.Status

func (e StatusError) Error() string { return fmt.Sprintf("status %#x", uint16(e)) }

// Call is a command that was sent.
type Call struct {
	// Result and Data are valid after Wait.
	Result uint64
	Data   []byte

	err  error
	done chan struct{}
}

// Wait returns a [StatusError], or why the connection has ended.
func (c *Call) Wait() error {
	<-c.done
	return c.err
}

// Queue is one connection.
type Queue struct {
	// Conn is for tests that send bytes of their own.
	Conn net.Conn

	o     *Options
	ended chan struct{}

	sending sync.Mutex
	out     *bufio.Writer

	mu     sync.Mutex
	lastID uint16
	open   map[uint16]*Call
	err    error // why the connection has ended
}

// DialQueue connects, and agrees on the framing.
func DialQueue(address string, o *Options) (*Queue, error) {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		return nil, err
	}
	const buffer = 128 << 10
	q := &Queue{
		Conn: conn, o: o, ended: make(chan struct{}), out: bufio.NewWriterSize(conn, buffer), open: map[uint16]*Call{},
	}
	q.send(nvmewire.Setup{Framing: o.Framing}.PDU(nvmewire.ICReq))
	in := nvmewire.NewReader(bufio.NewReaderSize(conn, buffer))
	p, err := in.Read()
	if err == nil {
		_, err = p.Setup(nvmewire.ICResp)
	}
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	in.Framing = o.Framing
	go q.end(in)
	return q, nil
}

func (q *Queue) send(p nvmewire.PDU) {
	q.sending.Lock()
	defer q.sending.Unlock()
	q.o.Framing.Write(q.out, p)
	_ = q.out.Flush() // the reader notices the end of the connection
}

// end receives PDUs until the connection ends, and then fails the open calls.
func (q *Queue) end(in *nvmewire.Reader) {
	var err error
	for err == nil {
		var p nvmewire.PDU
		if p, err = in.Read(); err == nil {
			err = q.take(&p)
		}
	}
	_ = q.Conn.Close()
	q.mu.Lock()
	defer q.mu.Unlock()
	q.err = err
	for _, c := range q.open {
		c.err = err
		close(c.done)
	}
	close(q.ended)
}

func (q *Queue) take(p *nvmewire.PDU) error {
	if p.Type == nvmewire.C2HTermReq {
		return nvmewire.Violation(nvmewire.Fault(p.Header[0]), "the target reports the fault %d", p.Header[0])
	}
	t, done := p.Transfer(), p.Completion()
	if p.Type == nvmewire.CapsuleResp {
		t.ID = done.ID
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	c := q.open[t.ID]
	switch {
	case c == nil:
		return fmt.Errorf("a PDU of type %d is for the unknown command %d", p.Type, t.ID)
	case p.Type == nvmewire.C2HData:
		copy(c.Data[t.Offset:], p.Data)
	case p.Type == nvmewire.R2T:
		go q.sendData(t, c.Data)
	default:
		if c.Result = done.Result; done.Status != nvmewire.Success {
			c.err = StatusError(done.Status)
		}
		delete(q.open, t.ID)
		close(c.done)
	}
	return nil
}

// sendData answers an R2T in two pieces.
func (q *Queue) sendData(t nvmewire.Transfer, data []byte) {
	half := t.Length / 2
	first, second := t, t
	first.Length, second.Offset, second.Length = half, t.Offset+half, t.Length-half
	q.send(first.PDU(nvmewire.H2CData, 0, data[first.Offset:][:first.Length]))
	q.send(second.PDU(nvmewire.H2CData, nvmewire.FlagLast, data[second.Offset:][:second.Length]))
}

// Start sends a command. data is what the command sends, or the room for what it gets.
func (q *Queue) Start(command nvmewire.Command, data []byte) *Call {
	c := &Call{Data: data, done: make(chan struct{})}
	q.mu.Lock()
	for q.lastID++; q.open[q.lastID] != nil; {
		q.lastID++
	}
	command.SetID(q.lastID)
	if c.err = q.err; c.err != nil {
		q.mu.Unlock()
		close(c.done)
		return c
	}
	q.open[q.lastID] = c
	q.mu.Unlock()

	p := nvmewire.PDU{Type: nvmewire.CapsuleCmd, Header: command[:]}
	command.SetLength(len(data), false)
	if command.SendsData() && !q.o.AwaitsR2T {
		command.SetLength(len(data), true)
		p.Data = data
	}
	q.send(p)
	return c
}

// Do is Start and Wait.
func (q *Queue) Do(command nvmewire.Command, data []byte) (*Call, error) {
	c := q.Start(command, data)
	return c, c.Wait()
}

// Ended waits for the end of the connection, and returns its reason.
func (q *Queue) Ended() error {
	<-q.ended
	return q.err
}

// Close ends the connection.
func (q *Queue) Close() {
	_ = q.Conn.Close()
	<-q.ended
}
