package softcard

import (
	"errors"
	"hash/maphash"
	"sync"
	"time"
	"unsafe"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/rdmaio/card"
)

// Values of ibv_wc_status.
const (
	statusFlushed      = 5
	statusLocalAccess  = 4
	statusRemoteAccess = 10
	statusRetries      = 12
	statusNotReady     = 13
)

// pair is a queue pair. One goroutine carries out its requests in order, and another one
// delivers their completions.
type pair struct {
	domain         *domain
	number         uint32
	sends, takes   int // maximum number of outstanding sends and receives
	done           chan struct{}
	running        sync.WaitGroup
	wake, complete wait.Signal // signal new requests, and requests whose completion is due

	landing sync.RWMutex // held for reading while the peer's data is written

	mu         sync.Mutex
	self, peer card.End
	connected  bool
	failed     bool
	closed     bool
	under      int // number of requests without a completion
	queue      []request
	finished   []request // carried out, but without a completion
	receives   []card.Slot
	ready      []card.Completion
	signal     wait.Signal // signals new completions in ready
}

// request is a posted request.
type request struct {
	card.Request
	inline []byte
	sum    uint64 // hash of the bytes that the card has read
	status uint32
}

// Pair implements [card.Domain].
func (d *domain) Pair(sends, receives int) (card.Pair, error) {
	p := &pair{
		domain: d, sends: sends, takes: receives, done: make(chan struct{}),
		wake: wait.NewSignal(), complete: wait.NewSignal(), signal: wait.NewSignal(),
	}
	d.f.mu.Lock()
	d.f.number++
	p.number = d.f.number
	d.f.pairs[p.number] = p
	d.f.opened++
	d.f.mu.Unlock()
	p.running.Go(p.carryOut)
	p.running.Go(p.deliver)
	return p, nil
}

// Number implements [card.Pair].
func (p *pair) Number() uint32 { return p.number }

// Connect implements [card.Pair].
func (p *pair) Connect(self, peer card.End) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return errClosed()
	}
	p.self, p.peer, p.connected = self, peer, true
	return nil
}

// Post implements [card.Pair].
func (p *pair) Post(rs []card.Request) error {
	if p.domain.f.fault().Gone {
		return card.ErrGone
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return errClosed()
	}
	for _, r := range rs {
		if p.under++; p.under > p.sends {
			return errors.New("softcard: too many outstanding requests")
		}
		q := request{Request: r}
		if r.Inline {
			if r.Length > 64 {
				return errors.New("softcard: the inline data is longer than 64 bytes")
			}
			q.inline = append(q.inline, memory(r.Local, r.Length)...)
		}
		p.queue = append(p.queue, q)
	}
	p.wake.Notify()
	return nil
}

// Receive implements [card.Pair].
func (p *pair) Receive(slots []card.Slot) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return errClosed()
	}
	if len(p.receives)+len(slots) > p.takes {
		return errors.New("softcard: too many outstanding receives")
	}
	p.receives = append(p.receives, slots...)
	return nil
}

// Poll implements [card.Pair].
func (p *pair) Poll(cs []card.Completion) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return 0, errClosed()
	}
	n := copy(cs, p.ready)
	p.ready = p.ready[:copy(p.ready, p.ready[n:])]
	return n, nil
}

// Wait implements [card.Pair].
func (p *pair) Wait() error {
	p.mu.Lock()
	some := len(p.ready) > 0
	p.mu.Unlock()
	if some {
		return nil
	}
	select {
	case <-p.signal:
		return nil
	case <-p.done:
		return errClosed()
	}
}

// Fail implements [card.Pair].
func (p *pair) Fail() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.failed = true
	return nil
}

// Close implements [card.Pair].
func (p *pair) Close() error {
	f := p.domain.f
	faults := f.fault()
	p.mu.Lock()
	first := !p.closed
	p.closed = true
	p.mu.Unlock()
	if first {
		close(p.done)
	}
	if faults.Stuck != nil {
		return faults.Stuck
	}
	if faults.Hangs != nil {
		<-faults.Hangs
	}
	p.running.Wait()
	p.landing.Lock() // wait until the peer's writes are done
	defer p.landing.Unlock()
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.pairs[p.number] != nil {
		delete(f.pairs, p.number)
		f.opened--
	}
	return nil
}

// carryOut carries out the posted requests. It runs in its own goroutine.
func (p *pair) carryOut() {
	for {
		select {
		case <-p.wake:
		case <-p.done:
			return
		}
		for {
			q, ok := p.next()
			if !ok {
				break
			}
			q.status = p.do(&q)
			p.mu.Lock()
			p.failed = p.failed || q.status != 0
			p.finished = append(p.finished, q)
			p.mu.Unlock()
			p.complete.Notify()
		}
	}
}

func (p *pair) next() (request, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed || len(p.queue) == 0 {
		return request{}, false
	}
	q := p.queue[0]
	p.queue = p.queue[:copy(p.queue, p.queue[1:])]
	return q, true
}

