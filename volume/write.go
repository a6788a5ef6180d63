package volume

import (
	"context"
	"fmt"
	"time"

	logformat "github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/layout"
)

const block = format.BlockSize

// maxZero is the longest range of one record that has no payload, in bytes.
const maxZero = 1<<32 - block

// Write writes p at an offset, and returns nil when it is committed. If it fails, the outcome is unknown, and
// parts of p may have been written.
func (v *Volume) Write(ctx context.Context, p []byte, off uint64) error {
	r := v.begin(ctx, OpWrite, off, uint64(len(p)))
	return v.done(r, v.write(r, p, off))
}

func (v *Volume) write(r *request, p []byte, off uint64) error {
	if err := checkRange(v.Size(), off, uint64(len(p))); err != nil || len(p) == 0 {
		return err
	}
	if off%block == 0 && len(p)%block == 0 {
		last, err := v.appendWrites(r, p, off, nil)
		return v.commit(r, last, err)
	}
	return v.writePart(r, p, off)
}

// Start begins a write of whole blocks, of which it copies the data. It returns nil if the write would have to wait before it is in
// the log, or can't be done; then nothing has happened, and Write does it or returns the error.
func (v *Volume) Start(ctx context.Context, p []byte, off uint64) interface {
	Ended() bool
	Wait() error
} {
	if off%block != 0 || len(p)%block != 0 || len(p) == 0 || len(p) > v.maxWrite || checkRange(v.Size(), off, uint64(len(p))) != nil || v.fill() > calmFill {
		return nil
	}
	r := v.begin(ctx, OpWrite, off, uint64(len(p)))
	t, _, err := v.tryAppend(r, format.Change{Op: format.OpWrite, Offset: off, Length: uint32(len(p))}, p, logformat.RecordSize(len(p)), nil, time.Time{})
	if t == nil || err != nil {
		return nil
	}
	return &ticket{v, r, t}
}

// ticket is a write that is in the log.
type ticket struct {
	v        *Volume
	r        *request
	appended Ticket
}

// Ended reports whether the write is committed.
func (t *ticket) Ended() bool {
	_, end := t.appended.Span()
	return t.v.log.Commit() >= end
}

// Wait returns nil when the write is committed.
func (t *ticket) Wait() error { return t.v.done(t.r, t.v.commit(t.r, t.appended, nil)) }

// Zero makes a range read as zeroes.
func (v *Volume) Zero(ctx context.Context, off, n uint64) error {
	r := v.begin(ctx, OpZero, off, n)
	return v.done(r, v.zero(r, off, n))
}

func (v *Volume) zero(r *request, off, n uint64) error {
	if err := checkRange(v.Size(), off, n); err != nil || n == 0 {
		return err
	}
	first, end := (off+block-1)/block*block, (off+n)/block*block
	if first >= end { // a part of one or two blocks
		return v.writePart(r, make([]byte, n), off)
	}
	if first > off {
		if err := v.writePart(r, make([]byte, first-off), off); err != nil {
			return err
		}
	}
	if off+n > end {
		if err := v.writePart(r, make([]byte, off+n-end), end); err != nil {
			return err
		}
	}
	return v.discard(r, off, n)
}

// Discard makes the whole blocks of a range read as zeroes. It leaves a block alone of which the range has only
// a part.
func (v *Volume) Discard(ctx context.Context, off, n uint64) error {
	r := v.begin(ctx, OpDiscard, off, n)
	return v.done(r, v.discard(r, off, n))
}

func (v *Volume) discard(r *request, off, n uint64) error {
	if err := checkRange(v.Size(), off, n); err != nil {
		return err
	}
	var last Ticket
	end := (off + n) / block * block
	for at := (off + block - 1) / block * block; at < end; {
		length := min(end-at, maxZero)
		t, err := v.append(r, format.Change{Op: format.OpZero, Offset: at, Length: uint32(length)}, nil, nil)
		if err != nil {
			return err
		}
		last, at = t, at+length
	}
	return v.commit(r, last, nil)
}

// commit waits until an append, and so all before it, are committed and in the index.
func (v *Volume) commit(r *request, last Ticket, err error) error {
	if err != nil || last == nil {
		return err
	}
	begun := time.Now()
	err = last.Wait(r)
	r.measure(logged, begun)
	if err != nil {
		return v.stopped(err)
	}
	v.settle()
	return nil
}

// stopped returns the volume's error if it has ended, and else err.
func (v *Volume) stopped(err error) error {
	if v.log.Err() != nil {
		return fmt.Errorf("%w: %w", ErrClosed, err)
	}
	return err
}

// appendWrites appends p in as many records as it takes, and returns the last one's ticket.
func (v *Volume) appendWrites(r *request, p []byte, off uint64, own *lockedRange) (last Ticket, err error) {
	for len(p) > 0 {
		n := min(len(p), v.maxWrite)
		last, err = v.append(r, format.Change{Op: format.OpWrite, Offset: off, Length: uint32(n)}, p[:n], own)
		if err != nil {
			return nil, err
		}
		p, off = p[n:], off+uint64(n)
	}
	return last, nil
}

