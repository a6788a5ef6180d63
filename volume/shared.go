package volume

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/layout"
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
	m := &marker{reader: rd, top: top, needed: map[format.Name]bool{}}
	if err := s.mark(ctx, m); err != nil {
		return nil, err
	}
	return s, s.measure(ctx, m)
}

// mark marks the objects that the maps reference.
func (s *sharing) mark(ctx context.Context, m *marker) error {
	read := func(refs []format.Ref) ([]*format.Page, error) {
		ctx, cancel := context.WithTimeout(ctx, storeTimeout)
		defer cancel()
		pages, err := m.reader.manyPages(inTree(ctx, m.top), refs)
		if errors.Is(err, ErrDamaged) {
			s.partial = true
			return m.reader.pagesOrLost(inTree(ctx, m.top), refs)
		}
		return pages, err
	}
	if err := m.markTree(m.top.Pages, nil, read); err != nil {
		return err
	}
	newer := m.top.Pages
	for i := len(m.top.Snapshots) - 1; i >= 0; i-- {
		one, cancel := context.WithTimeout(ctx, storeTimeout)
		tree, err := m.reader.treeOf(one, &m.top.Snapshots[i])
		cancel()
		if errors.Is(err, ErrDamaged) {
			s.partial = true
			continue
		}
		if err == nil {
			err = m.markTree(tree.Pages, newer, read)
		}
		if err != nil {
			return err
		}
		newer = tree.Pages
	}
	return nil
}

// measure reads the directories of the marked objects of other volumes.
func (s *sharing) measure(ctx context.Context, m *marker) error {
	var mu sync.Mutex
	g, gctx := errgroup.WithContext(ctx)
	g.SetLimit(gets)
	for i := range m.top.Objects {
		o, ok := layout.Find(m.top, m.top.Objects[i].First)
		if !ok || o.Volume == m.reader.id || !m.needed[o.Name] {
			continue
		}
		g.Go(func() error {
			one, cancel := context.WithTimeout(gctx, storeTimeout)
			defer cancel()
			d, err := m.reader.store.directory(one, o)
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

// marker collects the objects that maps reference.
type marker struct {
	reader *reader
	top    *format.Checkpoint
	needed map[format.Name]bool
}

// markTree marks the objects that a map references. It skips the pages that the map shares with
// before, which is marked already.
func (m *marker) markTree(tree, before []format.Ref, read layout.Pages) error {
	var refs []format.Ref
	for at, ref := range tree {
		if ref.Stored() && (at >= len(before) || before[at] != ref) {
			refs = append(refs, ref)
		}
	}
	m.need(refs)
	for some := range slices.Chunk(refs, mergeStep) {
		pages, err := read(some)
		if err != nil {
			return err
		}
		for _, page := range pages {
			m.need(page[:])
		}
	}
	return nil
}

// need marks the objects that have these blocks.
func (m *marker) need(refs []format.Ref) {
	for i := 0; i < len(refs); i += format.Run(refs[i:]) {
		if o, ok := layout.Find(m.top, refs[i]); ok && refs[i].Stored() {
			m.needed[o.Name] = true
		}
	}
}
