package volume

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/layout"
	"github.com/gravenio/graven/volume/internal/reserve"
	"github.com/gravenio/graven/volume/objects"
)

// cutEvery is the minimum interval between two cuts in a burst, so that not every write wakes a goroutine. A lone write
// starts no such pause, because its timer would cost more than the cut.
const cutEvery = 5 * time.Millisecond

// packer copies committed changes from the log into segments. One goroutine cuts the segments, and
// several workers store them.
type packer struct {
	life      lifetime
	log       logReader
	state     *state
	upload    *uploader
	throttle  *throttle
	allowance *allowance
	wakeHeads func()

	packAfter                 time.Duration // see Options
	maxIndexed, segmentBlocks int
	class                     reserve.Class // of the segments: Background if a job writes the disk

	wakeup   wait.Signal          // changes were committed
	flushes  chan chan struct{}   // each is closed when all committed changes are cut
	segments chan *layout.Segment // from the cutter to the workers
	storing  atomic.Int32         // segments that the workers have
	stored   wait.Signal          // a worker has finished one
}

// readChange fills p with blocks that a record has or names.
func readChange(log logReader, staged *stages, p []byte, at layout.LogRef) error {
	if at.Staged {
		return staged.ReadAt(p, at.LSN, int(at.Block)*block)
	}
	return log.ReadAt(p, at.LSN, int(at.Block)*block)
}

// logReader is the part of a [Log] that reads records.
type logReader interface {
	ReadAt(p []byte, lsn uint64, off int) error
}

func newPacker(
	life lifetime, o *Options, st *state, upload *uploader, p *throttle, a *allowance, wakeHeads func(),
) packer {
	return packer{
		life: life, log: o.Log, state: st, upload: upload, throttle: p, allowance: a, wakeHeads: wakeHeads,
		packAfter: o.PackAfter, maxIndexed: o.MaxIndexed, segmentBlocks: o.SegmentBlocks,
		wakeup: wait.NewSignal(), flushes: make(chan chan struct{}), segments: make(chan *layout.Segment),
		stored: wait.NewSignal(),
	}
}

// start starts the cutter and the workers.
func (pk *packer) start(workers int) {
	pk.life.running.Go(pk.cut)
	for range workers {
		pk.life.running.Go(pk.storeSegments)
	}
}

// notify tells the packer that changes were committed. It never blocks.
func (pk *packer) notify() { pk.wakeup.Notify() }

// requestFlush has the packer cut all committed changes, even if their segment is not full. The
// returned channel is closed when they are cut.
func (pk *packer) requestFlush(ctx context.Context) (<-chan struct{}, error) {
	done := make(chan struct{})
	select {
	case pk.flushes <- done:
		return done, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	case <-pk.life.ctx.Done():
		return nil, pk.life.err()
	}
}

// flush stores all committed changes, and returns when a committed head names them.
func (pk *packer) flush(ctx context.Context) error {
	done, err := pk.requestFlush(ctx)
	if err != nil {
		return err
	}
	for {
		select {
		case <-done: // everything is cut
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-pk.life.ctx.Done():
			return pk.life.err()
		}
		pk.state.mu.Lock()
		left, freed := pk.state.layout.Waiting(), pk.state.progress
		pk.state.mu.Unlock()
		if left == 0 {
			return nil
		}
		select {
		case <-freed:
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-pk.life.ctx.Done():
			return pk.life.err()
		}
	}
}

// cut packs committed changes into segments, until the volume ends. A segment is complete when the
// layout says so, within packAfter, or at a flush.
func (pk *packer) cut() {
	defer close(pk.segments)
	timer := time.NewTimer(pk.packAfter)
	defer timer.Stop()
	committed, again, woken := pk.wakeup, time.NewTimer(cutEvery), time.Time{}
	defer again.Stop()
	patience := pk.drawPatience()
	for {
		var flushed chan struct{}
		all := false
		select {
		case <-committed:
			if time.Since(woken) < cutEvery {
				committed = nil
				again.Reset(cutEvery)
			}
			woken = time.Now()
		case <-again.C:
			committed, woken = pk.wakeup, time.Now()
			continue
		case <-timer.C:
			all, patience = true, pk.drawPatience()
		case flushed = <-pk.flushes:
			all = true
		case <-pk.life.ctx.Done():
			return
		}
		if since := pk.cutAll(all); since == 0 {
			timer.Stop()
		} else {
			timer.Reset(time.Until(pk.life.opened.Add(time.Duration(since) + patience)))
		}
		if flushed != nil {
			close(flushed)
		}
	}
}

// drawPatience returns how long an incomplete segment waits: two thirds of packAfter, up to all of it. Guests that
// have begun to write together would otherwise store their segments together ever after, and stall the hosts' disks.
func (pk *packer) drawPatience() time.Duration { return pk.packAfter - rand.N(pk.packAfter/3+1) }

