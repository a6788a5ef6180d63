package volume

import (
	"context"
	"errors"
	"time"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/direct"
	"github.com/gravenio/graven/volume/internal/fastread"
	"github.com/gravenio/graven/volume/layout"
)

var _ fastread.Queuer = (*Volume)(nil)

// errQueued means that a read has been added to its request's queue.
var errQueued = errors.New("the read is queued")

// queue is where a request may leave its read.
type queue struct {
	volume *Volume
	batch  *direct.Batch // nil if it may not
	then   func(ok bool)
	// last is set while the request reads the last blocks that it lacks. Only that read may be queued,
	// because its end answers the client. An earlier read, such as of a page of the map, must not.
	last bool
	// sealed has the runs that the queued read's end decrypts: its own, and those that the read cache has filled.
	sealed []run
}

// expect notes the runs that a request is about to read.
func (q *queue) expect(runs []run) {
	if q.batch != nil && q.volume.keys != nil {
		q.sealed = append(q.sealed[:0], runs...)
	}
}

// FetchOrQueue is Fetch for the NBD server. It adds a read to the batch instead, if all that is not in
// memory lies in one piece of an object on this host.
func (v *Volume) FetchOrQueue(_ context.Context, p []byte, off uint64, batch *direct.Batch, then func(ok bool)) fastread.State {
	r := v.begin(v.canceled, OpRead, off, uint64(len(p))) // it must not wait for the log either
	r.noWait = true
	if isWholeBlocks(p, off) {
		r.queue = queue{volume: v, batch: batch, then: then}
	}
	switch err := v.read(r, p, off); {
	case err == nil:
		_ = v.done(r, nil) // returns its argument
		return fastread.Done
	case errors.Is(err, errQueued):
		return fastread.Queued
	case errors.Is(err, errBegun):
		return fastread.Begun
	}
	return fastread.NotBegun
}

// bypassesCache reports whether clients read an object past the page cache. The objects of origins
// stay there, because clones share them.
func (rd *reader) bypassesCache(o layout.Object) bool { return !rd.noDirect && o.Volume == rd.id }

// fetchOrQueue is fetch for a request that must not wait. It returns errQueued if it has queued the read.
func (rd *reader) fetchOrQueue(r *request, p []byte, o layout.Object, ref format.Ref, f *front, index int) error {
	off, trusted := o.Offset(index), f.trusted.Load()
	if trusted == 0 && rd.bypassesCache(o) && rd.enqueue(r, p, f.name, off, ref, f.Sums[index:]) {
		return errQueued
	}
	err := rd.getNow(f.name, off, p)
	switch {
	case err != nil:
		f.trusted.Store(0)
	case trusted == 0:
		f.trusted.Store(trustedReads)
	default:
		f.trusted.Store(trusted - 1)
	}
	return err
}

// enqueue reports whether it has queued the read of consecutive blocks, which have these checksums.
func (rd *reader) enqueue(r *request, p []byte, name string, off int64, ref format.Ref, sums []uint32) bool {
	store, ok := rd.store.backend.(direct.Store)
	if !ok || r.queue.batch == nil || !r.queue.last {
		return false
	}
	file := store.Direct(name, off, len(p))
	if file == nil {
		return false
	}
	begun := time.Now()
	r.queue.batch.Add(file, off, p, func(ok bool) {
		if ok = ok && verifyBlocks(p, ref, sums) == nil; ok {
			rd.store.health.found(name, off, int64(len(p)))
			r.measure(stored, begun)
			r.queue.volume.keys.openRuns(r, r.queue.sealed)
			r.queue.volume.doneAtOnce(r)
		}
		r.queue.then(ok)
	})
	return true
}

// doneAtOnce is done for a goroutine that must not wait for the log of slow requests.
func (v *Volume) doneAtOnce(r *request) {
	if v.count(r, nil); r.about.Took >= v.opts.SlowAfter {
		go v.slow.note(v, &r.about)
	}
}
