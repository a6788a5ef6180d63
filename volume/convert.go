package volume

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"

	"github.com/gravenio/graven/volume/internal/compress"
	"github.com/gravenio/graven/volume/internal/layout"
	"github.com/gravenio/graven/volume/internal/reserve"
	"github.com/gravenio/graven/volume/objects"
)

// # Compression
//
// Guests' writes are never compressed: agents build segments from recipes, and data that is soon overwritten is not
// worth the work. A checkpoint converts objects later instead, as a step before its collection.
// internal/layout/convert.go says
// which objects. compressor.go starts these checkpoints, and source.go expands blocks for reads.

const (
	// sampleBlocks is how many blocks of a group are read to find out whether it compresses.
	sampleBlocks = 32
	// minSaving divides a group's size. A group is rewritten only if that saves at least this part.
	minSaving = 8
)

// conversion is that step of a checkpoint.
type conversion struct {
	gc       *collector
	m        *merger
	shrinker compress.Shrinker
	trusted  bool // the last group has compressed well, so the next group needs no sample
}

// convert converts objects if the checkpoint is meant to. It stops as soon as anything waits for the checkpoint.
func (gc *collector) convert(ctx context.Context, m *merger) error {
	limiter := cmp.Or(m.convertPace, gc.convertPace)
	groups := m.ToConvert(m.RestBudget(max(1, int(float64(limiter.Limit())*m.collectTime.Seconds()/block))))
	if len(groups) == 0 || m.IsAwaited() {
		return nil
	}
	defer m.Settle()

	c := &conversion{gc: gc, m: m}
	for goOn := true; goOn && len(groups) > 0; {
		some := m.Open(groups)
		groups = groups[len(some):]
		var err error
		if _, goOn, err = gc.collectSome(ctx, m, some, limiter, c.rewrite); err != nil {
			return err
		}
		clear(some) // their directories are large
	}
	return nil
}

// isDegraded reports whether a conversion would cost redundancy: an unavailable copy has all the old objects, and would
// miss the new objects.
func (gc *collector) isDegraded() bool { return gc.degraded != nil && gc.degraded() }

// rewrite gives a group the wanted form, or records that it is not worth compressing.
func (c *conversion) rewrite(ctx context.Context, m *merger, g *layout.Group) (err error) {
	switch {
	case len(g.Living) == 0:
		m.Replace(g, 0)
	case m.converted > 0 && c.gc.state.checkpointDue(), m.optional && c.gc.compacting.Load() > 0:
		return errDeferred
	case m.unhurried && c.gc.isDegraded():
		return errDeferred
	case m.Compresses():
		err = c.compress(ctx, g)
	default:
		err = c.expand(ctx, g)
	}
	if errors.Is(err, objects.ErrFull) {
		m.refusal = err
		return err
	}
	m.converted++
	if m.onConverted != nil {
		m.onConverted(len(g.Living))
	}
	return err
}

func (c *conversion) compress(ctx context.Context, g *layout.Group) error {
	if !c.trusted && len(g.Living) > 2*sampleBlocks {
		w, err := c.shrink(ctx, g, sampleOf(g.Living))
		w.done()
		if err != nil || !c.trusted {
			return err
		}
	}

	w, err := c.shrink(ctx, g, g.Living)
	defer w.done()
	if err != nil || !c.trusted {
		return err
	}
	return c.replace(ctx, g, w, room{halves: 1}) // like a collection, it frees more than it takes
}

// sampleOf takes one block from each of sampleBlocks equal parts. At fixed distances, it would see the same part of
// each of a database's pages.
func sampleOf(all []layout.Living) []layout.Living {
	random := rand.New(rand.NewPCG(uint64(all[0].Ref), 0)) // simulations must be repeatable
	sample := make([]layout.Living, sampleBlocks)
	for i := range sample {
		part := all[i*len(all)/sampleBlocks : (i+1)*len(all)/sampleBlocks]
		sample[i] = part[random.IntN(len(part))]
	}
	return sample
}

// shrink builds a compressed object of blocks of a group. If that saves too little, it refuses the group.
func (c *conversion) shrink(ctx context.Context, g *layout.Group, blocks []layout.Living) (*rewriter, error) {
	w := c.gc.newRewriter(c.m, len(blocks), true)
	w.shrinker = &c.shrinker
	if err := w.addAll(ctx, g, blocks); err != nil {
		return w, err
	}
	if c.trusted = w.builder.Pages()*block <= w.before-w.before/minSaving; !c.trusted {
		c.m.Refuse(g)
	}
	return w, nil
}

func (c *conversion) expand(ctx context.Context, g *layout.Group) error {
	w := c.gc.newRewriter(c.m, len(g.Living), false)
	defer w.done()
	if err := w.addAll(ctx, g, g.Living); err != nil {
		return err
	}
	return c.replace(ctx, g, w, room{halves: 2, class: reserve.Background}) // it must leave the guests their room
}

func (c *conversion) replace(ctx context.Context, g *layout.Group, w *rewriter, leave room) error {
	pages, err := w.store(ctx, leave)
	if err == nil {
		c.m.Converted(g, w.name.Number.Number, pages)
	}
	return err
}
