package volume

import (
	"errors"
	"time"

	"github.com/gravenio/graven/volume/internal/layout"
	"github.com/gravenio/graven/volume/objects/direct"
)

// errQueued means that a read has been added to its request's queue.
var errQueued = errors.New("the read is queued")

// queue is where a request may leave its read.
type queue struct {
	batch *direct.Batch // nil if it may not
	then  func(ok bool)
}

// bypassesCache reports whether clients read an object past the page cache. The objects of origins
// stay there, because clones share them.
func (rd *reader) bypassesCache(o layout.Object) bool { return !rd.noDirect && o.Volume == rd.id }

// enqueue reports whether it has queued the read of a run. The end of that read answers the client, so the run must
// be all that the request lacks. For that reason, nothing below readFromStore can queue a read: a page of the map or
// an object's checksums would answer the client with an unfilled buffer.
func (rd *reader) enqueue(r *request, c run) bool {
	store, ok := rd.store.backend.(direct.Store)
	if !ok || r.queue.batch == nil {
		return false
	}
	o, err := rd.state.objectOf(r, c.ref)
	if err != nil || !o.HasFront() || !rd.bypassesCache(o) {
		return false
	}
	f, err := rd.frontOf(r, o, c.ref)
	if err != nil || f.trusted.Load() > 0 {
		return false
	}
	index, ok := f.Find(c.ref, c.blocks())
	if !ok {
		return false
	}
	s, ok := rd.sourceOf(&o, f.Front, index, c.blocks(), c.p)
	if !ok {
		return false
	}
	file := store.Direct(f.name, s.off, len(s.p))
	if file == nil {
		rd.release(&s)
		return false
	}

	q := &struct { // one allocation for both
		run
		source source
	}{c, s}
	begun := time.Now()
	r.queue.batch.Add(file, s.off, s.p, func(ok bool) {
		if ok = ok && rd.accept(&q.run, o.Name, &q.source) == nil; ok {
			rd.store.health.found(f.name, q.source.off, int64(len(q.source.p)))
			r.measure(stored, begun)
		}
		rd.release(&q.source)
		r.queue.then(ok)
	})
	return true
}
