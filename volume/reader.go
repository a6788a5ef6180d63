package volume

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/bits"
	"sort"
	"sync"
	"sync/atomic"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/layout"
	"github.com/gravenio/graven/volume/objects"
	"github.com/gravenio/graven/volume/objects/direct"
)

// maxFronts is the number of objects whose checksums are cached for each cacheUnit: 8 KiB each, or
// 24 KiB for a merged object. Those of a compressed object take 32 KiB, so fewer of them are cached.
const maxFronts = 4 << 10

// errMoved means that a checkpoint has moved or dropped a block since the block was located.
var errMoved = errors.New("the block is elsewhere by now")

// reader reads blocks, pages of the map and the maps of snapshots from the object store. It
// verifies their checksums, and caches the metadata.
type reader struct {
	id          format.ID
	limits      limits
	allowance   *allowance // nil for an offline reader, which does not fit its caches
	absentAfter time.Duration
	noDirect    bool   // see Options.PageCache
	state       *state // locates the objects for requests that don't bring a checkpoint
	store       storeClient
	prober      prober
	host        hostCache
	meter       readMeter
	ungathered  atomic.Uint32 // windows since the store has last gathered a run of one

	pageCache *lru.Cache[format.Ref, *format.Page]
	fronts    frontCache                                    // the checksums of objects
	trees     *lru.Cache[format.Number, *format.Checkpoint] // the maps of snapshots
	buffers   [32]sync.Pool                                 // by the bits in their size; see buffer

	resizing sync.Mutex
	fitted   atomic.Uint64 // the size of the disk for which fitCaches has sized the caches, or 0
	allowed  atomic.Uint64 // share.caches at that time
}

// init prepares a reader in place, because its prober points into it.
func (rd *reader) init(life lifetime, o *Options, l limits, st *state) error {
	rd.id, rd.limits, rd.absentAfter, rd.state = o.ID, l, o.AbsentAfter, st
	rd.noDirect, rd.meter.opened = o.PageCache, life.opened
	rd.store = newStoreClient(life, o)
	rd.prober = newProber(life, &rd.store)
	rd.host = newHostCache(o.Store, st)
	var errs [3]error
	rd.pageCache, errs[0] = lru.New[format.Ref, *format.Page](l.pages)
	errs[1] = rd.fronts.init(l.fronts)
	rd.trees, errs[2] = lru.New[format.Number, *format.Checkpoint](cachedTrees)
	return errors.Join(errs[:]...)
}

// newOfflineReader returns a reader for a volume that is not open. Each request must bring its
// checkpoint: see inTree. The caller closes the reader.
func newOfflineReader(o Options) (*reader, error) {
	o.Log = noLog{}
	o.setDefaults()
	l, err := limitsOf(&o)
	if err != nil {
		return nil, err
	}
	rd := &reader{}
	return rd, rd.init(newLifetime(&o), &o, l, &state{})
}

// close ends the retries of an offline reader.
func (rd *reader) close() { rd.store.life.cancel() }

// fitCaches lets the caches of map and checksums cover a disk, as far as the memory allows. Only
// clients' reads call it, so checkpoints alone don't fill large caches.
func (rd *reader) fitCaches(size uint64) {
	// Objects are partly garbage, so a disk has more of them than its size needs.
	fronts := min((size+size/2)/cacheUnit+1, rd.limits.cacheUnits)
	pages := min((size+cacheUnit-1)/cacheUnit, rd.limits.cacheUnits)
	allowed := rd.allowance.Load().caches
	if size == rd.fitted.Load() && allowed == rd.allowed.Load() {
		return
	}

	rd.resizing.Lock()
	defer rd.resizing.Unlock()
	rd.fitted.Store(size)
	rd.allowed.Store(allowed)
	pages, fronts = pages*uint64(rd.limits.pages), fronts*uint64(rd.limits.fronts)
	frontBytes := fronts * mergedFrontMemory
	if allowed > 0 { // half for each
		pages = min(pages, max(allowed/2/block, idlePages))
		fronts = min(fronts, max(allowed/2/frontMemory, idleFronts))
		frontBytes = min(frontBytes, max(allowed/2, idleFronts*mergedFrontMemory))
	}
	rd.pageCache.Resize(int(pages))
	rd.fronts.limit(int(fronts), int64(frontBytes))
}

