package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"
	"golang.org/x/time/rate"

	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/reserve"
	"github.com/gravenio/graven/volume/objects"
)

// # A rebuild
//
// A copy must get all objects while the guest adds some, and the collector deletes others. A new copy, a copy that was
// away, and a complete copy that has lost files all take the same steps. doc.go explains the states.
//
//  1. An unconfirmed copy is looked up in the control plane. To create it first would bring back the folder of a
//     volume that has been deleted.
//  2. An incomplete copy is created on its disk, if necessary. A complete copy never is: an empty folder would then
//     vouch for the volume.
//  3. The auditor compares the copy, unless it is compared and not doubted. It clears the doubt before it lists the
//     copy. In the other order, it would erase a doubt that arises during the listing.
//  4. The rebuilder copies what is missing, if the disk has room for all of it. The guest's PUTs go to the copy, too,
//     and each that fails adds to what is missing. So this step repeats until nothing is left.
//  5. The rebuilder asks for a head that names the copy, and wakes the reconciler, which registers the copy as
//     complete. The head comes first, because after a restore of etcd only the heads say which copies are complete.
//
// The rebuilder itself registers and removes nothing. If it stops anywhere, the next one begins again with step 1.

// parallelCopies is how many objects are copied at a time.
const parallelCopies = 4

// rebuilder gives a copy the objects that it lacks.
type rebuilder struct {
	*common
	auditor      *auditor
	heads        *heads
	losses       *losses
	registry     *registry
	requirements *requirements
	salvager     *salvager

	progress progress
}

// rebuild finds out what a copy lacks, and copies that to it.
func (b *rebuilder) rebuild(ctx context.Context, m *member) error {
	if m.unconfirmed.Load() && !m.registered().Complete {
		asking, cancel := context.WithTimeout(ctx, b.opts.requestTimeout)
		defer cancel()
		if err := b.registry.reload(asking); err != nil {
			return err
		}
	}
	if !m.registered().Complete {
		if err := m.create(ctx, b.heads.survivesRestore(m.id)); err != nil {
			if isGone(err) {
				b.registry.reset(m)
			}
			return err
		}
	}
	b.registry.mu.Lock()
	compared := b.registry.set.IsCompared(m.id) && !m.doubted.Load()
	b.registry.mu.Unlock()
	before := m.registered().Complete
	var sizes map[format.Name]int64
	if compared {
		sizes = b.sizes(ctx, m)
	} else {
		var err error
		if sizes, err = b.auditor.compare(ctx, m, !before || m.doubted.Load()); err != nil {
			return err
		}
	}
	limit := rate.NewLimiter(rate.Limit(b.opts.Rate), copies.MaxObject)
	copied, refused := 0, false
	for {
		b.registry.mu.Lock()
		missing := b.registry.set.Missing(m.id)
		b.registry.mu.Unlock()
		copied += len(missing)
		b.progress.begin(m.id, missing, sizes)
		if len(missing) == 0 {
			break
		}
		admitted, err := m.admit(ctx, missing, sizes)
		if err != nil {
			b.progress.end(err)
			return err
		}
		err = b.copyAll(admitted, m, missing, sizes, limit)
		b.progress.end(err)
		switch full := errors.Is(err, objects.ErrFull); {
		case full && !refused && !before: // the disk has filled up since, and admit decides again
			refused = true
		case full: // although the disk reports room
			m.setFull()
			return err
		case err != nil:
			return err
		}
	}
	if copied > 0 {
		b.requirements.repaired()
	}
	b.heads.requestIfOutdated()
	b.wake.Notify()
	if before && copied > 0 { // the other one may have had what was deleted
		b.sweep()
	}
	return nil
}

// sizes returns the sizes of the objects that other copies have, for Progress. Without an answer, they are not known.
func (b *rebuilder) sizes(ctx context.Context, m *member) map[format.Name]int64 {
	for _, o := range b.registry.all() {
		if o == m || !o.registered().Complete {
			continue
		}
		if all, err := o.names(ctx); err == nil {
			return all
		}
	}
	return nil
}

// copyAll copies objects to a copy. One that can't be copied does not keep others waiting.
func (b *rebuilder) copyAll(ctx context.Context, m *member, missing []format.Name, sizes map[format.Name]int64, limit *rate.Limiter) error {
	if b.opts.Part != nil {
		intact := slices.DeleteFunc(b.registry.all(), func(o *member) bool { return o == m || !o.registered().Complete || !o.answers() })
		shared, done, err := b.opts.Part.Fill(ctx, m.disk, len(intact))
		if err != nil {
			return err
		}
		defer done()
		limit = shared
		b.progress.begin(m.id, missing, sizes) // the wait does not count
	}
	ctx, stop := b.govern(ctx, m, len(missing))
	defer stop()
	var g errgroup.Group
	g.SetLimit(parallelCopies)
	var mu sync.Mutex
	var first error
	var full atomic.Bool // the disk has refused an object of an incomplete copy
	for _, n := range missing {
		if ctx.Err() != nil || full.Load() {
			break
		}
		if m.silence() > b.opts.Patience { // other parts wait for the turn
			_ = g.Wait() // no function fails
			return cmp.Or(first, m.failure(errDown))
		}
		g.Go(func() error {
			size, err := b.copyOne(ctx, m, n, limit)
			if errors.Is(err, errDeleted) {
				return nil
			}
			b.registry.mu.Lock()
			defer b.registry.mu.Unlock()
			if err == nil && b.registry.members[m.id] != m {
				err = errors.New("the copy is no longer on its disk")
			}
			if err == nil {
				b.registry.set.Filled(m.id, n)
				b.progress.copied(sizes[n], size)
				return nil
			}
			mu.Lock()
			defer mu.Unlock()
			refused := errors.Is(err, objects.ErrFull)
			if first == nil || refused {
				first = fmt.Errorf("object %v: %w", n, err)
			}
			if refused && !m.registered().Complete {
				full.Store(true)
			}
			return nil
		})
	}
	_ = g.Wait() // no function fails
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return first
}

// copyOne gives a copy an object that it lacks, and returns its size.
func (b *rebuilder) copyOne(ctx context.Context, m *member, n format.Name, limit *rate.Limiter) (int64, error) {
	object, err := b.salvager.obtain(ctx, m, n)
	if err == nil && n.Kind == format.KindStage {
		object, err = b.mendStage(ctx, n, object)
	}
	if err == nil {
		err = b.putTo(ctx, m, n, object, limit)
	}
	if err == nil || errors.Is(err, errDeleted) {
		b.losses.resolved(n)
	}
	return int64(len(object)), err
}

func (b *rebuilder) putTo(ctx context.Context, m *member, n format.Name, object []byte, limit *rate.Limiter) error {
	if err := limit.WaitN(ctx, len(object)); err != nil {
		return err
	}
	if !m.registered().Complete && !reserve.IsBackground(ctx) { // beyond the fill limit, only the gateway keeps the reserve
		if err := m.reserve(reserve.Leaving(ctx, 2), len(object)); err != nil {
			return err
		}
	}
	err := m.do(ctx, func(ctx context.Context, c *copies.Client) error { return c.Fill(ctx, n.String(), object, b.opts.Rate) })
	if f := m.folder.Load(); f != nil { // the file that it has open may be the damaged one
		f.Forget(n.String())
	}
	return err
}

// status implements [Store.Progress].
func (b *rebuilder) status() Progress {
	b.registry.mu.Lock()
	defer b.registry.mu.Unlock()
	id, p := b.progress.now()
	if b.registry.set.Lacks(id) == 0 { // it has everything, or was removed
		return Progress{}
	}
	return p
}
