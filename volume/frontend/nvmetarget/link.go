package nvmetarget

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/gravenio/graven/internal/network/nbdwire"
	"github.com/gravenio/graven/internal/network/nvmewire"
	"github.com/gravenio/graven/volume/frontend/nbdproxy"
)

// link is one connection of a path to the gateway. A command's ID is the cookie of its requests.
type link struct {
	c       *controller
	disk    *nbdproxy.Disk
	out     *bufio.Writer // only the goroutine of the I/O queue uses it
	running sync.WaitGroup

	mu   sync.Mutex
	open map[uint16]openCommand // nil once the link has failed
}

// openCommand is a command that the gateway has yet to answer.
type openCommand struct {
	reads   uint32 // bytes
	replies int    // that are missing
	status  nvmewire.Status
}

func newLink(c *controller, disk *nbdproxy.Disk) *link {
	return &link{c: c, disk: disk, out: bufio.NewWriterSize(disk, largeBuffer), open: map[uint16]openCommand{}}
}

func (l *link) start() {
	stop := context.AfterFunc(l.c.ctx, l.disk.Close)
	l.running.Go(func() {
		defer stop()
		l.fail(l.receive())
	})
}

// close ends the link, and waits for its goroutine, which must not wait for a host that no longer reads.
func (l *link) close() {
	_ = l.c.io.conn.SetWriteDeadline(time.Now())
	l.disk.Close()
	l.running.Wait()
}

// fail ends the link. The host repeats its open commands: the gateway drains them before it takes the repetitions.
func (l *link) fail(why error) {
	l.c.lose(l, why) // first, so that the host finds the path unavailable
	l.disk.Close()
	l.mu.Lock()
	open := l.open
	l.open = nil
	l.mu.Unlock()
	for id := range open {
		l.c.io.complete(id, failure(nvmewire.Inaccessible), false)
	}
	l.c.io.send(true)
}

// forward sends a request with the next flush. The error is a violation by the host.
func (l *link) forward(r *request) error {
	o := openCommand{}
	for _, e := range r.extents {
		o.replies += int(max(1, (e.n+maxDiscard-1)/maxDiscard))
	}
	if r.command == nbdwire.CmdRead {
		o.reads = uint32(r.extents[0].n)
	}

	l.mu.Lock()
	_, isDuplicate := l.open[r.id]
	hasFailed, isFull := l.open == nil, len(l.open) == queueSize
	if !hasFailed && !isDuplicate && !isFull {
		l.open[r.id] = o
	}
	l.mu.Unlock()
	switch {
	case hasFailed:
		l.c.io.complete(r.id, failure(nvmewire.Inaccessible), true)
		return nil
	case isDuplicate:
		return nvmewire.Violation(nvmewire.FaultSequence, "the host has two open commands with the ID %d", r.id)
	case isFull:
		return errOverflow()
	}

	for _, e := range r.extents {
		for ; e.n > maxDiscard; e.off, e.n = e.off+maxDiscard, e.n-maxDiscard {
			l.write(r, extent{e.off, maxDiscard})
		}
		l.write(r, e)
	}
	return nil
}

func (l *link) write(r *request, e extent) {
	be := binary.BigEndian
	head := be.AppendUint32(l.out.AvailableBuffer(), nbdwire.MagicRequest)
	head = be.AppendUint16(be.AppendUint16(head, 0), r.command)
	head = be.AppendUint32(be.AppendUint64(be.AppendUint64(head, uint64(r.id)), e.off), uint32(e.n))
	l.disk.Asked()
	_, _ = l.out.Write(head) // flush gets the first error
	_, _ = l.out.Write(r.data)
}

func (l *link) flush() {
	if l.out.Flush() != nil {
		l.disk.Close() // receive notices
	}
}

// receive completes commands until the connection ends. It passes on only whole replies, so the end of the link never
// leaves a part of a PDU in the host's connection.
func (l *link) receive() error {
	in, data := bufio.NewReaderSize(l.disk, largeBuffer), []byte(nil)
	for head := make([]byte, nbdwire.ReplySize); ; {
		if err := l.read(in, head); err != nil {
			return fmt.Errorf("the connection to the gateway has ended: %w", err)
		}
		code, cookie := binary.BigEndian.Uint32(head[4:]), binary.BigEndian.Uint64(head[8:])
		id := uint16(cookie)
		l.mu.Lock()
		o, isOpen := l.open[id]
		l.mu.Unlock()
		if binary.BigEndian.Uint32(head) != nbdwire.MagicReply || uint64(id) != cookie || !isOpen {
			return errors.New("the gateway has sent a reply to no request")
		}

		if data = data[:0]; code == 0 {
			data = slices.Grow(data, int(o.reads))[:o.reads]
		} else {
			o.status = statusOf(code, o.reads > 0)
		}
		if err := l.read(in, data); err != nil {
			return fmt.Errorf("the connection to the gateway has ended in a reply: %w", err)
		}
		l.disk.Answered()
		if o.replies--; l.update(id, o) {
			l.c.io.complete(id, answer{status: o.status, data: data}, false)
		}
	}
}

// read sends the earlier completions first if it has to wait.
func (l *link) read(in *bufio.Reader, p []byte) error {
	if in.Buffered() < len(p) {
		l.c.io.send(true)
	}
	_, err := io.ReadFull(in, p)
	return err
}

// update records a reply. It reports whether the caller completes the command, which fail does otherwise.
func (l *link) update(id uint16, o openCommand) (isDone bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.open == nil:
		return false
	case o.replies > 0:
		l.open[id] = o
		return false
	}
	delete(l.open, id)
	return true
}

// statusOf translates an error number of NBD.
func statusOf(code uint32, isRead bool) nvmewire.Status {
	const permission, invalid, noSpace = 1, 22, 28
	switch {
	case code == permission:
		return nvmewire.AccessDenied
	case code == invalid:
		return nvmewire.InvalidField
	case code == noSpace:
		return nvmewire.CapacityExceeded
	case isRead:
		return nvmewire.ReadError
	}
	return nvmewire.WriteFault
}
