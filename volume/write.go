package volume

import (
	"context"
	"fmt"
	"time"

	logformat "github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/layout"
)

const block = format.BlockSize

// maxZero is the longest range of one record that has no payload, in bytes.
const maxZero = 1<<32 - block

// Write writes p at an offset, and returns nil when it is committed. If it fails, the outcome is
// unknown, and parts of p may have been written.
func (v *Volume) Write(ctx context.Context, p []byte, off uint64) error {
	r := v.begin(ctx, OpWrite, off, uint64(len(p)))
	return v.done(r, v.write(r, p, off))
}

func (v *Volume) write(r *request, p []byte, off uint64) error {
	if err := checkRange(v.Size(), off, uint64(len(p))); err != nil || len(p) == 0 {
		return err
	}
	if err := v.keys.unlock(r); err != nil {
		return err
	}
	if off%block == 0 && len(p)%block == 0 {
		last, err := v.stageWrites(r, p, off)
		return v.commit(r, last, err)
	}
	return v.writePart(r, p, off)
}

// Start starts an asynchronous write of whole blocks, and copies p. It returns nil, without any
// effect, if the write is invalid, may be staged, or would have to wait before its append. The caller then uses
// Write, which waits or returns the error.
func (v *Volume) Start(ctx context.Context, p []byte, off uint64) interface {
	Ended() bool
	Wait() error
} {
	if off%block != 0 || len(p)%block != 0 || len(p) == 0 || len(p) > v.maxWrite || checkRange(v.Size(), off, uint64(len(p))) != nil || v.fill() > throttleFill || v.stages.wants(len(p)) {
		return nil
	}
	if v.keys.isLocked() {
		return nil
	}
	r := v.begin(ctx, OpWrite, off, uint64(len(p)))
	p, buf := v.keys.seal(p, off)
	t, _, err := v.tryAppend(r, format.Change{Op: format.OpWrite, Offset: off, Length: uint32(len(p))}, p, logformat.RecordSize(len(p)), nil, time.Time{})
	v.keys.release(buf)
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

// Discard makes the whole blocks of a range read as zeroes. Partly covered blocks are unchanged.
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

// commit waits until an append, and therefore all earlier appends, are committed and indexed.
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

// stopped wraps err in ErrClosed if the log has ended.
func (v *Volume) stopped(err error) error {
	if v.log.Err() != nil {
		return fmt.Errorf("%w: %w", ErrClosed, err)
	}
	return err
}

// appendWrites splits p into records, appends them, and returns the last record's ticket.
func (v *Volume) appendWrites(r *request, p []byte, off uint64, own *lockedRange) (last Ticket, err error) {
	for len(p) > 0 {
		n := min(len(p), v.maxWrite)
		sealed, buf := v.keys.seal(p[:n], off)
		last, err = v.append(r, format.Change{Op: format.OpWrite, Offset: off, Length: uint32(n)}, sealed, own)
		v.keys.release(buf)
		if err != nil {
			return nil, err
		}
		p, off = p[n:], off+uint64(n)
	}
	return last, nil
}

// append appends one change. It waits while a lock other than own covers the range, while writes
// are paused, and while the log has no space.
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
		// This request's earlier records may have to be stored before there is space. An error also
		// ends the wait below.
		_ = v.settleAll(r)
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

// tryAppend returns a ticket, an error, or a channel to wait for before the next attempt. came is
// when the caller began to wait, or zero on the first attempt.
func (v *Volume) tryAppend(r *request, c format.Change, payload []byte, size uint64, own *lockedRange, came time.Time) (Ticket, <-chan struct{}, error) {
	v.order.mu.Lock()
	defer v.order.mu.Unlock()
	if r.Err() != nil { // Settle may have run since, and waits only for earlier appends
		return nil, nil, context.Cause(r)
	}
	if p := v.order.pause; p != nil {
		return nil, p.ended, nil
	}
	if v.order.draining != nil {
		return nil, v.order.draining, nil
	}
	first, blocks := c.Offset/block, uint64(c.Length)/block
	if l := v.order.lockOn(first, first+blocks); l != nil && l != own {
		return nil, l.released, nil
	}
	if wait, err := v.full(size, c.Op == format.OpZero, came); wait != nil || err != nil {
		return nil, wait, err
	}
	change := layout.Change{Place: first, Blocks: blocks}
	if c.Op == format.OpStaged {
		change.Staged = &r.piece.Staged
	}
	t, err := v.submit(r, c, payload, change)
	return t, nil, err
}

// submit appends a change, and tells the layout. The caller holds order.mu.
func (v *Volume) submit(r *request, c format.Change, payload []byte, change layout.Change) (Ticket, error) {
	if v.order.ended {
		return nil, ErrClosed
	}
	t, err := v.log.Submit(r, logformat.Record{Payload: payload, Meta: c.Encode()})
	if err != nil {
		return nil, v.stopped(err)
	}
	v.order.last = t
	lsn, end := t.Span()
	change.At, change.End = logRef(lsn, c.Op), end
	switch c.Op {
	case format.OpStaged:
		v.stages.recorded(r.piece, lsn, end)
	case format.OpWrite:
		v.stages.logged(len(payload))
	}
	v.state.mu.Lock()
	defer v.state.mu.Unlock()
	v.state.layout.Appended(change)
	return t, nil
}

const (
	fullTime = 5 * time.Second  // a write's shortest wait in a full store: a checkpoint may free space
	freeTime = 30 * time.Second // its longest wait while space is being freed
)

// mayFree reports whether a write that has waited since came should keep waiting for space in a
// full store. The caller holds state.mu.
func (v *Volume) mayFree(came time.Time) bool {
	return time.Since(came) < freeTime && (v.state.layout.Merging() && !v.upload.noRoom.Load() || v.deleter.hasPending())
}

// isFullSince reports whether the store was full at least fullTime after came, and no space is
// being freed. An earlier answer of the store may be stale. The caller holds state.mu.
func (v *Volume) isFullSince(came time.Time) bool {
	return v.store.health.fullSince(came.Add(fullTime)) && !v.mayFree(came)
}

// full returns a channel to wait for if the log has no space for a record of this size, or if the
// index is at its limit. It returns ErrFull if the store is full, too.
func (v *Volume) full(size uint64, isTrim bool, came time.Time) (<-chan struct{}, error) {
	v.state.mu.Lock()
	defer v.state.mu.Unlock()
	switch {
	case v.state.closed:
		return nil, ErrClosed
	case v.hasSpace(size):
		v.refusing = false
		return nil, nil
	// Leaves enough for hasHeadRoom: checkpoints must follow.
	case isTrim && v.leaves(size, headReserve*3/4):
		return nil, nil
	case !came.IsZero() && v.isFullSince(came):
		v.refusing = true
		return nil, v.errFull()
	}
	return v.state.progress, nil
}

// 1/trimShare of the log is reserved for trims, which are how a guest frees a full store.
const trimShare = 64

// hasSpace reports whether a write of this size fits beside the reserves for heads and trims. The
// caller holds state.mu.
func (v *Volume) hasSpace(size uint64) bool {
	usable := v.allowance.Load().log
	return v.leaves(size, headReserve+usable/trimShare+(v.limits.log-usable))
}

// leaves reports whether a record of this size fits, and leaves kept bytes of the log free. The
// caller holds state.mu.
func (v *Volume) leaves(size, kept uint64) bool {
	return v.state.layout.Indexed() < v.opts.MaxIndexed && v.log.Free() >= size+logformat.PadBefore(v.log.Tail(), size, v.opts.Ring)+kept+(v.opts.Ring-v.limits.log)
}

// writePart writes an unaligned range. The log has only whole blocks, so this is a
// read-modify-write cycle under a range lock.
func (v *Volume) writePart(r *request, p []byte, off uint64) error {
	if err := v.keys.unlock(r); err != nil {
		return err
	}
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
