package volume

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/time/rate"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/needs"
	"github.com/gravenio/graven/volume/layout"
	"github.com/gravenio/graven/volume/objects"
)

const (
	deletes   = 8           // concurrent
	freeAgain = time.Minute // after the store has refused to delete something
)

// deleter deletes the objects that checkpoints have dropped. It holds each object back until the
// checkpoint that dropped it is registered, because a recovery may start from the one before.
type deleter struct {
	life          lifetime
	store         *storeClient
	onDeleted     func(bytes int64)
	awaitsReports bool // see Options.Reports

	wakeup         chan struct{}  // capacity 1
	changed        chan struct{}  // capacity 1: isIdle may have become true
	keptWarning    sync.Once      // logs that the store retains deleted objects
	refusedWarning rate.Sometimes // logs that the store refuses deletions

	mu         sync.Mutex // guards the fields below
	queue      []garbage  // in the order of checkpoints
	registered uint64     // the number of the newest registered checkpoint
	reported   string     // the name in the last report, which may precede the sweep's result
	bytes      uint64     // the size of the objects that are not deleted yet
	producers  int        // goroutines that may still enqueue objects
	refused    bool       // the store has refused a deletion in the last batch
}

func newDeleter(life lifetime, store *storeClient, awaitsReports bool, onDeleted func(bytes int64)) *deleter {
	return &deleter{
		life: life, store: store, onDeleted: onDeleted, awaitsReports: awaitsReports,
		wakeup: make(chan struct{}, 1), changed: make(chan struct{}, 1),
		refusedWarning: rate.Sometimes{Interval: time.Hour},
	}
}

// waiting is objects that may go once a checkpoint is reported.
type garbage struct {
	checkpoint format.Number
	objects    []layout.Dropped
}

// Reported says that a checkpoint, of which [Stats] has given the name, is on record elsewhere. If the log is lost, the disk can be recovered
// from the newest one on record, so what that needs is kept until the next one is. It matters only with [Options.Reports].
func (v *Volume) Reported(checkpoint string) { v.deleter.report(checkpoint) }

// report implements [Volume.Reported].
func (d *deleter) report(checkpoint string) {
	d.mu.Lock()
	d.reported = checkpoint
	var found format.Number
	for _, w := range d.queue {
		if w.checkpoint.String() == checkpoint {
			found = w.checkpoint
		}
	}
	d.mu.Unlock()
	d.markRegistered(found)
}

func (d *deleter) markRegistered(checkpoint format.Number) {
	d.mu.Lock()
	d.registered = max(d.registered, checkpoint.Number)
	d.mu.Unlock()
	wake(d.wakeup)
}

// enqueue has objects deleted that the checkpoint does not name, and all after it.
func (d *deleter) enqueue(checkpoint format.Number, objects []layout.Dropped) {
	d.mu.Lock()
	d.queue = append(d.queue, garbage{checkpoint, objects}) // also without objects: Reported looks for it
	for _, o := range objects {
		d.bytes += uint64(o.Size)
	}
	reported := d.reported == checkpoint.String()
	d.mu.Unlock()
	wake(d.wakeup) // a newer one may be on record
	if reported || !d.awaitsReports {
		d.markRegistered(checkpoint)
	}
}

// names returns the objects that wait.
func (d *deleter) pendingNames() map[format.Name]bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	all := map[format.Name]bool{}
	for _, w := range d.queue {
		for _, o := range w.objects {
			all[o.Name] = true
		}
	}
	return all
}

// hasPending reports whether any object waits to be deleted.
func (d *deleter) hasPending() bool { return d.pendingBytes() > 0 }

// pendingBytes returns the size of the objects that wait to be deleted.
func (d *deleter) pendingBytes() uint64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.bytes
}

// isIdle reports whether all is deleted that can be for now, given that the newest checkpoint is on record.
func (d *deleter) isIdle() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.producers == 0 && (d.bytes == 0 || d.refused)
}

// awaitIdle returns when isIdle is true.
func (d *deleter) awaitIdle(ctx context.Context) error {
	for !d.isIdle() {
		select {
		case <-d.changed:
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-d.life.ctx.Done():
			return d.life.err()
		}
	}
	return nil
}

// produce runs a function in the background that may have objects deleted.
func (d *deleter) produce(f func()) {
	d.addProducers(1)
	d.life.running.Go(func() {
		defer d.addProducers(-1)
		f()
	})
}

func (d *deleter) addProducers(by int) {
	d.mu.Lock()
	d.producers += by
	d.mu.Unlock()
	wake(d.changed)
}

// next returns some objects that may go now.
func (d *deleter) next() []layout.Dropped {
	d.mu.Lock()
	defer d.mu.Unlock()
	for len(d.queue) > 0 && d.queue[0].checkpoint.Number <= d.registered {
		some := d.queue[0].objects
		d.queue = d.queue[1:]
		if len(some) > 0 {
			return some
		}
	}
	return nil
}

// run deletes what may go, until the volume ends. What is left then, the next gateway finds.
func (d *deleter) run() {
	again := time.NewTimer(0)
	defer again.Stop()
	for {
		select {
		case <-d.wakeup:
		case <-again.C:
		case <-d.life.ctx.Done():
			return
		}
		for some := d.next(); len(some) > 0; some = d.next() {
			left := d.deleteSome(some)
			d.mu.Lock()
			if d.refused = len(left) > 0; d.refused {
				d.queue = append([]garbage{{format.Number{}, left}}, d.queue...)
			}
			d.mu.Unlock()
			wake(d.changed)
			if len(left) > 0 {
				again.Reset(freeAgain)
				break
			}
		}
	}
}

