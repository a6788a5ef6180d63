package volume

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/compress"
	"github.com/gravenio/graven/volume/internal/layout"
	"github.com/gravenio/graven/volume/objects"
)

// spanGap is the number of dead blocks that a read may span, to save requests.
const spanGap = 16

// rewriter builds a merged object from live blocks of a group.
type rewriter struct {
	checkpointIO
	m    *merger
	name format.Name

	builder    *format.Builder
	done       func()             // releases the builder's buffer
	compressed bool               // the object has format.CompressedVersion; otherwise all blocks are expanded
	shrinker   *compress.Shrinker // nil unless plain blocks are compressed
	before     int                // bytes that the blocks took in the group's objects
	plain      [block]byte
}

// newRewriter begins an object with at most so many blocks. The caller calls done.
func (gc *collector) newRewriter(m *merger, blocks int, compressed bool) *rewriter {
	w := &rewriter{checkpointIO: gc.checkpointIO, m: m, compressed: compressed}
	w.name = gc.upload.name(format.KindMerged, m.NewObject())
	t := format.Trailer{Name: w.name}
	if compressed {
		t.Version = format.CompressedVersion
	}
	buf, done := gc.upload.buffers.get(blocks)
	w.builder, w.done = format.NewBuilder(t, buf), done
	return w
}

// move copies a group's live blocks, as they are stored, into a new object, which replaces the group.
func (gc *collector) move(ctx context.Context, m *merger, g *layout.Group) error {
	if len(g.Living) == 0 {
		m.Replace(g, 0)
		return nil
	}
	hasCompressed := slices.ContainsFunc(g.Victims, func(v layout.Victim) bool { return v.IsCompressed() })
	w := gc.newRewriter(m, len(g.Living), hasCompressed)
	defer w.done()
	if err := w.addAll(ctx, g, g.Living); err != nil {
		return err
	}
	pages, err := w.store(ctx, room{halves: 1})
	if err == nil {
		m.ReplaceCompressed(g, w.name.Number.Number, pages)
	}
	return err
}

// store finishes the object, and stores it. It returns the pages of a compressed object, or 0.
func (w *rewriter) store(ctx context.Context, leave room) (pages int, err error) {
	if w.compressed {
		pages = w.builder.Pages()
	}
	object, _ := w.builder.Finish()
	err = w.reader.store.retry(ctx, "write to the store", func(ctx context.Context) (bool, error) {
		err := w.upload.tryPut(ctx, w.name, object, leave)
		return errors.Is(err, objects.ErrFull), err // a full store ends the collection
	})
	switch {
	case err == nil:
		w.m.gc.moved.Add(int64(len(object)))
	case !errors.Is(err, objects.ErrFull):
		w.m.Drop(layout.Object{Name: w.name}, int64(len(object))) // the PUT may have succeeded
	}
	return pages, err
}

// addAll adds live blocks of a group, which are in the order of their references.
func (w *rewriter) addAll(ctx context.Context, g *layout.Group, left []layout.Living) error {
	for len(left) > 0 {
		n := 1
		for n < len(left) && left[n].Victim == left[0].Victim {
			n++
		}
		if err := w.addFrom(ctx, g.Victims[left[0].Victim].Object, left[:n]); err != nil {
			return err
		}
		left = left[n:]
	}
	return nil
}

// addFrom adds live blocks of one object.
func (w *rewriter) addFrom(ctx context.Context, from layout.Object, left []layout.Living) (err error) {
	r := inTree(ctx, w.m.Top)
	r.uncached = true // the object is about to go
	var f *front
	if from.HasFront() {
		f, err = w.reader.frontOf(r, from, left[0].Ref)
	}
	for len(left) > 0 && err == nil {
		n := span(left)
		err, left = w.addSpan(r, from, f, left[:n]), left[n:]
	}
	return err
}

// isCollecting reports whether a request is the collector's read of an object, which no cache should keep.
func (r *request) isCollecting(o layout.Object) bool { return r.uncached && o.Kind != format.KindPages }

// span returns how many of the first blocks of an object one request reads.
func span(left []layout.Living) int {
	n := 1
	for n < len(left) && left[n].Index <= left[n-1].Index+spanGap {
		n++
	}
	return n
}

// addSpan reads blocks of one object with one request, verifies them, and adds them. f is nil in version 1.
func (w *rewriter) addSpan(r *request, from layout.Object, f *front, some []layout.Living) error {
	first := int(some[0].Index)
	s, isRead, err := w.reader.readSource(r, from, f, some[0].Ref, first, int(some[len(some)-1].Index)-first+1)
	defer w.reader.release(&s)
	if err != nil {
		return err
	}
	for _, l := range some {
		var stored []byte
		var sum uint32
		if isRead {
			stored, sum = s.verified(int(l.Index)-first, l.Ref)
		}
		if stored == nil {
			if stored, err = w.reread(r, from, l.Ref); err != nil {
				return err
			}
			sum = format.Sum(stored, l.Ref)
		}
		if err := w.add(l, stored, sum); err != nil {
			return w.reader.damaged(from, err)
		}
		w.m.turns.yield()
	}
	return nil
}

// reread returns the content of a block that has failed its check, from another copy of the store.
func (w *rewriter) reread(r *request, from layout.Object, ref format.Ref) ([]byte, error) {
	if w.reader.store.copies == nil {
		return nil, w.reader.damaged(from, fmt.Errorf("%w: block %v", format.ErrCorrupt, ref))
	}
	w.reader.store.copies.Suspect(from.String())
	return w.plain[:], w.reader.readStored(r, w.plain[:], ref)
}

// add adds a verified block, in the form that the new object needs.
func (w *rewriter) add(l layout.Living, stored []byte, sum uint32) error {
	length := len(stored)
	w.before += length
	switch {
	case length < block && !w.compressed:
		if err := compress.Expand(w.plain[:], stored); err != nil {
			return fmt.Errorf("block %v: %w", l.Ref, err)
		}
		stored = w.plain[:]
	case length == block && w.shrinker != nil:
		stored = w.shrinker.Shrink(stored)
	}
	if len(stored) != length {
		sum = format.SumOfStored(stored, l.Ref)
	}
	w.builder.MoveStored(l.Place, l.Ref, stored, sum)
	return nil
}
