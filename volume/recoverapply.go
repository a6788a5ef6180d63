package volume

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"golang.org/x/sync/errgroup"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/layout"
	"github.com/gravenio/graven/volume/internal/reserve"
	"github.com/gravenio/graven/volume/objects"
)

// Apply carries out the recovery atomically. Afterwards the disk can be opened. The error is
// ErrFull if the store has no room for a checkpoint.
//
// An earlier gateway may have taken the newest segments for orphans, and its request to delete them
// may still be in flight. So Apply stores segments under new names, as many of the newest as the
// store has room for. Their damaged blocks stay damaged.
func (r *Recovery) Apply(ctx context.Context) error {
	v := r.v
	defer v.life.cancel()
	kept := min(r.firstThatFits(), r.mostKept())
	err := r.copySegments(ctx, kept)
	if errors.Is(err, ErrFull) { // a bucket does not tell its free space
		if err = r.removeCopies(ctx, kept); err == nil {
			kept = r.mostKept()
			err = r.copySegments(ctx, kept)
		}
	}
	if err != nil {
		return err
	}
	top, name := *r.top, v.upload.name(format.KindCheckpoint, r.highest+1)
	top.Upto = r.upto
	if err := r.put(ctx, name, top.Encode(format.Trailer{Name: name, Before: r.number, End: r.upto})); err != nil {
		return err
	}
	h := &format.Head{
		Size: top.Size, Upto: r.upto, Checkpoint: name.Number, Stores: []format.ID{v.opts.StoreID},
		LastSegment: top.LastSegment + uint64(len(r.segments)), LastTerm: top.LastTerm, Writers: r.writers(kept),
	}
	if n := len(h.Writers); n > 0 {
		h.LastTerm = h.Writers[n-1].Term
	}
	return v.heads.append(ctx, h)
}

// writers returns the writers of the segments, if that many keep their names.
func (r *Recovery) writers(kept int) (all []format.Writer) {
	for i := range r.segments {
		w := format.Writer{First: r.segments[i].Number.Number, Term: r.segments[i].Term}
		if i >= kept {
			w.Term = r.v.opts.Term
		}
		if len(all) == 0 || all[len(all)-1].Term != w.Term {
			all = append(all, w)
		}
	}
	return all
}

// mostKept returns how many segments can keep their names: a head has room for few writers.
func (r *Recovery) mostKept() int {
	if all := r.writers(len(r.segments)); len(all) >= format.MaxWriters {
		return int(all[format.MaxWriters-1].First - all[0].First)
	}
	return len(r.segments)
}

// firstThatFits returns the index from which the segments fit into half of the store's free space.
// Other volumes need room, too.
func (r *Recovery) firstThatFits() int {
	store, ok := r.v.store.backend.(objects.Roomy)
	if !ok {
		return 0
	}
	left, size, err := store.Room()
	if err != nil || size == 0 {
		return 0
	}
	spare := (int64(left) - int64(reserve.Bytes(size, 2))) / 2
	for i := len(r.segments); i > 0; i-- {
		if spare -= (int64(r.segments[i-1].Blocks) + 1) * block; spare < 0 {
			return i
		}
	}
	return 0
}

// put stores an object. It does not wait in a full store, because no gateway frees space.
func (r *Recovery) put(ctx context.Context, name format.Name, b []byte) error {
	err := r.v.store.retry(ctx, "write to the store", func(ctx context.Context) (bool, error) {
		err := r.v.store.backend.Put(ctx, name.String(), b)
		return errors.Is(err, objects.ErrFull) && !errors.Is(err, reserve.ErrMoving), err
	})
	if errors.Is(err, objects.ErrFull) {
		return fmt.Errorf("%w: the recovery has no room for an object of %d bytes: %w", ErrFull, len(b), err)
	}
	return err
}

// copySegments stores the segments from an index on under this writer's names. It stores the first
// segment last, because only that segment leads to the others: after an interruption, the next
// recovery follows the old chain to its end.
func (r *Recovery) copySegments(ctx context.Context, from int) error {
	g, running := errgroup.WithContext(ctx)
	g.SetLimit(puts)
	for i := from + 1; i < len(r.segments) && running.Err() == nil; i++ {
		g.Go(func() error { return r.copySegment(ctx, i, false) }) // a canceled PUT could arrive after removeCopies
	}
	if err := cmp.Or(g.Wait(), context.Cause(ctx)); err != nil || from == len(r.segments) {
		return err
	}
	return r.copySegment(ctx, from, true)
}

// removeCopies undoes copySegments. It begins with the segment that leads to the others.
func (r *Recovery) removeCopies(ctx context.Context, from int) error {
	for i := from; i < len(r.segments); i++ {
		name := r.v.upload.name(format.KindSegment, r.segments[i].Number.Number)
		if name == r.segments[i].Name { // an earlier recovery in this term has made it the original
			continue
		}
		if err := objects.Remove(ctx, r.v.store.backend, name.String()); err != nil && !errors.As(err, new(*objects.KeptError)) {
			return err
		}
	}
	return nil
}

func (r *Recovery) copySegment(ctx context.Context, i int, isFirst bool) error {
	d, v := &r.segments[i], r.v
	before := d.Before
	if !isFirst {
		before.Term = v.opts.Term
	}
	b := format.NewBuilder(format.Trailer{
		Name: v.upload.name(format.KindSegment, d.Number.Number), Before: before,
		First: d.First, End: d.End, Unordered: d.Unordered, Encrypted: d.Encrypted,
	}, nil)
	from := layout.Object{Name: d.Name, Version: d.Version, Blocks: int(d.Blocks)}
	tree := &format.Checkpoint{Objects: []format.Object{{
		First: format.SegmentRef(d.Number.Number, 0), Number: d.Number.Number, Blocks: uint16(d.Blocks), Version: uint8(d.Version),
	}}, Authors: []format.Author{{Volume: d.Volume, Term: d.Term}}}
	for _, e := range d.Extents {
		if e.Ref == format.Hole {
			b.AddZeroes(e.Place, e.Blocks)
			continue
		}
		p := make([]byte, int(e.Blocks)*block)
		whole := v.reader.readStored(inTree(ctx, tree), p, e.Ref)
		if whole != nil && !isGone(whole) {
			return whole
		}
		for at := range uint64(e.Blocks) {
			one, err := p[at*block:][:block], whole
			if whole != nil {
				err = v.reader.readStored(inTree(ctx, tree), one, e.Ref.Plus(at))
			}
			ref := format.Hole
			switch {
			case err == nil:
				ref, err = b.Add(e.Place+at, func(to []byte) error { copy(to, one); return nil })
			case isGone(err):
				ref, err = b.AddDamaged(e.Place + at)
			}
			if err == nil && ref != e.Ref.Plus(at) {
				err = v.reader.damaged(from, fmt.Errorf("%w: block %v is where %v should be", format.ErrCorrupt, e.Ref.Plus(at), ref))
			}
			if err != nil {
				return err
			}
		}
	}
	object, _ := b.Finish()
	return r.put(ctx, v.upload.name(format.KindSegment, d.Number.Number), object)
}
