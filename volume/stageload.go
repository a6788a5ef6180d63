package volume

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/lookup"
	"github.com/gravenio/graven/volume/layout"
	"github.com/gravenio/graven/volume/objects"
)

var errStageLost = errors.New("no copy had their staged write intact when the volume was opened")

// load reads the data of the staged writes from an LSN on.
func (st *stages) load(ctx context.Context, changes []layout.Change, from uint64) error {
	st.cover(from)
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(gets)
	giveUp := time.Now().Add(st.absentAfter)
	for i := range changes {
		if c := &changes[i]; c.Staged != nil && c.At.LSN >= from {
			g.Go(func() error { return st.loadOne(ctx, c, giveUp) })
		}
	}
	if err := g.Wait(); err != nil {
		return fmt.Errorf("volume: its newest writes can't be read from its store: %w", err)
	}
	return nil
}

// loadOne reads the data of one record. The blocks that no copy has until giveUp are damaged.
func (st *stages) loadOne(ctx context.Context, c *layout.Change, giveUp time.Time) error {
	l := &stageLoader{store: st.upload.store, name: st.nameOf(c.Staged.Stage), record: c.Staged}
	l.bytes, l.lost = make([]byte, c.Blocks*block), slices.Repeat([]bool{true}, int(c.Blocks))
	err := l.store.retry(ctx, "read from the store", func(ctx context.Context) (bool, error) {
		err := l.readFrom(ctx, l.store.backend)
		if errors.Is(err, format.ErrCorrupt) {
			err = l.store.tryEachCopy(l.name.String(), err, func(one objects.Store) error { return l.readFrom(ctx, one) })
		}
		return !lookup.IsLost(err, beyondRepair) || time.Now().After(giveUp), err
	})
	if lookup.IsLost(err, beyondRepair) && ctx.Err() == nil {
		l.store.noteDamage(l.name.String(), err)
		err = nil
	}
	st.mu.Lock()
	defer st.mu.Unlock()
	s := st.all[l.name]
	if s == nil {
		s = &stage{name: l.name, release: func() {}}
		st.all[l.name] = s
	}
	st.data[c.At.LSN], s.records, s.end = l.stagedData, append(s.records, c.At.LSN), max(s.end, c.End)
	return err
}

// stageLoader puts the data of one record together from the copies.
type stageLoader struct {
	stagedData
	store  *storeClient
	name   format.Name
	record *format.Staged
}

// readFrom takes the blocks that are still lost from a store. It returns nil when none is left.
func (l *stageLoader) readFrom(ctx context.Context, from objects.Store) error {
	err := l.read(ctx, from, 0, len(l.lost))
	if errors.Is(err, objects.ErrUnreadable) || errors.Is(err, objects.ErrShort) { // other blocks may be readable
		for i := range l.lost {
			if err = l.read(ctx, from, i, 1); err != nil && !lookup.IsLost(err, beyondRepair) {
				return err
			}
		}
		err = nil
	}
	if i := slices.Index(l.lost, true); err == nil && i >= 0 {
		return fmt.Errorf("%w: block %d", format.ErrCorrupt, int(l.record.Block)+i)
	}
	return err
}

// read reads some blocks, and keeps those whose checksums match. It waits for a silent store.
func (l *stageLoader) read(ctx context.Context, from objects.Store, first, blocks int) error {
	p := make([]byte, blocks*block)
	err := l.store.retry(ctx, "read from the store", func(ctx context.Context) (bool, error) {
		err := from.Get(ctx, l.name.String(), (int64(l.record.Block)+int64(first))*block, p)
		return isWithheld(err), err
	})
	if err != nil {
		return err
	}
	for i, crc := range format.BlockCRCs(nil, p) {
		if at := first + i; crc == l.record.CRCs[at] {
			copy(l.bytes[at*block:], p[i*block:][:block])
			l.lost[at] = false
		}
	}
	return nil
}
