package volume

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/needs"
	"github.com/gravenio/graven/volume/layout"
	"github.com/gravenio/graven/volume/objects"
)

const (
	deletes   = 8           // concurrent
	freeAgain = time.Minute // after the store has refused to delete something
)

// freer has what no checkpoint needs any more, until it is deleted.
type freer struct {
	mu       sync.Mutex
	waiting  []waiting // in the order of checkpoints
	recorded uint64    // the number of the newest checkpoint that was reported
	told     string    // the name in the last report, which may come before the sweep has found anything
	bytes    uint64    // of what waits
	finders  int       // goroutines that may still bring objects
	refused  bool      // the store has not deleted the last ones
}

// waiting is objects that may go once a checkpoint is reported.
type waiting struct {
	checkpoint format.Number
	objects    []layout.Dropped
}

// Reported says that a checkpoint, of which [Stats] has given the name, is on record elsewhere. If the log is lost, the disk can be recovered
// from the newest one on record, so what that needs is kept until the next one is. It matters only with [Options.Reports].
func (v *Volume) Reported(checkpoint string) {
	v.freer.mu.Lock()
	v.freer.told = checkpoint
	var found format.Number
	for _, w := range v.freer.waiting {
		if w.checkpoint.String() == checkpoint {
			found = w.checkpoint
		}
	}
	v.freer.mu.Unlock()
	v.recorded(found)
}

func (v *Volume) recorded(checkpoint format.Number) {
	v.freer.mu.Lock()
	v.freer.recorded = max(v.freer.recorded, checkpoint.Number)
	v.freer.mu.Unlock()
	wake(v.wakeFree)
}

// free has objects deleted that the checkpoint does not name, and all after it.
func (v *Volume) free(checkpoint format.Number, objects []layout.Dropped) {
	v.freer.mu.Lock()
	v.freer.waiting = append(v.freer.waiting, waiting{checkpoint, objects}) // also without objects: Reported looks for it
	for _, o := range objects {
		v.freer.bytes += uint64(o.Size)
	}
	told := v.freer.told == checkpoint.String()
	v.freer.mu.Unlock()
	wake(v.wakeFree) // a newer one may be on record
	if told || !v.opts.Reports {
		v.recorded(checkpoint)
	}
}

// names returns the objects that wait.
func (f *freer) names() map[format.Name]bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	all := map[format.Name]bool{}
	for _, w := range f.waiting {
		for _, o := range w.objects {
			all[o.Name] = true
		}
	}
	return all
}

// some reports whether anything waits to be deleted.
func (f *freer) some() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.bytes > 0
}

// isIdle reports whether all is deleted that can be for now, given that the newest checkpoint is on record.
func (f *freer) isIdle() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.finders == 0 && (f.bytes == 0 || f.refused)
}

// finding runs a function in the background that may have objects deleted.
func (v *Volume) finding(f func()) {
	v.countFinders(1)
	v.life.running.Go(func() {
		defer v.countFinders(-1)
		f()
	})
}

func (v *Volume) countFinders(by int) {
	v.freer.mu.Lock()
	v.freer.finders += by
	v.freer.mu.Unlock()
	wake(v.tidied)
}

// next returns some objects that may go now.
func (f *freer) next() []layout.Dropped {
	f.mu.Lock()
	defer f.mu.Unlock()
	for len(f.waiting) > 0 && f.waiting[0].checkpoint.Number <= f.recorded {
		some := f.waiting[0].objects
		f.waiting = f.waiting[1:]
		if len(some) > 0 {
			return some
		}
	}
	return nil
}

// frees deletes what may go, until the volume ends. What is left then, the next gateway finds.
func (v *Volume) frees() {
	again := time.NewTimer(0)
	defer again.Stop()
	for {
		select {
		case <-v.wakeFree:
		case <-again.C:
		case <-v.life.ctx.Done():
			return
		}
		for some := v.freer.next(); len(some) > 0; some = v.freer.next() {
			left := v.deleteSome(some)
			v.freer.mu.Lock()
			if v.freer.refused = len(left) > 0; v.freer.refused {
				v.freer.waiting = append([]waiting{{format.Number{}, left}}, v.freer.waiting...)
			}
			v.freer.mu.Unlock()
			wake(v.tidied)
			if len(left) > 0 {
				again.Reset(freeAgain)
				break
			}
		}
	}
}

