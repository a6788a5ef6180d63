package volume

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/layout"
	"github.com/gravenio/graven/volume/objects"
)

// pruneTime limits the search of snapshots' maps for objects that clones need. After a timeout, all
// objects up to the newest held snapshot count as needed.
const pruneTime = time.Minute

// Retired is a volume that was deleted before its clones. No gateway can open it any more.
type Retired struct {
	Volume     format.ID
	Checkpoint string      // names the last registered checkpoint
	Clones     []format.ID // the remaining clones
	Gone       format.ID   // the clone that is being deleted; zero if it is the volume itself
}

// Prune removes the objects that none of the clones needs. removed is called after each removal,
// from any goroutine.
func (r *Retired) Prune(ctx context.Context, store objects.Store, removed func()) error {
	at, ok := format.ParseNumber(r.Checkpoint)
	if !ok {
		return fmt.Errorf("volume: the checkpoint %.100q has no name", r.Checkpoint)
	}
	rd, err := newOfflineReader(Options{ID: r.Volume, Store: store})
	if err != nil {
		return err
	}
	defer rd.close()
	top, _, err := rd.store.readCheckpointOrCopy(ctx, r.Volume, at, 0)
	if err != nil {
		return err
	}
	held, err := heldFor(top, r.Clones)
	if err != nil {
		return err
	}
	if r.Gone != (format.ID{}) {
		if before, err := heldFor(top, append([]format.ID{r.Gone}, r.Clones...)); err == nil && len(before) == len(held) {
			return nil // other clones hold the same snapshot
		}
	}
	p := &pruner{reader: rd, top: top, needed: map[format.Name]bool{}}
	p.keep(at)
	look, cancel := context.WithTimeout(ctx, pruneTime)
	err = p.mark(look, held)
	cancel()
	if err != nil && ctx.Err() == nil {
		p.markAll(&held[len(held)-1])
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return p.remove(ctx, removed)
}

// heldFor returns the snapshots that the clones hold, the oldest first.
func heldFor(top *format.Checkpoint, clones []format.ID) (held []format.Snapshot, err error) {
	left := slices.Clone(clones)
	for _, s := range top.Snapshots {
		isHolder := func(c format.ID) bool { return slices.Contains(s.Holders, c) }
		if slices.ContainsFunc(clones, isHolder) {
			held = append(held, s)
		}
		left = slices.DeleteFunc(left, isHolder)
	}
	if len(left) > 0 || len(held) == 0 {
		return nil, fmt.Errorf("%w: %v", ErrNotHeld, left)
	}
	return held, nil
}

type pruner struct {
	reader *reader
	top    *format.Checkpoint
	needed map[format.Name]bool
}

func (p *pruner) keep(checkpoint format.Number) {
	for _, kind := range checkpointKinds {
		p.needed[format.Name{Volume: p.reader.id, Kind: kind, Number: checkpoint}] = true
	}
}

// mark marks the objects that the snapshots' maps reference.
func (p *pruner) mark(ctx context.Context, held []format.Snapshot) error {
	var before []format.Ref
	for i := range held {
		p.keep(held[i].Checkpoint)
	}
	for i := range held {
		tree, err := p.reader.treeOf(ctx, &held[i])
		if err != nil {
			return err
		}
		err = p.markTree(tree.Pages, before, func(refs []format.Ref) ([]*format.Page, error) { return p.reader.manyPages(inTree(ctx, p.top), refs) })
		if err != nil {
			return err
		}
		before = tree.Pages
	}
	return nil
}

// markTree marks the objects that a map references. It skips the pages that the map shares with
// before, which is marked already.
func (p *pruner) markTree(tree, before []format.Ref, read layout.Pages) error {
	var refs []format.Ref
	for at, ref := range tree {
		if ref.Stored() && (at >= len(before) || before[at] != ref) {
			refs = append(refs, ref)
		}
	}
	p.need(refs)
	for some := range slices.Chunk(refs, mergeStep) {
		pages, err := read(some)
		if err != nil {
			return err
		}
		for _, page := range pages {
			p.need(page[:])
		}
	}
	return nil
}

// need marks the objects that have these blocks.
func (p *pruner) need(refs []format.Ref) {
	for i := 0; i < len(refs); i += format.Run(refs[i:]) {
		if o, ok := layout.Find(p.top, refs[i]); ok && refs[i].Stored() {
			p.needed[o.Name] = true
		}
	}
}

// markAll marks all objects that are not newer than a snapshot.
func (p *pruner) markAll(s *format.Snapshot) {
	for i := range p.top.Objects {
		o, last := &p.top.Objects[i], s.LastSegment
		if o.First.Kind() == format.KindPages {
			last = s.LastObject
		}
		if o.First.Number() <= last {
			author := p.top.Authors[o.Author]
			p.needed[format.Name{Volume: author.Volume, Kind: o.Kind(), Number: format.Number{Number: o.Number, Term: author.Term}}] = true
		}
	}
}

// remove removes the volume's unmarked objects.
func (p *pruner) remove(ctx context.Context, removed func()) error {
	g, gctx := errgroup.WithContext(ctx)
	g.SetLimit(deletes)
	err := p.reader.store.backend.List(ctx, p.reader.id.String()+"/", func(name string, _ int64) error {
		if n, ok := format.ParseName(name); !ok || p.needed[n] {
			return nil
		}
		g.Go(func() error {
			err := objects.Remove(gctx, p.reader.store.backend, name)
			if err == nil || errors.As(err, new(*objects.KeptError)) {
				removed()
				return nil
			}
			return err
		})
		return gctx.Err()
	})
	if failed := g.Wait(); failed != nil {
		return failed
	}
	return err
}