// do carries out a request and returns its status.
func (p *pair) do(q *request) uint32 {
	f := p.domain.f
	f.pass(p.done)
	p.mu.Lock()
	failed, connected, self, peer := p.failed, p.connected, p.self, p.peer
	p.mu.Unlock()
	if failed || !connected {
		return statusFlushed
	}
	f.mu.Lock()
	far, cut := f.pairs[peer.Pair], f.faults.Cut
	f.mu.Unlock()
	if cut || far == nil || !far.expects(self) {
		f.pause(20*time.Millisecond, p.done)
		return statusRetries
	}
	local, release, ok := p.local(q)
	if !ok {
		return statusLocalAccess
	}
	defer release()
	q.sum = maphash.Bytes(seed, local)
	if q.Op == card.Send {
		return far.take(card.Completion{Op: card.Receive, Length: q.Length}, local)
	}
	if status := far.write(q, local); status != 0 || q.Op == card.Write {
		return status
	}
	return far.take(card.Completion{Op: card.Receive, Length: q.Length, Imm: q.Imm}, nil)
}

// seed is the seed of the hashes in request.sum; read-only.
var seed = maphash.MakeSeed()

// local returns the request's local memory. It stays registered until release is called.
func (p *pair) local(q *request) (b []byte, release func(), ok bool) {
	if q.Inline || q.Length == 0 {
		return q.inline, func() {}, true
	}
	r := p.domain.f.region(q.LocalKey, p.domain)
	if r == nil {
		return nil, nil, false
	}
	r.mu.RLock()
	if b, ok = r.at(q.Local, q.Length); !ok {
		r.mu.RUnlock()
		return nil, nil, false
	}
	return b, r.mu.RUnlock, true
}

// expects reports whether the pair is connected to the sender, with the same first packet
// number.
func (p *pair) expects(from card.End) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.connected && !p.failed && !p.closed && p.peer.Pair == from.Pair && p.peer.Sequence == from.Sequence
}

// write writes the peer's data into the pair's domain, in pieces.
func (p *pair) write(q *request, b []byte) uint32 {
	if len(b) == 0 {
		return 0
	}
	p.landing.RLock()
	defer p.landing.RUnlock()
	p.mu.Lock()
	closed := p.closed
	p.mu.Unlock()
	if closed {
		return statusRetries
	}
	f := p.domain.f
	r := f.region(q.RemoteKey, p.domain)
	if r == nil || !r.writable {
		return statusRemoteAccess
	}
	for done := 0; done < len(b); {
		n := min(len(b)-done, 64*(1+f.draw(1+len(b)/64)))
		r.mu.RLock()
		into, ok := r.at(q.Remote+uint64(done), uint32(n))
		if ok {
			copy(into, b[done:])
		}
		r.mu.RUnlock()
		if !ok {
			return statusRemoteAccess
		}
		done += n
	}
	return 0
}

// take completes the oldest receive with a message.
func (p *pair) take(c card.Completion, message []byte) uint32 {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed || p.failed {
		return statusRetries
	}
	if len(p.receives) == 0 {
		return statusNotReady
	}
	slot := p.receives[0]
	p.receives = p.receives[:copy(p.receives, p.receives[1:])]
	if len(message) > 0 {
		r := p.domain.f.region(slot.Key, p.domain)
		if r == nil {
			return statusRemoteAccess
		}
		r.mu.RLock()
		into, ok := r.at(slot.Local, slot.Length)
		if ok = ok && len(into) >= len(message); ok {
			copy(into, message)
		}
		r.mu.RUnlock()
		if !ok {
			return statusRemoteAccess
		}
	}
	c.ID = slot.ID
	p.readyLocked(c)
	return 0
}

func (p *pair) readyLocked(c card.Completion) {
	p.ready = append(p.ready, c)
	p.signal.Notify()
}

// deliver delivers the completions, some of them late. It also checks that the memory of the
// requests has not changed before. It runs in its own goroutine.
func (p *pair) deliver() {
	f := p.domain.f
	var since []request // carried out since the last completion
	for {
		select {
		case <-p.complete:
		case <-p.done:
			return
		}
		if f.draw(4) == 0 {
			f.pause(time.Millisecond, p.done)
		}
		p.mu.Lock()
		finished := p.finished
		p.finished = nil
		p.mu.Unlock()
		for _, q := range finished {
			if since = append(since, q); !q.Signaled && q.status == 0 {
				continue
			}
			p.check(since)
			p.mu.Lock()
			p.under -= len(since)
			if q.status != statusFlushed || f.draw(2) == 0 { // some cards never report flushed requests
				p.readyLocked(card.Completion{ID: q.ID, Op: q.Op, Status: q.status})
			}
			p.mu.Unlock()
			since = since[:0]
		}
	}
}

// check checks that the requests' memory has not changed since the card has read it.
func (p *pair) check(qs []request) {
	for i := range qs {
		q := &qs[i]
		if q.status != 0 || q.Inline {
			continue
		}
		if b, release, ok := p.local(q); ok {
			if maphash.Bytes(seed, b) != q.sum {
				p.domain.f.changed(q)
			}
			release()
		}
	}
}

// memory returns the bytes at an address in the test's process.
func memory(at uint64, n uint32) []byte {
	return unsafe.Slice(*(**byte)(unsafe.Pointer(&at)), n)
}

func address(b []byte) uint64 { return uint64(uintptr(unsafe.Pointer(unsafe.SliceData(b)))) }
