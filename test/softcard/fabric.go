package softcard

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"sync"
	"testing"
	"time"

	"github.com/gravenio/graven/rdmaio/card"
)

// Fabric is a simulated RDMA network with a card at every address.
type Fabric struct {
	t testing.TB

	mu      sync.Mutex
	rng     *rand.Rand
	number  uint32 // last number given to a queue pair or memory key
	pairs   map[uint32]*pair
	regions map[uint32]*region
	pinned  map[uint64]int // number of registrations by address
	faults  Faults
	held    chan struct{} // closed to release held packets; nil if packets are not held
	opened  int           // number of open cards, domains, regions and queue pairs
}

// Faults are the simulated faults.
type Faults struct {
	Open     error           // opening a card fails
	Register error           // registering memory fails
	Cut      bool            // packets are lost, so requests fail after a while
	Stuck    error           // closing a queue pair or a memory region fails
	Hangs    <-chan struct{} // closing a queue pair blocks until this channel is closed
	Gone     bool            // cards accept no more requests, as if removed
	MTU      uint16          // of all cards; 4096 if zero
}

// New returns a fabric. The test fails if anything in the fabric is still open when it ends.
func New(t testing.TB, seed uint64) *Fabric {
	f := &Fabric{t: t, rng: rand.New(rand.NewPCG(seed, 1)), pairs: map[uint32]*pair{}, regions: map[uint32]*region{}, pinned: map[uint64]int{}}
	t.Cleanup(func() {
		if n := f.Opened(); n != 0 {
			t.Errorf("softcard: %d cards, domains, regions and queue pairs were not closed (seed %d)", n, seed)
		}
	})
	return f
}

// Set replaces the simulated faults.
func (f *Fabric) Set(faults Faults) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.faults = faults
}

func (f *Fabric) fault() Faults {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.faults
}

// Hold holds back all packets until it is called with false.
func (f *Fabric) Hold(on bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if on && f.held == nil {
		f.held = make(chan struct{})
	}
	if !on && f.held != nil {
		close(f.held)
		f.held = nil
	}
}

// pass waits while packets are held back, or until done is closed.
func (f *Fabric) pass(done <-chan struct{}) {
	f.mu.Lock()
	held := f.held
	f.mu.Unlock()
	if held != nil {
		select {
		case <-held:
		case <-done:
		}
	}
}

// Opened returns the number of open cards, domains, regions and queue pairs.
func (f *Fabric) Opened() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.opened
}

// Registered returns how often this memory has been registered so far.
func (f *Fabric) Registered(b []byte) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.pinned[address(b)]
}

// Open opens the card at an address.
func (f *Fabric) Open(at netip.Addr) (card.Card, error) {
	if err := f.fault().Open; err != nil {
		return nil, err
	}
	f.count(1)
	return &nic{f: f, at: at}, nil
}

func (f *Fabric) count(n int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.opened += n
}

// draw returns a random number below n.
func (f *Fabric) draw(n int) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.rng.IntN(n)
}

// nic is an opened card.
type nic struct {
	f  *Fabric
	at netip.Addr
}

// Name implements [card.Card].
func (c *nic) Name() string { return "soft" + c.at.String() }

// End implements [card.Card].
func (c *nic) End() card.End {
	mtu := c.f.fault().MTU
	if mtu == 0 {
		mtu = 4096
	}
	return card.End{GID: c.at.As16(), MTU: mtu}
}

// MaxMessage implements [card.Card]. It is small, so that larger writes need several requests.
func (c *nic) MaxMessage() uint32 { return 128 << 10 }

// Domain implements [card.Card].
func (c *nic) Domain() (card.Domain, error) {
	c.f.count(1)
	return &domain{f: c.f}, nil
}

// Close implements [card.Card].
func (c *nic) Close() error {
	c.f.count(-1)
	return nil
}

// domain is a protection domain.
type domain struct{ f *Fabric }

// Register implements [card.Domain].
func (d *domain) Register(b []byte, writable bool) (card.Region, error) {
	if err := d.f.fault().Register; err != nil {
		return nil, err
	}
	d.f.mu.Lock()
	defer d.f.mu.Unlock()
	d.f.number++
	r := &region{domain: d, key: d.f.number, bytes: b, base: address(b), writable: writable}
	d.f.regions[r.key] = r
	d.f.pinned[r.base]++
	d.f.opened++
	return r, nil
}

// Close implements [card.Domain].
func (d *domain) Close() error {
	d.f.mu.Lock()
	defer d.f.mu.Unlock()
	for _, r := range d.f.regions {
		if r.domain == d {
			return errors.New("softcard: the domain still has registered memory")
		}
	}
	d.f.opened--
	return nil
}

// region is registered memory.
type region struct {
	domain   *domain
	key      uint32
	base     uint64
	writable bool

	mu    sync.RWMutex // held for reading while the card accesses the memory
	bytes []byte       // nil once it is closed
}

// Keys implements [card.Region].
func (r *region) Keys() (local, remote uint32) { return r.key, r.key }

// Close implements [card.Region].
func (r *region) Close() error {
	f := r.domain.f
	if err := f.fault().Stuck; err != nil {
		return err
	}
	r.mu.Lock()
	r.bytes = nil
	r.mu.Unlock()
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.regions, r.key)
	f.opened--
	return nil
}

// at returns n bytes at an address, and false if they are not all in the region. The caller
// holds mu for reading.
func (r *region) at(addr uint64, n uint32) ([]byte, bool) {
	off := addr - r.base
	if addr < r.base || off > uint64(len(r.bytes)) || uint64(n) > uint64(len(r.bytes))-off {
		return nil, false
	}
	return r.bytes[off:][:n], true
}

func (f *Fabric) region(key uint32, d *domain) *region {
	f.mu.Lock()
	defer f.mu.Unlock()
	if r := f.regions[key]; r != nil && r.domain == d {
		return r
	}
	return nil
}

// changed fails the test because the memory of a request was changed before its completion.
func (f *Fabric) changed(q *request) {
	f.t.Errorf("softcard: the memory of request %[2]d (%[1]d bytes) was changed before the request completed", q.Length, q.ID)
}

// pause waits for a random time below most, or until done is closed.
func (f *Fabric) pause(most time.Duration, done <-chan struct{}) {
	timer := time.NewTimer(time.Duration(f.draw(int(most))))
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-done:
	}
}

func errClosed() error { return fmt.Errorf("%w: the queue pair is closed", card.ErrGone) }