// shrinkCaches evicts most of what the caches hold. They may grow again afterwards.
func (rd *reader) shrinkCaches() {
	rd.resizing.Lock()
	defer rd.resizing.Unlock()
	rd.fitted.Store(0)
	rd.pageCache.Resize(idlePages)
	rd.pageCache.Resize(rd.limits.pages)
	rd.fronts.Resize(idleFronts)
	rd.fronts.limit(rd.limits.fronts, int64(rd.limits.fronts)*mergedFrontMemory)
	rd.trees.Purge()
}

// evict drops pages of the map, and the checksums of objects, from the caches. A cache that is large
// enough for the whole disk would otherwise fill up with what no read asks for any more.
func (rd *reader) evict(pages []format.Ref, dropped []layout.Dropped) {
	for _, ref := range pages {
		rd.pageCache.Remove(ref)
	}
	for i := range dropped {
		rd.fronts.Remove(dropped[i].Name)
	}
}

// memory estimates the size of the caches in bytes.
func (rd *reader) memory() uint64 {
	n := uint64(rd.pageCache.Len()*block) + uint64(rd.fronts.bytes.Load())
	for _, t := range rd.trees.Values() {
		n += t.Memory()
	}
	return n
}

// readStored fills p with consecutive blocks of an object, without decrypting them.
func (rd *reader) readStored(r *request, p []byte, ref format.Ref) error {
	if ref == format.Hole {
		clear(p)
		return nil
	}
	return rd.readRun(r, run{p: p, ref: ref})
}

// readRun reads one run. No run is a hole: see addRun.
func (rd *reader) readRun(r *request, c run) error {
	o, err := rd.state.objectOf(r, c.ref)
	if err != nil {
		return err
	}
	return rd.readObject(r, c, o)
}

// readObject is readRun for an object that is already known.
func (rd *reader) readObject(r *request, c run, o layout.Object) error {
	if !o.HasFront() {
		return rd.readVersion1(r, c, o)
	}
	err := rd.readVersion2(r, c, o)
	if errors.Is(err, format.ErrCorrupt) && r.noWait {
		if rd.store.copies != nil { // the retry may read another copy
			rd.store.copies.Suspect(o.String())
		}
		return errWait
	}
	// The cached checksums may be damaged, or an operator may have restored the object.
	if errors.Is(err, format.ErrCorrupt) && rd.store.copies == nil {
		rd.forget(o)
		err = rd.readVersion2(r, c, o)
	}
	if errors.Is(err, format.ErrCorrupt) {
		rd.fronts.Remove(o.Name)
		err = rd.store.tryEachCopy(o.String(), err, func(one objects.Store) error {
			other := *r
			other.from = one
			return rd.readVersion2(&other, c, o)
		})
		if err != nil && rd.hasMoved(r, o, c.ref) { // the intact copies may have deleted it meanwhile
			return errMoved
		}
	}
	// The copies may be damaged in different blocks. A half beyond the object would count as moved, again and again.
	half, isWithin := c.blocks()/2, c.ref.Block()+c.blocks() <= format.MaxBlocks
	if errors.Is(err, format.ErrCorrupt) && rd.store.copies != nil && half > 0 && isWithin {
		first, rest := c.cut(half)
		if err := rd.readObject(r, first, o); err != nil {
			return err
		}
		return rd.readObject(r, rest, o)
	}
	if errors.Is(err, format.ErrCorrupt) {
		err = rd.damaged(o, err)
	}
	return err
}

// hasMoved reports whether a block is no longer in the object in which it was located.
func (rd *reader) hasMoved(r *request, o layout.Object, ref format.Ref) bool {
	now, err := rd.state.objectOf(r, ref)
	return errors.Is(err, errMoved) || err == nil && now.Name != o.Name
}