// append appends one change. It waits while the range is locked by another writer than own, and while the log
// has no space.
func (v *Volume) append(r *request, c format.Change, payload []byte, own *lockedRange) (Ticket, error) {
	size := logformat.RecordSize(len(payload))
	if err := v.slowDown(r, size); err != nil {
		return nil, err
	}
	var came time.Time
	for {
		t, wait, err := v.tryAppend(r, c, payload, size, own, came)
		if wait == nil {
			return t, err
		}
		begun := time.Now()
		if came.IsZero() {
			came = begun
		}
		_ = v.settleAll(r) // what this request has in the log may have to be stored before there is space; an error ends the wait, too
		select {
		case <-wait:
		case <-r.Done():
			return nil, context.Cause(r)
		case <-v.life.ctx.Done():
			return nil, v.life.err()
		}
		r.measure(waited, begun)
	}
}

// tryAppend returns a ticket, an error, or a channel to wait for before the next attempt. The caller came at a time, or has not waited
// yet if that is zero.
func (v *Volume) tryAppend(r *request, c format.Change, payload []byte, size uint64, own *lockedRange, came time.Time) (Ticket, <-chan struct{}, error) {
	v.order.mu.Lock()
	defer v.order.mu.Unlock()
	if r.Err() != nil { // Settle may have been called since, which waits only for what was appended
		return nil, nil, context.Cause(r)
	}
	first, blocks := c.Offset/block, uint64(c.Length)/block
	if l := v.order.lockOn(first, first+blocks); l != nil && l != own {
		return nil, l.released, nil
	}
	if wait, err := v.full(size, c.Op == format.OpZero, came); wait != nil || err != nil {
		return nil, wait, err
	}
	t, err := v.submit(r, c, payload, layout.Change{Place: first, Blocks: blocks})
	return t, nil, err
}

// submit appends a change, whose place is given. The order lock is held.
func (v *Volume) submit(r *request, c format.Change, payload []byte, change layout.Change) (Ticket, error) {
	t, err := v.log.Submit(r, logformat.Record{Payload: payload, Meta: c.Encode()})
	if err != nil {
		return nil, v.stopped(err)
	}
	v.order.last = t
	lsn, end := t.Span()
	change.At, change.End = layout.LogRef{LSN: lsn, Zero: c.Op == format.OpZero}, end
	v.state.mu.Lock()
	defer v.state.mu.Unlock()
	v.state.layout.Appended(change)
	return t, nil
}

const (
	fullTime = 5 * time.Second  // how long a write waits at least in a full store: a checkpoint may begin that frees space
	freeTime = 30 * time.Second // and at most while space is being freed
)

// mayFree reports whether a write that came at a time should go on waiting for space in a full store. The caller holds state.mu.
func (v *Volume) mayFree(came time.Time) bool {
	return time.Since(came) < freeTime && (v.state.layout.Merging() && !v.upload.noRoom.Load() || v.deleter.hasPending())
}

// isFullSince reports whether the store was asked since a request came, and was full, and nothing is being freed. An older answer may be out of date. The caller holds state.mu.
func (v *Volume) isFullSince(came time.Time) bool {
	return v.store.health.fullSince(came.Add(fullTime)) && !v.mayFree(came)
}

// full returns a channel to wait for if the log has no space for a record of this size, or the memory for what the store
// lacks is used up. It returns ErrFull if the store is full, too.
func (v *Volume) full(size uint64, isTrim bool, came time.Time) (<-chan struct{}, error) {
	v.state.mu.Lock()
	defer v.state.mu.Unlock()
	switch {
	case v.state.closed:
		return nil, ErrClosed
	case v.hasSpace(size):
		v.refusing = false
		return nil, nil
	case isTrim && v.leaves(size, headReserve*3/4): // more than hasHeadRoom asks for: checkpoints follow
		return nil, nil
	case !came.IsZero() && v.isFullSince(came):
		v.refusing = true
		return nil, ErrFull
	}
	return v.state.progress, nil
}

// trimShare is the part of the log that only trims use: they are the way out of a full store.
const trimShare = 64

// hasSpace reports whether a write of this size can be appended. What heads and trims need is kept free. The caller holds state.mu.
func (v *Volume) hasSpace(size uint64) bool {
	return v.leaves(size, headReserve+v.limits.log/trimShare)
}

// leaves reports whether a record of this size can be appended, and leaves so many bytes of the log. The caller holds state.mu.
func (v *Volume) leaves(size, kept uint64) bool {
	return v.state.layout.Indexed() < v.opts.MaxIndexed && v.log.Free() >= size+logformat.PadBefore(v.log.Tail(), size, v.opts.Ring)+kept+(v.opts.Ring-v.limits.log)
}

// writePart writes a range that begins or ends within a block. The log has whole blocks only, so it reads the
// rest of these blocks, while no other writer may change them.
func (v *Volume) writePart(r *request, p []byte, off uint64) error {
	l, err := v.order.lock(r, off/block, (off+uint64(len(p))+block-1)/block)
	if err != nil {
		return err
	}
	last, err := v.appendPart(r, p, off, l)
	v.order.unlock(l)
	return v.commit(r, last, err)
}

func (v *Volume) appendPart(r *request, p []byte, off uint64, own *lockedRange) (last Ticket, err error) {
	if err := v.settleAll(r); err != nil {
		return nil, err
	}
	for len(p) > 0 {
		n := len(p) / block * block
		if from := off % block; from != 0 || n == 0 {
			n = min(len(p), int(block-from))
			whole := make([]byte, block)
			if err := v.readBlocks(r, whole, off/block); err != nil {
				return nil, err
			}
			copy(whole[from:], p[:n])
			last, err = v.appendWrites(r, whole, off-from, own)
		} else {
			last, err = v.appendWrites(r, p[:n], off, own)
		}
		if err != nil {
			return nil, err
		}
		p, off = p[n:], off+uint64(n)
	}
	return last, nil
}
