package volume

import (
	"context"
	"errors"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/time/rate"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/layout"
	"github.com/gravenio/graven/volume/objects"
)

const (
	deletes     = 8           // concurrent
	deleteRetry = time.Minute // the backoff after a refused deletion
)

// deleter deletes the objects that checkpoints have dropped. It holds each object back until the
// checkpoint that dropped it is registered, because until then a recovery may start from an older
// checkpoint.
type deleter struct {
	life          lifetime
	store         *storeClient
	onDeleted     func(bytes int64)
	awaitsReports bool // see Options.Reports

	wakeup         wait.Signal
	changed        wait.Signal    // isIdle may have become true
	keptWarning    sync.Once      // logs that the store retains deleted objects
	refusedWarning rate.Sometimes // logs that the store refuses deletions

	mu         sync.Mutex // guards the fields below
	queue      []garbage  // in the order of checkpoints
	registered uint64     // the number of the newest registered checkpoint
	reported   string     // the name in the last report, which may precede the sweep's result
	bytes      uint64     // the size of the objects that are not deleted yet
	producers  int        // goroutines that may still enqueue objects
	refusal    error      // why the store has refused a deletion in the last batch, or nil
}

func newDeleter(life lifetime, store *storeClient, awaitsReports bool, onDeleted func(bytes int64)) *deleter {
	return &deleter{
		life: life, store: store, onDeleted: onDeleted, awaitsReports: awaitsReports,
		wakeup: wait.NewSignal(), changed: wait.NewSignal(),
		refusedWarning: rate.Sometimes{Interval: time.Hour},
	}
}

// garbage is the objects that may be deleted once a checkpoint is registered.
type garbage struct {
	checkpoint format.Number
	objects    []layout.Dropped
}

// Reported tells the volume that a checkpoint, as named by [Stats], is registered with the control
// plane. If the log is lost, the disk is recovered from the newest registered checkpoint, so the
// volume keeps that checkpoint's objects until the next checkpoint is registered. Reported has an
// effect only with [Options.Reports].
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
	d.wakeup.Notify()
}

// enqueue schedules the deletion of objects that neither this checkpoint nor any later checkpoint
// references.
func (d *deleter) enqueue(checkpoint format.Number, objects []layout.Dropped) {
	d.mu.Lock()
	// Even if it is empty: report looks for it.
	d.queue = append(d.queue, garbage{checkpoint, objects})
	for _, o := range objects {
		d.bytes += uint64(o.Size)
	}
	reported := d.reported == checkpoint.String()
	d.mu.Unlock()
	d.wakeup.Notify() // a newer checkpoint may be registered already
	if reported || !d.awaitsReports {
		d.markRegistered(checkpoint)
	}
}

// pendingNames returns the objects that wait to be deleted.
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

// isIdle reports whether the deleter has done all that it can. It assumes that the newest
// checkpoint is registered.
func (d *deleter) isIdle() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.producers == 0 && (d.bytes == 0 || d.refusal != nil)
}

// lastRefusal returns why the store keeps objects that the deleter has tried to delete, or nil.
func (d *deleter) lastRefusal() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.refusal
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

// produce runs f in the background. The deleter is not idle meanwhile, because f may call enqueue.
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
	d.changed.Notify()
}

// next dequeues a batch of objects that may be deleted now.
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

// run deletes objects until the volume ends. The next gateway's sweep finds the remainder.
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
			left, why := d.deleteSome(some)
			d.mu.Lock()
			if d.refusal = why; len(left) > 0 {
				d.queue = append([]garbage{{format.Number{}, left}}, d.queue...)
			}
			d.mu.Unlock()
			d.changed.Notify()
			if len(left) > 0 {
				again.Reset(deleteRetry)
				break
			}
		}
	}
}

// deleteSome deletes objects, and returns the objects whose deletion has failed, with one of the errors.
func (d *deleter) deleteSome(some []layout.Dropped) (left []layout.Dropped, why error) {
	var mu sync.Mutex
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
				left, why = append(left, o), err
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
			d.store.logger.Warn("the store does not delete what the volume no longer needs; retrying",
				"objects", len(left), "err", why)
		})
	}
	return left, why
}