// deleteSome deletes objects, and returns those that are left because the store does not work, or refuses it.
func (v *Volume) deleteSome(some []layout.Dropped) (left []layout.Dropped) {
	var mu sync.Mutex
	var first error
	var g errgroup.Group
	g.SetLimit(deletes)
	for _, o := range some {
		g.Go(func() error {
			err := context.Cause(v.life.ctx)
			if err == nil {
				err = objects.Remove(v.life.ctx, v.store.backend, o.String())
			}
			mu.Lock()
			defer mu.Unlock()
			if kept := (*objects.KeptError)(nil); errors.As(err, &kept) {
				v.kept.Do(func() { v.opts.Logger.Warn("space that the volume no longer needs is not freed", "err", err) })
				err = nil
			}
			if err != nil {
				left, first = append(left, o), err
				return nil
			}
			v.upload.storedBytes.Add(-o.Size)
			v.store.health.hasRoom()
			v.freer.mu.Lock()
			v.freer.bytes -= uint64(o.Size)
			v.freer.mu.Unlock()
			return nil
		})
	}
	_ = g.Wait() // no function fails
	if len(left) > 0 && v.life.ctx.Err() == nil {
		v.refused.Do(func() {
			v.opts.Logger.Warn("the store does not delete what the volume no longer needs; retrying", "objects", len(left), "err", first)
		})
	}
	return left
}

// askForSweep has sweepLater sweep, and returns at once.
func (v *Volume) askForSweep() {
	v.countFinders(1)
	select {
	case v.sweepAgain <- struct{}{}:
	default:
		v.countFinders(-1)
	}
}

// sweepLater sweeps again when a copy of the store has returned, which may have what nothing needs.
func (v *Volume) sweepLater() {
	for {
		select {
		case <-v.sweepAgain:
			v.sweepOnce(true)
			v.countFinders(-1)
		case <-v.life.ctx.Done():
			return
		}
	}
}

// sweepOnce finds what crashes and earlier gateways have left in the store: objects of other writers that nothing names. Their late requests may
// still bring some; the next gateway finds these. again is for a copy that has missed deletions, also of this gateway's objects. sweepOnce returns
// how many bytes the store has of the volume.
func (v *Volume) sweepOnce(again bool) (sum int64) {
	isOld := func(n format.Name, ok bool) bool {
		return ok && n.Volume == v.opts.ID && n.Epoch < v.opts.Term.Epoch
	}
	v.state.mu.Lock()
	head, top := v.state.layout.Head(), v.state.layout.Top()
	keeps, checkpoint := needs.OfHead(v.opts.ID, v.opts.Term, &head, top, v.state.layout.Named()).Keeps, head.Checkpoint
	v.state.mu.Unlock()
	known := v.freer.names()
	copies := map[format.Number]int{} // of checkpoints
	var left []layout.Dropped
	err := v.store.retry(v.life.ctx, "list the store", func(ctx context.Context) (bool, error) {
		sum, left = 0, nil
		clear(copies)
		return false, v.store.backend.List(ctx, v.opts.ID.String()+"/", func(name string, size int64) error {
			n, ok := format.ParseName(name)
			if ok {
				sum += size
			}
			if isOwn := again && ok && n.Volume == v.opts.ID && n.Term == v.opts.Term; (isOld(n, ok) || isOwn) && !keeps(n) && !known[n] {
				left = append(left, layout.Dropped{Name: n, Size: size})
			}
			if ok && slices.Contains(checkpointKinds[:], n.Kind) && (n.Number != checkpoint || size == top.Bytes()) {
				copies[n.Number]++
			}
			return nil
		})
	})
	if err == nil {
		if v.mend || copies[checkpoint] < len(checkpointKinds) {
			v.mendCheckpoint(checkpoint)
		}
		for _, s := range top.Snapshots {
			if copies[s.Checkpoint] < len(checkpointKinds) {
				v.mendCheckpoint(s.Checkpoint)
			}
		}
		for _, o := range left {
			if again { // it does not count so far
				v.upload.storedBytes.Add(o.Size)
			}
		}
		v.free(checkpoint, left)
		err = objects.RemoveUnfinished(v.life.ctx, v.store.backend, v.opts.ID.String()+"/", func(name string) bool { return isOld(format.ParseName(name)) })
	}
	if err != nil && v.life.ctx.Err() == nil {
		v.opts.Logger.Warn("what crashes have left in the store is not all removed; the next gateway tries again", "err", err)
	}
	return sum
}
