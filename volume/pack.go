package volume

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/reserve"
	"github.com/gravenio/graven/volume/layout"
	"github.com/gravenio/graven/volume/objects"
)

// cutEvery is the least time between two looks at what has been committed, so that not every write wakes another goroutine.
const cutEvery = 5 * time.Millisecond

// cut packs committed changes into segments, until the volume ends. A segment is complete when the layout says so, or after a while.
func (v *Volume) cut() {
	defer close(v.toPut)
	timer := time.NewTimer(v.opts.PackAfter)
	defer timer.Stop()
	committed, again := v.wakeCut, time.NewTimer(cutEvery)
	defer again.Stop()
	for {
		var flushed chan struct{}
		all := false
		select {
		case <-committed:
			committed = nil
			again.Reset(cutEvery)
		case <-again.C:
			committed = v.wakeCut
			continue
		case <-timer.C:
			all = true
		case flushed = <-v.flush:
			all = true
		case <-v.life.ctx.Done():
			return
		}
		if since := v.cutAll(all); since == 0 {
			timer.Stop()
		} else {
			timer.Reset(time.Until(v.life.opened.Add(time.Duration(since) + v.opts.PackAfter)))
		}
		if flushed != nil {
			close(flushed)
		}
	}
}

// cutAll packs everything that is committed, and hands complete segments on. It returns since when the one waits that is not complete, or
// 0 if there is none.
func (v *Volume) cutAll(all bool) int64 {
	for {
		v.state.mu.Lock()
		before := v.state.layout.Indexed()
		s, more := v.state.layout.Cut(all, int64(max(1, time.Since(v.life.opened))))
		room := before >= v.opts.MaxIndexed && v.state.layout.Indexed() < v.opts.MaxIndexed
		since := v.state.layout.FillingSince()
		v.state.mu.Unlock()
		if room {
			v.state.broadcast()
		}
		if s != nil && s.IsStored() {
			wake(v.wakeHead)
		} else if s != nil {
			v.pace.packing()
			select {
			case v.toPut <- s:
			case <-v.life.ctx.Done():
			}
		}
		if !more {
			return since
		}
	}
}

// put stores segments until there are no more.
func (v *Volume) put() {
	for s := range v.toPut {
		_ = v.putOne(s) // it fails only when the volume ends, or is rolled back
	}
}

func (v *Volume) putOne(s *layout.Segment) error {
	buf, done := v.upload.buffers.get(s.Blocks)
	defer done()
	b, err := v.build(s, buf)
	if err != nil {
		return err
	}
	object, extents := b.Finish()
	if err := v.putSegment(s, object); err != nil {
		return err
	}
	v.state.mu.Lock()
	v.state.layout.Stored(s, extents, int64(len(object)))
	v.state.mu.Unlock()
	wake(v.wakeHead)
	return nil
}

// putSegment stores a segment. While the store refuses an older one, it waits: newer ones would take the last room, and the
// log can't be trimmed without the oldest.
func (v *Volume) putSegment(s *layout.Segment, object []byte) error {
	ctx := v.life.ctx
	if s.Sequence > cachedWindows/segmentWindows {
		ctx = objects.InStream(ctx, v.store.logNoDirectIO)
	}
	return v.store.retry(ctx, "write to the store", func(ctx context.Context) (bool, error) {
		v.state.mu.Lock()
		abandoned, err := v.state.layout.IsAbandoned(), v.state.layout.RefusedBefore(s)
		v.state.layout.Refused(s, err) // those after it wait for this one, too, also when the older one is stored
		v.state.mu.Unlock()
		if abandoned {
			return true, ErrClosed
		}
		if err != nil {
			return false, err
		}
		v.state.mu.Lock()
		older := v.state.layout.UnstoredBefore(s) // they need room first
		v.state.mu.Unlock()
		leave := room{halves: 2, more: older * v.opts.SegmentBlocks * block}
		err = v.upload.tryStore(ctx, len(object), leave, func(ctx context.Context) error { return v.storeSegment(ctx, s, object) })
		v.state.mu.Lock()
		v.state.layout.Refused(s, err)
		v.state.mu.Unlock()
		return false, err
	})
}

// uploader names and stores new objects. It keeps the store's reserve free, and counts the space
// that the volume uses.
type uploader struct {
	life     lifetime
	id       format.ID
	term     format.Term
	store    *storeClient
	onFull   func()             // called when the store has refused an object for lack of space
	onStored func(bytes uint64) // called after each stored object

	buffers     objectBuffers
	storedBytes atomic.Int64 // the size of all of the volume's objects
	noRoom      atomic.Bool  // the store was full for the last object of a checkpoint
}

func (u *uploader) name(kind format.Kind, number uint64) format.Name {
	return format.Name{Volume: u.id, Kind: kind, Number: format.Number{Number: number, Term: u.term}}
}

// putObject stores an object of a checkpoint, however long that takes.
func (u *uploader) putObject(ctx context.Context, name format.Name, b []byte) error {
	return u.store.retry(ctx, "write to the store", func(ctx context.Context) (bool, error) {
		err := u.tryPut(ctx, name, b, room{})
		u.noRoom.Store(errors.Is(err, objects.ErrFull))
		return false, err
	})
}

// tryPut stores an object, unless the store would have less room then than has to be left.
func (u *uploader) tryPut(ctx context.Context, name format.Name, b []byte, leave room) error {
	return u.tryStore(ctx, len(b), leave, func(ctx context.Context) error { return u.store.backend.Put(ctx, name.String(), b) })
}

// tryStore is tryPut for an object of n bytes, which put stores.
func (u *uploader) tryStore(ctx context.Context, n int, leave room, put func(context.Context) error) error {
	begun := time.Now()
	err := u.keepRoom(n, leave)
	if errors.Is(err, errOlderFirst) { // it says nothing about the store
		return err
	}
	if err == nil {
		err = put(reserve.Leaving(ctx, leave.halves))
	}
	if u.store.health.note(err, begun) {
		u.onFull()
	}
	if err == nil {
		u.storedBytes.Add(int64(n))
		u.onStored(uint64(n))
	}
	return err
}

// deleted accounts for an object that was deleted.
func (u *uploader) deleted(bytes int64) { u.storedBytes.Add(-bytes) }

// build reads the segment's blocks from the log.
func (v *Volume) build(s *layout.Segment, buf []byte) (*format.Builder, error) {
	b := format.NewBuilder(format.Trailer{Name: v.upload.name(format.KindSegment, s.Number), Version: v.state.version, Before: s.Before, First: s.First, End: s.End}, buf)
	var err error
	s.Pieces(func(place, blocks uint64, at layout.LogRef) bool {
		if at.Zero {
			b.AddZeroes(place, uint32(blocks))
			return true
		}
		for i := range blocks {
			from := at.Plus(i)
			if _, err = b.Add(place+i, func(p []byte) error { return v.log.ReadAt(p, from.LSN, int(from.Block)*block) }); err != nil {
				return false
			}
		}
		return true
	})
	return b, err
}