// readVersion2 reads a run from an object that begins with the checksums of its blocks.
func (rd *reader) readVersion2(r *request, c run, o layout.Object) error {
	front, err := rd.frontOf(r, o, c.ref)
	if err != nil {
		return err
	}
	index, ok := front.Find(c.ref, c.blocks())
	if !ok && rd.state.isOld(r) {
		return errMoved
	}
	if !ok {
		return fmt.Errorf("%w: it has no block %v", format.ErrCorrupt, c.ref)
	}

	s, ok := rd.sourceOf(&o, front.Front, index, c.blocks(), c.p)
	if !ok {
		return fmt.Errorf("%w: the place of block %v", format.ErrCorrupt, c.ref)
	}
	defer rd.release(&s)

	if r.noWait {
		r.coming, err = rd.getNow(front.name, s.off, s.p)
		front.noteTry(err == nil)
	} else {
		err = rd.get(r, s.p, o, c.ref, s.off)
	}
	if err != nil {
		return err
	}
	if err := rd.accept(&c, o.Name, &s); err != nil {
		return err
	}
	if r.from != nil {
		rd.fronts.Add(o.Name, front)
	}
	return nil
}

// readVersion1 reads a run from an object that has a checksum after each block.
func (rd *reader) readVersion1(r *request, c run, o layout.Object) error {
	s, _, err := rd.readSource(r, o, nil, c.ref, c.ref.Block(), c.blocks())
	defer rd.release(&s)
	if err != nil {
		return err
	}
	if err := rd.accept(&c, o.Name, &s); err != nil {
		return rd.damaged(o, err)
	}
	return nil
}

// readSource reads n blocks of an object into a second buffer, without verifying them. f is nil in version 1. It
// returns false if the front is damaged. The caller releases the source.
func (rd *reader) readSource(
	r *request, o layout.Object, f *front, ref format.Ref, index, n int,
) (s source, ok bool, err error) {
	if f != nil {
		if s, ok = rd.sourceOf(&o, f.Front, index, n, nil); ok {
			err = rd.get(r, s.p, o, ref, s.off)
		}
		return s, ok, err
	}

	s = source{pooled: rd.buffer(n * format.StoredBlock), front: &format.Front{Sums: make([]uint32, n)}}
	s.p = *s.pooled
	if err := rd.get(r, s.p, o, ref, o.Offset(index)); err != nil {
		return s, false, err
	}
	for i := range n { // as in version 2, the blocks now follow each other
		s.front.Sums[i] = format.StoredSum(s.p[i*format.StoredBlock:])
		copy(s.p[i*block:][:block], s.p[i*format.StoredBlock:])
	}
	return s, true, nil
}

// get reads a part of an object.
func (rd *reader) get(r *request, p []byte, o layout.Object, ref format.Ref, off int64) error {
	name := o.String()
	if r.noWait {
		_, err := rd.getNow(name, off, p)
		return err
	}
	if r.from != nil {
		return rd.retryRead(r, name, func(ctx context.Context) (bool, error) {
			err := r.from.Get(ctx, name, off, p)
			return isWithheld(err), err
		})
	}
	return rd.readUntilLost(r, o, ref, off, int64(len(p)), func(ctx context.Context) error {
		if (r.window || r.isCollecting(o)) && rd.bypassesCache(o) {
			ctx = direct.Mark(ctx)
		}
		return rd.store.backend.Get(ctx, name, off, p)
	})
}

// getNow reads a part of an object if that needs no waiting. coming says that the kernel has begun to fetch the part.
func (rd *reader) getNow(name string, off int64, p []byte) (coming bool, err error) {
	if got := objects.Fetch(rd.store.backend, name, off, p); got != objects.Done {
		return got == objects.Begun, errWait
	}
	return false, nil
}

