package volume

import (
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/readcache"
	"github.com/gravenio/graven/volume/objects"
)

// ReadCacheStats says how a volume uses its host's cache of remote blocks.
type ReadCacheStats struct {
	// Hit and Missed count the bytes of remote objects that came from the cache, and from the store.
	Hit, Missed uint64
	// Err is why the cache takes no blocks at present, or nil.
	Err error
}

// hostCache puts the host's read cache before the store. Only the reads of clients use it, so
// checks, repairs and garbage collection always see what the store has.
type hostCache struct {
	source      readcache.Source // nil without a cache
	state       *state
	hit, missed atomic.Uint64
}

func newHostCache(store objects.Store, st *state) hostCache {
	source, _ := store.(readcache.Source)
	return hostCache{source: source, state: st}
}

// serves reports whether a request uses the cache.
func (h *hostCache) serves(r *request) bool { return h.source != nil && r.forClient }

// read fills runs from the cache, and calls fromStore for the remainder.
func (h *hostCache) read(r *request, runs []run, fromStore func(*request, []run) error) error {
	remote, lookups, left := h.split(r, runs)
	if len(remote) == 0 {
		return fromStore(r, left)
	}
	cache, asked := h.source.ReadCache(), lengthOf(lookups)
	cache.Read(lookups, !r.noWait)
	if !r.noWait && !r.stream {
		defer cache.Claim(r, lookups)()
	}
	missed := lengthOf(lookups)
	if r.noWait && missed > 0 {
		return errWait
	}

	for i, c := range remote {
		hit, miss := c.cut(c.blocks() - len(lookups[i].P)/block)
		hit.decrypt() // the cache has verified it
		if len(miss.p) > 0 {
			miss.keep = !r.stream // a backup must not evict what guests share
			left = append(left, miss)
		}
	}
	begun := time.Now()
	if err := fromStore(r, left); err != nil {
		return err
	}
	if missed > 0 {
		cache.NoteMiss(time.Since(begun))
	}
	h.hit.Add(asked - missed)
	h.missed.Add(missed)
	return nil
}

// keep gives the cache a verified run, as an object has it.
func (h *hostCache) keep(object format.Name, c *run) {
	h.source.ReadCache().Keep(readcache.Run{Name: object, Ref: c.ref, P: c.p})
}

// split returns the runs in remote objects, the lookup of each of them, and the other runs.
func (h *hostCache) split(r *request, runs []run) (remote []run, lookups []readcache.Run, others []run) {
	var volume format.ID
	isRemote := false
	for _, c := range runs {
		o, err := h.state.objectOf(r, c.ref)
		if err == nil && o.Volume != volume {
			volume, isRemote = o.Volume, h.source.IsRemote(o.Volume)
		}
		if err == nil && isRemote {
			remote, lookups = append(remote, c), append(lookups, readcache.Run{Name: o.Name, Ref: c.ref, P: c.p})
		} else {
			others = append(others, c) // the store's read meets the error again
		}
	}
	return remote, lookups, others
}

func lengthOf(runs []readcache.Run) (n uint64) {
	for i := range runs {
		n += uint64(len(runs[i].P))
	}
	return n
}

func (h *hostCache) stats() ReadCacheStats {
	if h.source == nil {
		return ReadCacheStats{}
	}
	return ReadCacheStats{h.hit.Load(), h.missed.Load(), h.source.ReadCache().Err()}
}
