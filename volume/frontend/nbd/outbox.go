package nbd

import (
	"io"
	"net"
	"sync"

	"github.com/gravenio/graven/internal/network/rawsock"
)

// outbox sends replies. Those that are ready at about the same time leave in one write.
type outbox struct {
	to   net.Conn
	fast io.Writer     // the same, for small replies
	turn chan struct{} // capacity 1: large replies leave in the order in which they are ready

	mu      sync.Mutex
	changed sync.Cond
	writing bool // a goroutine writes, and will write what is waiting
	waiting []byte
	spare   []byte
}

const (
	maxCopied  = 16 << 10  // bytes of data that are copied to leave with other replies
	maxWaiting = 256 << 10 // bytes that wait while the client does not read
)

func (o *outbox) init(to net.Conn, fast io.Writer) {
	o.to, o.fast, o.turn, o.changed.L = to, fast, make(chan struct{}, 1), &o.mu
}

// send sends a reply. It may return before the reply is written; then the goroutine that writes gets the error. With more, another
// one follows at once, and they leave together.
func (o *outbox) send(head, data []byte, more bool) error {
	if len(data) > maxCopied {
		return o.sendLarge(head, data)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	for o.writing && len(o.waiting) > maxWaiting {
		o.changed.Wait()
	}
	o.waiting = append(append(o.waiting, head...), data...)
	if o.writing || more {
		return nil
	}
	return o.drain(nil)
}

// sendLarge sends a reply without copying its data, and returns when it is written.
func (o *outbox) sendLarge(head []byte, data ...[]byte) error {
	o.turn <- struct{}{}
	defer func() { <-o.turn }()
	o.mu.Lock()
	defer o.mu.Unlock()
	for o.writing {
		o.changed.Wait()
	}
	o.waiting = append(o.waiting, head...)
	return o.drain(data)
}

// drain writes what waits, then data, and then what has come meanwhile. The caller holds o.mu.
func (o *outbox) drain(data [][]byte) error {
	o.writing = true
	defer func() {
		o.writing = false
		o.changed.Broadcast()
	}()
	for len(o.waiting) > 0 {
		b := o.waiting
		o.waiting, o.spare = o.spare[:0], nil
		o.mu.Unlock()
		err := o.write(b, data)
		o.mu.Lock()
		data = nil
		if o.spare = b[:0]; cap(b) > 2*maxWaiting {
			o.spare = nil
		}
		if err != nil {
			return err
		}
		o.changed.Broadcast()
	}
	return nil
}

// flush sends the replies that were to leave with another one.
func (o *outbox) flush() error {
	o.mu.Lock()
	left := len(o.waiting) > 0 && !o.writing
	o.mu.Unlock()
	if !left {
		return nil
	}
	return o.send(nil, nil, false)
}

// add leaves a reply for flushNow, however many wait.
func (o *outbox) add(head, data []byte) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.waiting = append(append(o.waiting, head...), data...)
}

// flushNow sends what the socket takes without waiting. It returns false if the caller has to call send for the rest.
func (o *outbox) flushNow() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.writing {
		return len(o.waiting) <= maxWaiting
	}
	if socket, ok := o.fast.(*rawsock.Socket); ok && len(o.waiting) > 0 {
		o.waiting = append(o.waiting[:0], o.waiting[socket.WriteNow(o.waiting):]...)
	}
	return len(o.waiting) == 0
}

func (o *outbox) write(b []byte, data [][]byte) error {
	if len(data) == 0 {
		_, err := o.fast.Write(b)
		return err
	}
	buffers := append(net.Buffers{b}, data...)
	if bulk, ok := o.to.(interface{ WriteAll(buffers ...[]byte) error }); ok {
		return bulk.WriteAll(buffers...)
	}
	_, err := buffers.WriteTo(o.to)
	return err
}