// cutAll packs all committed changes, and hands complete segments to the workers. It returns when
// the incomplete segment got its first change, or 0 if there is no such segment.
func (pk *packer) cutAll(all bool) int64 {
	for {
		pk.state.mu.Lock()
		before := pk.state.layout.Indexed()
		s, more := pk.state.layout.Cut(all, int64(max(1, time.Since(pk.life.opened))))
		room := before >= pk.maxIndexed && pk.state.layout.Indexed() < pk.maxIndexed
		since := pk.state.layout.FillingSince()
		pk.state.mu.Unlock()
		if room {
			pk.state.broadcast()
		}
		if s != nil && s.IsStored() {
			pk.wakeHeads()
		} else if s != nil {
			pk.throttle.packing()
			pk.handOver(s)
		}
		if !more {
			return since
		}
	}
}

// handOver gives a segment to a worker, when the volume's share of memory allows a further buffer.
func (pk *packer) handOver(s *layout.Segment) {
	for int(pk.storing.Load()) >= pk.allowance.Load().puts {
		select {
		case <-pk.stored:
		case <-pk.life.ctx.Done():
			return
		}
	}
	pk.storing.Add(1)
	select {
	case pk.segments <- s:
	case <-pk.life.ctx.Done():
	}
}

// storeSegments is a worker. It stores segments until the cutter ends.
func (pk *packer) storeSegments() {
	for s := range pk.segments {
		_ = pk.storeOne(s) // it fails only when the volume ends, or is rolled back
		pk.storing.Add(-1)
		pk.stored.Notify()
	}
}

func (pk *packer) storeOne(s *layout.Segment) error {
	buf, staged, done := pk.bufferFor(s)
	defer done()
	b, err := pk.build(s, buf, staged)
	if err != nil {
		return err
	}
	object, extents := b.Finish()
	if err := pk.putSegment(s, object, pk.recipeFor(s, object, b.Blocks(), len(staged))); err != nil {
		return err
	}
	pk.state.mu.Lock()
	pk.state.layout.Stored(s, extents, int64(len(object)))
	pk.state.mu.Unlock()
	pk.wakeHeads()
	return nil
}

// bufferFor returns the buffer in which a segment is built. If that is the buffer of the segment's
// stage, staged has the checksums of the blocks that are in place.
func (pk *packer) bufferFor(s *layout.Segment) (buf []byte, staged []uint32, done func()) {
	if buf, staged, done = pk.state.stages.seal(s); staged == nil {
		buf, done = pk.upload.buffers.get(s.Blocks)
	}
	return buf, staged, done
}

// putSegment stores a segment. It waits while the store refuses an older segment: newer segments
// would use up the last space, and the log can't be trimmed without the oldest segment.
func (pk *packer) putSegment(s *layout.Segment, object, recipe []byte) error {
	ctx := pk.life.ctx
	if s.Sequence > longWindows/segmentWindows {
		ctx = objects.InStream(ctx, pk.upload.store.logNoDirectIO)
	}
	return pk.upload.store.retry(ctx, "write to the store", func(ctx context.Context) (bool, error) {
		pk.state.mu.Lock()
		abandoned, err := pk.state.layout.IsAbandoned(), pk.state.layout.RefusedBefore(s)
		// Later segments wait for this segment too, even after the older segment is stored.
		pk.state.layout.Refused(s, err)
		pk.state.mu.Unlock()
		if abandoned {
			return true, ErrClosed
		}
		if err != nil {
			return false, err
		}
		pk.state.mu.Lock()
		older := pk.state.layout.UnstoredBefore(s) // older segments get space first
		pk.state.mu.Unlock()
		leave := room{halves: 2, more: older * pk.segmentBlocks * block}
		if len(object) >= reserve.Small { // a job's trims free space, too
			leave.class = pk.class
		}
		err = pk.upload.tryStore(ctx, len(object), leave, func(ctx context.Context) error { return pk.sendSegment(ctx, s, object, recipe) })
		pk.state.mu.Lock()
		pk.state.layout.Refused(s, err)
		pk.state.mu.Unlock()
		return false, err
	})
}

// build reads the segment's blocks from the log and from stages, unless they are in place.
func (pk *packer) build(s *layout.Segment, buf []byte, staged []uint32) (*format.Builder, error) {
	b := format.NewBuilder(format.Trailer{
		Name: pk.upload.name(format.KindSegment, s.Number), Before: s.Before, First: s.First, End: s.End,
		Unordered: staged != nil,
		Encrypted: pk.state.top().Keys != nil,
	}, buf)
	if staged != nil {
		for _, c := range s.Staged() {
			for i := range c.Blocks {
				b.AddInPlace(c.Place+i, staged[b.Blocks()])
			}
		}
	}
	var err error
	var turn turns
	defer turn.close()
	s.Pieces(func(place, blocks uint64, at layout.LogRef) bool {
		turn.yield()
		switch {
		case at.Zero:
			b.AddZeroes(place, uint32(blocks))
		case !at.Staged || staged == nil:
			for i := uint64(0); i < blocks && err == nil; i++ {
				_, err = b.Add(place+i, func(p []byte) error { return readChange(pk.log, pk.state.stages, p, at.Plus(i)) })
				if errors.Is(err, ErrDamaged) {
					_, err = b.AddDamaged(place + i)
				}
			}
		}
		return err == nil
	})
	return b, err
}