// deleteSome deletes objects, and returns those that are left because the store does not work, or refuses it.
func (d *deleter) deleteSome(some []layout.Dropped) (left []layout.Dropped) {
	var mu sync.Mutex
	var first error
	var g errgroup.Group
	g.SetLimit(deletes)
	for _, o := range some {
		g.Go(func() error {
			err := context.Cause(d.life.ctx)
			if err == nil {
				err = objects.Remove(d.life.ctx, d.store.backend, o.String())
			}
			mu.Lock()
			defer mu.Unlock()
			if kept := (*objects.KeptError)(nil); errors.As(err, &kept) {
				d.keptWarning.Do(func() { d.store.logger.Warn("space that the volume no longer needs is not freed", "err", err) })
				err = nil
			}
			if err != nil {
				left, first = append(left, o), err
				return nil
			}
			d.onDeleted(o.Size)
			d.store.health.hasRoom()
			d.mu.Lock()
			d.bytes -= uint64(o.Size)
			d.mu.Unlock()
			return nil
		})
	}
	_ = g.Wait() // no function fails
	if len(left) > 0 && d.life.ctx.Err() == nil {
		d.refusedWarning.Do(func() {
			d.store.logger.Warn("the store does not delete what the volume no longer needs; retrying", "objects", len(left), "err", first)
		})
	}
	return left
}

// sweeper lists the store to find orphans: objects that crashes and earlier gateways have left, and
// that nothing references. It hands them to the deleter, and restores lost copies of checkpoints.
type sweeper struct {
	life    lifetime
	id      format.ID
	term    format.Term
	state   *state
	store   *storeClient
	upload  *uploader
	deleter *deleter

	requested         chan struct{} // capacity 1
	checkpointDamaged bool          // the open had to use the second copy; set before start
}

func newSweeper(life lifetime, st *state, store *storeClient, upload *uploader, d *deleter) *sweeper {
	return &sweeper{
		life: life, id: st.id, term: st.term, state: st, store: store, upload: upload, deleter: d,
		requested: make(chan struct{}, 1),
	}
}

// start runs the first sweep in the background, and afterwards the requested sweeps.
func (sw *sweeper) start() {
	sw.deleter.produce(func() {
		sw.upload.storedBytes.Add(sw.sweep(false))
		sw.life.running.Go(sw.run)
	})
}

// request has sweepLater sweep, and returns at once.
func (sw *sweeper) request() {
	sw.deleter.addProducers(1)
	select {
	case sw.requested <- struct{}{}:
	default:
		sw.deleter.addProducers(-1)
	}
}

// run sweeps again when a copy of the store has returned, which may have what nothing needs.
func (sw *sweeper) run() {
	for {
		select {
		case <-sw.requested:
			sw.sweep(true)
			sw.deleter.addProducers(-1)
		case <-sw.life.ctx.Done():
			return
		}
	}
}

// sweep finds what crashes and earlier gateways have left in the store: objects of other writers that nothing names. Their late requests may
// still bring some; the next gateway finds these. again is for a copy that has missed deletions, also of this gateway's objects. sweepOnce returns
// how many bytes the store has of the volume.
func (sw *sweeper) sweep(again bool) (sum int64) {
	isOld := func(n format.Name, ok bool) bool {
		return ok && n.Volume == sw.id && n.Epoch < sw.term.Epoch
	}
	sw.state.mu.Lock()
	head, top := sw.state.layout.Head(), sw.state.layout.Top()
	keeps, checkpoint := needs.OfHead(sw.id, sw.term, &head, top, sw.state.layout.Named()).Keeps, head.Checkpoint
	sw.state.mu.Unlock()
	known := sw.deleter.pendingNames()
	copies := map[format.Number]int{} // of checkpoints
	var left []layout.Dropped
	err := sw.store.retry(sw.life.ctx, "list the store", func(ctx context.Context) (bool, error) {
		sum, left = 0, nil
		clear(copies)
		return false, sw.store.backend.List(ctx, sw.id.String()+"/", func(name string, size int64) error {
			n, ok := format.ParseName(name)
			if ok {
				sum += size
			}
			if isOwn := again && ok && n.Volume == sw.id && n.Term == sw.term; (isOld(n, ok) || isOwn) && !keeps(n) && !known[n] {
				left = append(left, layout.Dropped{Name: n, Size: size})
			}
			if ok && slices.Contains(checkpointKinds[:], n.Kind) && (n.Number != checkpoint || size == top.Bytes()) {
				copies[n.Number]++
			}
			return nil
		})
	})
	if err == nil {
		if sw.checkpointDamaged || copies[checkpoint] < len(checkpointKinds) {
			sw.repairCheckpoint(checkpoint)
		}
		for _, s := range top.Snapshots {
			if copies[s.Checkpoint] < len(checkpointKinds) {
				sw.repairCheckpoint(s.Checkpoint)
			}
		}
		for _, o := range left {
			if again { // it does not count so far
				sw.upload.storedBytes.Add(o.Size)
			}
		}
		sw.deleter.enqueue(checkpoint, left)
		err = objects.RemoveUnfinished(sw.life.ctx, sw.store.backend, sw.id.String()+"/", func(name string) bool { return isOld(format.ParseName(name)) })
	}
	if err != nil && sw.life.ctx.Err() == nil {
		sw.store.logger.Warn("what crashes have left in the store is not all removed; the next gateway tries again", "err", err)
	}
	return sum
}
