package volume

import (
	"context"
	"errors"
	"slices"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/layout"
	"github.com/gravenio/graven/volume/internal/lookup"
	"github.com/gravenio/graven/volume/objects"
)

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

// start runs the first sweep in the background, and afterwards the requested sweeps. It must be
// called before the first upload.
func (sw *sweeper) start() {
	sw.state.mu.Lock()
	recovered := sw.state.layout.Named() // a recovery has stored objects in this term
	sw.state.mu.Unlock()
	sw.deleter.produce(func() {
		sw.sweep(false, func(n format.Name) bool { return n.Term != sw.term || recovered(n) })
		sw.life.running.Go(sw.run)
	})
}

// request schedules another sweep. It never blocks.
func (sw *sweeper) request() {
	sw.deleter.addProducers(1)
	select {
	case sw.requested <- struct{}{}:
	default:
		sw.deleter.addProducers(-1)
	}
}

// run sweeps on request: a copy of the store that was unavailable may have missed deletions or a sweep, or
// have got deleted objects back in a power cut.
func (sw *sweeper) run() {
	for {
		select {
		case <-sw.requested:
			sw.sweep(true, func(format.Name) bool { return false })
			sw.deleter.addProducers(-1)
		case <-sw.life.ctx.Done():
			return
		}
	}
}

// sweep enqueues the unreferenced objects of earlier epochs for deletion. Late requests of fenced
// gateways may store more, which the next gateway finds. With again, sweep includes this gateway's
// own objects, for a copy that has missed deletions. It adds the objects that the uploader
// does not count, for which isUncounted is true, to the stored bytes.
func (sw *sweeper) sweep(again bool, isUncounted func(format.Name) bool) {
	isOld := func(n format.Name, ok bool) bool {
		return ok && n.Volume == sw.id && n.Epoch < sw.term.Epoch
	}
	needed, head, top := sw.state.needed()
	keeps, checkpoint := needed.Keeps, head.Checkpoint
	known := sw.deleter.pendingNames()
	listed := map[format.Name]bool{}  // the copies of checkpoints
	copies := map[format.Number]int{} // how many of them seem whole
	var left []layout.Dropped
	var sum int64
	err := sw.store.retry(sw.life.ctx, "list the store", func(ctx context.Context) (bool, error) {
		sum, left = 0, nil
		clear(listed)
		clear(copies)
		return false, sw.store.backend.List(ctx, sw.id.String()+"/", func(name string, size int64) error {
			n, ok := format.ParseName(name)
			if n.Kind == format.KindStage { // it takes the space of its segment
				size = 0
			}
			if ok && isUncounted(n) {
				sum += size
			}
			if isOwn := again && ok && n.Volume == sw.id && n.Term == sw.term; (isOld(n, ok) || isOwn) && !keeps(n) && !known[n] {
				left = append(left, layout.Dropped{Name: n, Size: size})
			}
			if ok && slices.Contains(lookup.Kinds, n.Kind) {
				if listed[n] = true; n.Number != checkpoint || size == top.Bytes() {
					copies[n.Number]++
				}
			}
			return nil
		})
	})
	if err == nil {
		sw.upload.storedBytes.Add(sum)
		if sw.checkpointDamaged || copies[checkpoint] < len(lookup.Kinds) {
			sw.repairCheckpoint(checkpoint, listed)
		}
		for _, s := range top.Snapshots {
			for _, n := range s.Checkpoints() {
				if copies[n] < len(lookup.Kinds) {
					sw.repairCheckpoint(n, listed)
				}
			}
		}
		for _, o := range left {
			if again { // the deleter subtracts what storedBytes did not include
				sw.upload.storedBytes.Add(o.Size)
			}
		}
		sw.deleter.enqueue(checkpoint, left)
		err = objects.RemoveUnfinished(sw.life.ctx, sw.store.backend, sw.id.String()+"/", func(name string) bool { return isOld(format.ParseName(name)) })
	}
	if err != nil && sw.life.ctx.Err() == nil {
		sw.store.logger.Warn("what crashes have left in the store is not all removed; the next gateway tries again", "err", err)
	}
}

// repairCheckpoint restores a damaged or missing copy of a checkpoint from the other copy.
//
// It does not read a copy that was not listed. Only all hosts together can say that an object is absent, so that read
// would wait for a host that is down. To store the same bytes again does no harm.
func (sw *sweeper) repairCheckpoint(checkpoint format.Number, listed map[format.Name]bool) {
	if checkpoint.Number == 0 {
		return
	}
	var whole []byte
	var lost []format.Kind
	for _, kind := range lookup.Kinds {
		name := format.Name{Volume: sw.id, Kind: kind, Number: checkpoint}
		if !listed[name] {
			lost = append(lost, kind)
			continue
		}
		_, object, err := sw.store.readCheckpoint(sw.life.ctx, name, 0)
		switch {
		case err == nil:
			whole = object
		case errors.Is(err, ErrDamaged) && !errors.Is(err, objects.ErrRefused):
			lost = append(lost, kind)
		}
	}
	for _, kind := range lost {
		sw.state.mu.Lock()
		needs := sw.state.layout.Named()
		sw.state.mu.Unlock()
		if whole != nil && needs(format.Name{Volume: sw.id, Kind: kind, Number: checkpoint}) {
			sw.upload.putCopy(kind, checkpoint, whole)
		}
	}
}
