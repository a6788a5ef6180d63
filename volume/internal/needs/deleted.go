package needs

import (
	"context"
	"fmt"
	"math"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/layout"
	"github.com/gravenio/graven/volume/internal/lookup"
)

// OfDeleted returns what these clones need of a deleted volume, whose last checkpoint is given.
func OfDeleted(
	ctx context.Context, read Reader, volume format.ID, at format.Number, clones []format.ID,
) (*Found, error) {
	f := newFinder(volume, read)
	top, err := f.checkpoint(ctx, at)
	if top == nil {
		return &f.Found, err
	}
	if top.MapOnly {
		return nil, fmt.Errorf("%w: %v", format.ErrMapOnly, at)
	}
	return HeldFor(volume, at, top, clones).Exactly(ctx, read, 1)
}

// Held is what the last checkpoint of a deleted volume keeps for some clones.
type Held struct {
	Snapshots []format.Snapshot // the oldest first
	Unheld    []format.ID       // the clones for which it keeps none

	volume format.ID
	at     format.Number
	top    *format.Checkpoint
}

// HeldFor returns what the checkpoint top, whose number is at, keeps for these clones.
func HeldFor(volume format.ID, at format.Number, top *format.Checkpoint, clones []format.ID) *Held {
	h := &Held{Unheld: slices.Clone(clones), volume: volume, at: at, top: top}
	for _, s := range top.Snapshots {
		isHolder := func(c format.ID) bool { return slices.Contains(s.Holders, c) }
		if slices.ContainsFunc(clones, isHolder) {
			h.Snapshots = append(h.Snapshots, s)
		}
		h.Unheld = slices.DeleteFunc(h.Unheld, isHolder)
	}
	return h
}

// finder returns a finder that has the checkpoints which the clones need.
func (h *Held) finder(read Reader) *finder {
	f := newFinder(h.volume, read)
	f.Unheld = len(h.Unheld) > 0
	f.Sizes[checkpoint(h.volume, h.at)] = format.TrailerSize
	for i := range h.Snapshots {
		f.Sizes[checkpoint(h.volume, h.Snapshots[i].Checkpoint)] = format.TrailerSize
	}
	return f
}

// AtMost returns all that the clones may need, without reading: the objects that are not newer than
// the newest snapshot. There must be a snapshot.
func (h *Held) AtMost() *Found {
	f, s := h.finder(nil), &h.Snapshots[len(h.Snapshots)-1]
	for i := range h.top.Objects {
		o, last := &h.top.Objects[i], s.LastSegment
		if o.First.Kind() == format.KindPages {
			last = s.LastObject
		}
		if a := h.top.Authors[o.Author]; a.Volume == h.volume && o.First.Number() <= last {
			n := format.Name{Volume: a.Volume, Kind: o.Kind(), Number: format.Number{Number: o.Number, Term: a.Term}}
			f.Sizes[n] = o.LeastSize()
		}
	}
	return &f.Found
}

// Exactly returns what the clones need. It reads the snapshots' maps, which are a 500th of their
// data, with this many requests at a time.
func (h *Held) Exactly(ctx context.Context, read Reader, requests int) (*Found, error) {
	f := h.finder(read)
	pages := map[layout.Object]map[format.Ref]bool{} // of the maps, by the object that has them
	for i := range h.Snapshots {
		s := &h.Snapshots[i]
		tree, err := f.checkpoint(ctx, s.Checkpoint)
		if err != nil {
			return nil, err
		}
		if tree == nil {
			continue
		}
		for _, ref := range tree.Pages[:min(uint64(len(tree.Pages)), format.PagesOf(s.Size))] {
			if o, own := f.need(h.top, ref); own {
				if pages[o] == nil {
					pages[o] = map[format.Ref]bool{}
				}
				pages[o][ref] = true
			}
		}
	}
	g, reading := errgroup.WithContext(ctx)
	g.SetLimit(requests)
	for o, refs := range pages {
		g.Go(func() error { return f.pages(reading, h.top, o, refs) })
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	return &f.Found, nil
}

// need adds the object that has a block, if the object is the volume's own. A page of another volume leads to no object of this one.
func (f *finder) need(top *format.Checkpoint, ref format.Ref) (o layout.Object, own bool) {
	if !ref.Stored() {
		return o, false
	}
	if o, own = layout.Find(top, ref); !own || o.Volume != f.volume {
		return o, false
	}
	f.Sizes[o.Name] = o.LeastSize()
	return o, true
}

// pages adds the objects to which some pages of an object lead.
func (f *finder) pages(ctx context.Context, top *format.Checkpoint, o layout.Object, refs map[format.Ref]bool) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	b, err := f.read(ctx, o.String(), math.MaxInt32)
	if err == nil {
		_, err = format.Verify(b, o.Name)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	var page format.Page
	for ref := range refs {
		at := o.Offset(ref.Block())
		if err == nil && at+format.BlockSize > int64(len(b)) {
			err = format.ErrCorrupt
		}
		if err == nil {
			err = page.Decode(b[at:])
		}
		if err != nil {
			break
		}
		for i := 0; i < len(page); i += format.Run(page[i:]) {
			f.need(top, page[i])
		}
	}
	if lookup.IsLost(err, unusable) {
		f.Unusable = append(f.Unusable, o.Name)
		return nil
	}
	return err
}
