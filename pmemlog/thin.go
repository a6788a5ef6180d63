package pmemlog

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/pmemlog/media"
)

const (
	// thinSpan is the least length of a thin pool's file: MaxReplicas regions of 512 MiB.
	thinSpan = 2 << 40
	// punchPiece is how many bytes are freed at a time. The file takes no write meanwhile.
	punchPiece = 4 << 20
)

// PrepareThin extends the file of a pool that no process uses to 2 TiB, so that the pool
// can promise that much after [Pool.Thin]. The new part takes no space. PrepareThin returns
// ErrWrongMedium, and changes nothing, if the file can't have holes.
func PrepareThin(path string) error {
	m, err := OpenFile(path)
	if err != nil {
		return err
	}
	s, _, err := readSuperblock(m, &scratch{})
	if err == nil {
		err = s.validate(KindFile, m.Size())
	}
	if err == nil {
		_, err = holesOf(m)
	}
	if err == nil {
		err = m.Extend(thinSpan)
	}
	return errors.Join(err, m.Close())
}

// holes is a medium that can have holes.
type holes struct {
	media.Sparse
	unit int64 // bytes
}

func holesOf(m Medium) (*holes, error) {
	sparse, ok := m.(media.Sparse)
	if !ok || m.Kind() != KindFile {
		return nil, fmt.Errorf("%w: a thin pool needs a file with holes, this medium (%s) has none", ErrWrongMedium, m.Kind())
	}
	unit, err := sparse.HoleSize()
	if err != nil {
		return nil, fmt.Errorf("%w: a thin pool needs a file with holes, but %w; put the pool's file on ext4 or XFS", ErrWrongMedium, err)
	}
	return &holes{sparse, unit}, nil
}

// Thin makes the pool thin, permanently. Its size becomes
// the limit of the space that it takes, and regions may lie in the whole medium. Thin
// returns ErrWrongMedium if the medium can't have holes. Call it after each Open: it also
// frees what an interrupted Create or Delete has left outside the regions.
func (p *Pool) Thin() error {
	h, err := holesOf(p.dev.medium)
	if err != nil {
		return err
	}
	err = p.updateSuper(func(s *superblock) error { // rule: the pool is marked before the first hole
		if s.limit == 0 {
			s.limit = s.size
		}
		s.size = max(s.size, uint64(p.dev.medium.Size()))
		return nil
	})
	if err != nil {
		return err
	}
	p.change.Lock()
	defer p.change.Unlock()
	if err := p.own(); err != nil {
		return err
	}
	if p.holes.CompareAndSwap(nil, h) {
		for _, r := range p.replicas {
			r.measure(h)
		}
	}
	for _, gap := range p.dir.free(p.super.regions()) {
		if err := h.free(gap); err != nil && !Full(err) { // a full file system may refuse even that
			return fmt.Errorf("pmemlog: free the space outside the regions: %w", err)
		}
	}
	return nil
}

// free makes a range a hole. It frees what has been written in pieces, because that takes
// time.
func (h *holes) free(e extent) error {
	for _, data := range h.Data(e.offset, e.length) {
		for off, end := data.Off, data.Off+data.Len; end-off > punchPiece; off += punchPiece {
			if err := h.Punch(off, punchPiece); err != nil {
				return err
			}
		}
	}
	return h.Punch(e.offset, e.length)
}

// Usage is the space that a thin pool takes on its file system, in bytes. [Space] says what
// the pool has promised.
type Usage struct {
	Limit int64 // no fence raises Used above it; 0 if the pool is not thin
	Used  int64
	Spare int64 // the part of Used that [Replica.Shrink] would free, estimated
	Next  int64 // the most that one fence would add to Used less Spare
}

// Usage returns the space that the pool takes; zeroes if it is not thin. It never waits for
// I/O.
func (p *Pool) Usage() Usage {
	if p.holes.Load() == nil {
		return Usage{}
	}
	p.mu.Lock()
	u := Usage{Limit: p.super.identity().Size, Used: regionsStart(p.super.entries)}
	replicas := slices.Collect(maps.Values(p.replicas))
	p.mu.Unlock()
	for _, r := range replicas {
		held, spare := r.held.Load(), r.Spare()
		u.Used, u.Spare, u.Next = u.Used+held, u.Spare+spare, max(u.Next, r.entry.length-held+spare)
	}
	return u
}

// makeThinRegion makes a region a hole, because an earlier replica's records could look
// like this one's, and allocates the pages of the header.
func (p *Pool) makeThinRegion(h *holes, e entry) error {
	if err := h.free(extent{e.offset, e.length}); err != nil { // rule: a new region is a hole
		return p.dev.zeroed(err, e.offset, e.length)
	}
	if err := h.Allocate(e.offset, format.RingOffset); err != nil { // rule: a header always has its space
		return p.dev.zeroed(err, e.offset, format.RingOffset)
	}
	return p.dev.zeroPiece(e.offset, format.RingOffset)
}

// measure updates how much space the region takes. If the medium can't tell, the region
// counts as complete.
func (r *Replica) measure(h *holes) {
	n, err := h.Allocated(r.entry.offset, r.entry.length)
	if err != nil {
		n = r.entry.length
	}
	r.held.Store(n)
}

// takeSpace allocates the whole region, so that no append finds the file system full. A
// failure changes no byte, and doesn't poison the pool. The caller holds op.
func (r *Replica) takeSpace() error {
	h := r.pool.holes.Load()
	if h == nil {
		return nil
	}
	r.pool.taking.Lock()
	defer r.pool.taking.Unlock()
	held, err := h.Allocated(r.entry.offset, r.entry.length)
	if err != nil {
		return fmt.Errorf("pmemlog: measure replica %s: %w", r.entry.replica, err)
	}
	r.held.Store(held)
	lacks := r.entry.length - held
	if lacks == 0 {
		return nil
	}
	if u := r.pool.Usage(); u.Used+lacks > u.Limit { // rule: a thin pool keeps its limit
		return fmt.Errorf("%w: opening the log takes %d MiB, and %d of the pool's %d MiB are in use; close another log or volume, or raise the pool's size",
			ErrNoSpace, mebibytes(lacks), mebibytes(u.Used), mebibytes(u.Limit))
	}
	err = h.Allocate(r.entry.offset, r.entry.length)
	r.measure(h)
	if r.held.Load() > held {
		r.publish(func() { r.shrunk = false })
	}
	switch {
	case Full(err):
		return fmt.Errorf("%w: opening the log takes %d MiB of the pool's file system: %w; free space there, or close another log or volume", ErrNoSpace, mebibytes(lacks), err)
	case err != nil:
		return fmt.Errorf("pmemlog: allocate replica %s: %w", r.entry.replica, err)
	}
	return nil
}

// mebibytes rounds to the nearest MiB, but not to zero.
func mebibytes(n int64) int64 { return max(1, (n+1<<19)>>20) }
