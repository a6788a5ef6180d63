package pmemlog

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/pmemlog/media"
)

// Loan is the access to a replica's ring that others have, such as a network card.
type Loan struct {
	Offset int64  // of the ring in the pool, in bytes
	Bytes  []byte // exactly the ring, valid until the access is revoked; nil if the medium is not in this process's memory
}

// Lend gives others write access to the ring. What they store counts once
// [Session.ArrivedNext] has accepted it. Only the session that fenced last can lend the
// ring. A ring has one loan at a time: a second one ends the first. Lend returns
// ErrWrongMedium if what others store can't be made persistent.
//
// revoke ends the access. It must return nil when no more bytes can arrive, and an error if
// that takes longer than some seconds. It is called before a fence scans the ring, before
// the ring's space is freed, when the session is closed, and when the pool has failed or
// another process has taken it.
//
// revoke may be called from any goroutine, with locks held that the session's methods wait
// for. So it must not wait for a goroutine that is in such a method, and may call nothing
// of this package but [Pool.Failure].
//
// If revoke fails, the ring stays lent: see [LentError].
func (s *Session) Lend(revoke func() error) (Loan, error) {
	r := s.r
	r.op.Lock()
	defer r.op.Unlock()
	if err := s.writer(); err != nil { // rule: card access only for the session that fenced last
		return Loan{}, err
	}
	loan := Loan{Offset: r.entry.offset + format.RingOffset}
	var err error
	if loan.Bytes, err = r.pool.dev.lend(loan.Offset, int64(r.entry.capacity)); err != nil {
		return Loan{}, err
	}
	if err := r.lent.to(s, revoke); err != nil {
		return Loan{}, err
	}
	return loan, nil
}

// lent is the loan of a replica's ring, if there is one.
type lent struct {
	mu     sync.Mutex // held while revoke runs
	revoke func() error
	by     *Session // nil while the ring is lent to nobody
}

// to lends the ring, after the access of an earlier loan was revoked.
func (l *lent) to(s *Session, revoke func() error) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.end(); err != nil {
		return &LentError{Replica: s.r.entry.replica, Err: err}
	}
	// Close and a failure first set their flag, and then revoke the access. So this checks
	// their flags after it has set lends. A session that has never lent a ring is closed
	// without this lock.
	s.lends.Store(true)
	if s.closed.Load() { // rule: no loan outlives its session
		return fmt.Errorf("%w: session", ErrClosed)
	}
	if err := s.r.pool.dev.failure(); err != nil { // rule: no loan outlives its pool
		return err
	}
	l.revoke, l.by = revoke, s
	return nil
}

// takeBack revokes the access to the ring, if there is a loan.
func (l *lent) takeBack() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.end()
}

// takeBackFrom is takeBack if the session has lent the ring.
func (l *lent) takeBackFrom(s *Session) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.by == s {
		_ = l.end() // whoever needs the ring next tries again, and gets the error
	}
}

// end ends the loan, if there is one. The caller holds mu.
func (l *lent) end() error {
	if l.by == nil {
		return nil
	}
	if err := l.revoke(); err != nil {
		return err
	}
	l.revoke, l.by = nil, nil
	return nil
}

// takeBack revokes the access to the ring. Its error says what to do.
func (r *Replica) takeBack() error {
	if err := r.lent.takeBack(); err != nil {
		return &LentError{Replica: r.entry.replica, Err: err}
	}
	return nil
}

// takeBack revokes the access to all rings of a pool that has failed.
func (p *Pool) takeBack() {
	p.mu.Lock()
	replicas := slices.Collect(maps.Values(p.replicas))
	p.mu.Unlock()
	for _, r := range replicas {
		_ = r.takeBack() // Close tries again, and returns the error
	}
}

// lend returns the bytes of [off, off+n) for others to store into. They are valid until the
// medium is closed. It returns nil if they are not in this process's memory.
func (d *device) lend(off, n int64) (b []byte, err error) {
	switch {
	case d.blocks: // the kernel writes only pages that it has seen change, and it doesn't see what a card stores
		return nil, fmt.Errorf("%w: the kernel, which writes this pool (durability %s), does not notice what a network card stores; use a device-dax", ErrWrongMedium, DurabilityMsync)
	case d.persister == nil && d.medium.Kind() != KindVolatile:
		return nil, notStored(d.medium.Kind())
	}
	err = d.show(off, n, func(at []byte) error { b = at; return nil })
	if errors.Is(err, media.ErrNoView) {
		return nil, nil
	}
	return b, err
}

// notStored returns the error for a medium that others can't store into.
func notStored(k Kind) error {
	return fmt.Errorf("%w: a network card can't store into one on medium %s", ErrWrongMedium, k)
}

// Lendable returns the first n bytes of the pool, to test whether a network card can be
// given access to them. They must not be written. If rings of this pool can't be lent, it
// returns ErrWrongMedium, as [Session.Lend] does.
func (p *Pool) Lendable(n int64) ([]byte, error) {
	p.mu.Lock() // Close sets closed before it releases the memory
	defer p.mu.Unlock()
	if p.closed {
		return nil, ErrClosed
	}
	b, err := p.dev.lend(0, n)
	if err == nil && b == nil {
		err = fmt.Errorf("%w: the pool does not lie in this process's memory", ErrWrongMedium)
	}
	return b, err
}
