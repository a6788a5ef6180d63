package volume

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/layout"
	"github.com/gravenio/graven/volume/objects"
)

// sharing is the set of other volumes' objects that a clone needs. The clone's table names more
// objects, but the origin may have deleted those that the snapshot does not reference.
type sharing struct {
	sizes   map[format.Name]int64
	damaged map[format.Name]Damage // objects whose directory is unreadable
	partial bool                   // unreadable map pages may reference more objects
}

// findShared finds the shared objects that a checkpoint and its snapshots reference.
func findShared(ctx context.Context, store objects.Store, id format.ID, top *format.Checkpoint) (*sharing, error) {
	s := &sharing{sizes: map[format.Name]int64{}, damaged: map[format.Name]Damage{}}
	if top == nil || !top.Shares {
		return s, nil
	}
	rd, err := newOfflineReader(Options{ID: id, Store: store, AbsentAfter: time.Nanosecond, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		return nil, err
	}
	defer rd.close()
	p := &pruner{reader: rd, top: top, needed: map[format.Name]bool{}}
	if err := s.mark(ctx, p); err != nil {
		return nil, err
	}
	return s, s.measure(ctx, p)
}

// mark marks the objects that the maps reference.
func (s *sharing) mark(ctx context.Context, p *pruner) error {
	read := func(refs []format.Ref) ([]*format.Page, error) {
		ctx, cancel := context.WithTimeout(ctx, storeTimeout)
		defer cancel()
		pages, err := p.reader.manyPages(inTree(ctx, p.top), refs)
		if errors.Is(err, ErrDamaged) {
			s.partial = true
			return p.reader.pagesOrLost(inTree(ctx, p.top), refs)
		}
		return pages, err
	}
	if err := p.markTree(p.top.Pages, nil, read); err != nil {
		return err
	}
	newer := p.top.Pages
	for i := len(p.top.Snapshots) - 1; i >= 0; i-- {
		one, cancel := context.WithTimeout(ctx, storeTimeout)
		tree, err := p.reader.treeOf(one, &p.top.Snapshots[i])
		cancel()
		if errors.Is(err, ErrDamaged) {
			s.partial = true
			continue
		}
		if err == nil {
			err = p.markTree(tree.Pages, newer, read)
		}
		if err != nil {
			return err
		}
		newer = tree.Pages
	}
	return nil
}

// measure reads the directories of the marked objects of other volumes.
func (s *sharing) measure(ctx context.Context, p *pruner) error {
	var mu sync.Mutex
	g, gctx := errgroup.WithContext(ctx)
	g.SetLimit(gets)
	for i := range p.top.Objects {
		o, ok := layout.Find(p.top, p.top.Objects[i].First)
		if !ok || o.Volume == p.reader.id || !p.needed[o.Name] {
			continue
		}
		g.Go(func() error {
			one, cancel := context.WithTimeout(gctx, storeTimeout)
			defer cancel()
			d, err := p.reader.store.directory(one, o)
			mu.Lock()
			defer mu.Unlock()
			if damage, ok := errors.AsType[*DamagedError](err); ok {
				s.damaged[o.Name] = Damage{o.String(), o.Blocks, damage.Why}
				return nil
			}
			s.sizes[o.Name] = d.Size()
			return err
		})
	}
	return g.Wait()
}