// readUntilLost retries f, which reads a range of an object, while the store is unavailable. A
// range that stays missing or unreadable for absentAfter is damaged. Later reads of that range fail
// at once, because a checkpoint may read each page of the object.
func (rd *reader) readUntilLost(r *request, o layout.Object, ref format.Ref, off, n int64, f func(context.Context) error) error {
	begun, name := time.Now(), o.String()
	defer func() { r.measure(stored, begun) }()
	var since time.Time // when the range was first found lost; an earlier outage does not count
	err := rd.retryRead(r, name, func(ctx context.Context) (bool, error) {
		err := f(ctx)
		// The store may no longer know the origin of a flattened clone, so any error counts.
		if isWithheld(err) || err != nil && o.Volume != rd.id {
			if rd.hasMoved(r, o, ref) {
				return true, errMoved
			}
		}
		if !isWithheld(err) {
			since = time.Time{}
			return false, err
		}
		if since.IsZero() {
			since = time.Now()
		}
		return time.Since(since) > rd.absentAfter || rd.store.health.isKnown(name, off, n, err), err
	})
	if isWithheld(err) {
		rd.noteLost(r, o, off, n, err)
		return rd.damaged(o, err)
	}
	if err == nil {
		rd.store.health.found(name, off, n)
	}
	return err
}

// noteLost records which range of an object is lost, so that later reads of it fail at once.
func (rd *reader) noteLost(ctx context.Context, o layout.Object, off, n int64, err error) {
	object, part := o.String(), lostPart{objects.ErrUnreadable, off, off + n}
	switch {
	case errors.Is(err, objects.ErrRefused):
		part = lostPart{objects.ErrRefused, 0, math.MaxInt64}
	case rd.store.health.isKnown(object, off, n, err):
		return
	case isMissing(err):
		part = lostPart{objects.ErrNotExist, 0, math.MaxInt64}
	case errors.Is(err, objects.ErrShort):
		part = lostPart{objects.ErrShort, rd.endOf(ctx, o, off+n), math.MaxInt64}
	}
	rd.store.health.lose(object, part)
}

// endOf returns the offset of the first block that a truncated object lacks. The block before end
// is known to be missing.
func (rd *reader) endOf(ctx context.Context, o layout.Object, end int64) int64 {
	b := make([]byte, format.BlockBytes(o.Version))
	most := int((end - o.Offset(0)) / int64(len(b)))
	if most <= 0 {
		return 0 // the checksums are truncated
	}
	lacks := sort.Search(most-1, func(i int) bool {
		return errors.Is(rd.store.backend.Get(ctx, o.String(), o.Offset(i), b), objects.ErrShort)
	})
	return o.Offset(lacks)
}

// buffer returns a buffer for stored blocks, which the caller puts back. It is less than twice as large as needed:
// from a single pool, each of many short reads would soon hold the buffer of a long read.
func (rd *reader) buffer(n int) *[]byte {
	b, _ := rd.poolFor(n).Get().(*[]byte)
	if b == nil || cap(*b) < n {
		fresh := make([]byte, n)
		return &fresh
	}
	*b = (*b)[:n]
	return b
}

func (rd *reader) poolFor(size int) *sync.Pool { return &rd.buffers[bits.Len(uint(size))] }

// retryRead is storeClient.retry for a read of an object. If the caller gives up while the store is
// failing, the prober takes over.
func (rd *reader) retryRead(ctx context.Context, object string, f func(context.Context) (final bool, err error)) error {
	var failed error // the last error that was not caused by ctx
	begun := time.Now()
	err := rd.store.retry(ctx, "read from the store", func(ctx context.Context) (bool, error) {
		final, err := f(ctx)
		if ctx.Err() == nil {
			failed = err
		}
		return final, err
	})
	if err == nil || ctx.Err() == nil || failed == nil || isWithheld(failed) || time.Since(begun) <= failingAfter {
		return err
	}
	rd.prober.adopt(object, failed)
	return err
}

// damaged records that an object is damaged, and returns the error for the reader.
func (rd *reader) damaged(o layout.Object, why error) error {
	name := o.String()
	rd.store.noteDamage(name, why)
	rd.forget(o)
	return &DamagedError{name, why}
}

// forget drops the cached data of a damaged object, because an operator may restore the object.
func (rd *reader) forget(o layout.Object) {
	rd.fronts.Remove(o.Name)
	if s, ok := rd.store.backend.(objects.Forgetful); ok {
		s.Forget(o.String())
	}
}
