package volume

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/gravenio/graven/volume/format"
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

// loadOne reads the data of one record. If no copy has them until giveUp, their blocks are damaged.
func (st *stages) loadOne(ctx context.Context, c *layout.Change, giveUp time.Time) error {
	name, data, store := st.nameOf(c.Staged.Stage), make([]byte, c.Blocks*block), st.upload.store
	read := func(from objects.Store) error {
		err := store.retry(ctx, "read from the store", func(ctx context.Context) (bool, error) {
			err := from.Get(ctx, name.String(), int64(c.Staged.Block)*block, data)
			return isLost(err), err
		})
		if err == nil && format.SumOfBlocks(format.BlockCRCs(nil, data)) != c.Staged.Sum {
			return fmt.Errorf("%w: %d blocks from block %d on", format.ErrCorrupt, c.Blocks, c.Staged.Block)
		}
		return err
	}
	isBad := func(err error) bool {
		return isLost(err) && !errors.Is(err, objects.ErrRefused) || errors.Is(err, format.ErrCorrupt)
	}
	err := store.retry(ctx, "read from the store", func(context.Context) (bool, error) {
		err := read(store.backend)
		if errors.Is(err, format.ErrCorrupt) {
			err = store.tryEachCopy(name.String(), err, read)
		}
		return !isBad(err) || time.Now().After(giveUp), err
	})
	if isBad(err) && ctx.Err() == nil {
		store.noteDamage(name.String(), err)
		data, err = nil, nil
	}
	st.mu.Lock()
	defer st.mu.Unlock()
	s := st.all[name]
	if s == nil {
		s = &stage{name: name, release: func() {}}
		st.all[name] = s
	}
	st.data[c.At.LSN], s.records, s.end = data, append(s.records, c.At.LSN), max(s.end, c.End)
	return err
}
