package volume

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/layout"
	"github.com/gravenio/graven/volume/internal/lookup"
	"github.com/gravenio/graven/volume/internal/staging"
	"github.com/gravenio/graven/volume/objects"
)

var errStageLost = errors.New("no copy had their staged write intact when the volume was opened")

// stageRetryTime is how long an open repeats failed reads of stages before it believes the answers.
const stageRetryTime = 3 * time.Second

// load reads the data of the staged writes from an LSN on.
func (st *stages) load(ctx context.Context, o *Options, changes []layout.Change, from uint64) error {
	st.cover(from)
	var left []*stageLoader
	for i := range changes {
		if c := &changes[i]; c.Staged != nil && c.At.LSN >= from {
			left = append(left, st.newLoader(c))
		}
	}

	begun := time.Now()
	err := st.upload.store.retry(ctx, "read from the store", func(ctx context.Context) (bool, error) {
		left = loadStaged(ctx, left)
		switch {
		case len(left) == 0:
			return true, nil
		case ctx.Err() != nil, time.Since(begun) < stageRetryTime:
			return false, left[0].err()
		}
		return judgeStaged(ctx, o, left, time.Since(begun))
	})
	if err != nil {
		return fmt.Errorf("volume: its newest writes can't be read from its store: %w", err)
	}

	for _, l := range left {
		l.store.noteDamage(l.name.String(), l.err())
	}
	return nil
}

// newLoader enters a record of an earlier gateway. Its blocks count as lost until the loader has read them.
func (st *stages) newLoader(c *layout.Change) *stageLoader {
	l := &stageLoader{store: st.upload.store, name: st.nameOf(c.Staged.Stage), crcs: c.Staged.CRCs}
	l.first = int(c.Staged.Block)
	l.bytes, l.lost = make([]byte, c.Blocks*block), slices.Repeat([]bool{true}, int(c.Blocks))

	st.mu.Lock()
	defer st.mu.Unlock()
	s := st.all[l.name]
	if s == nil {
		s = &stage{name: l.name, release: func() {}}
		st.all[l.name] = s
	}
	st.data[c.At.LSN], s.records, s.end = l.stagedData, append(s.records, c.At.LSN), max(s.end, c.End)
	return l
}

// loadStaged asks the copies once for each record, and returns the records that still lack blocks.
func loadStaged(ctx context.Context, all []*stageLoader) []*stageLoader {
	var g errgroup.Group
	g.SetLimit(gets)
	for _, l := range all {
		g.Go(func() error {
			l.askCopies(ctx)
			return nil
		})
	}
	_ = g.Wait() // no function fails
	return slices.DeleteFunc(all, func(l *stageLoader) bool { return l.lostBlocks() == 0 })
}

// judgeStaged returns nil if the open may continue without the blocks that some records lack. That can't be undone:
// their segment stores them as damaged, and their stage is deleted.
func judgeStaged(ctx context.Context, o *Options, left []*stageLoader, waited time.Duration) (final bool, _ error) {
	var damage *DamagedError
	var outage error
	blocks := 0
	for _, l := range left {
		blocks += l.lostBlocks()
		switch {
		case l.withheld == nil && l.silent == nil: // every copy has returned wrong bytes, so waiting gains nothing
		case l.withheld == nil && l.corrupt == nil:
			outage = l.silent
		case damage == nil:
			damage = &DamagedError{l.name.String(), l.err()}
		}
	}
	if damage == nil {
		return false, outage
	}
	if o.MissingWrites == nil {
		return waited > o.AbsentAfter, damage
	}

	giveUp, err := o.MissingWrites(ctx, blocks, damage)
	if giveUp || err != nil {
		return true, err
	}
	return false, damage
}

// stageLoader puts the data of one record together from the copies.
type stageLoader struct {
	stagedData
	store *storeClient
	name  format.Name
	crcs  []uint32

	// These say why the last round has left blocks lost. Each is the error of one copy, or nil.
	corrupt  error // it has returned wrong bytes
	withheld error // its file is missing, short or unreadable, which may pass
	silent   error // it has not answered
}

// askCopies asks each copy once. It waits for no silent copy, because the next copy may have the blocks.
func (l *stageLoader) askCopies(ctx context.Context) {
	all := []objects.Store{l.store.backend}
	if l.store.copies != nil {
		if l.read(ctx, l.store.backend, 0, len(l.lost)) == nil && l.lostBlocks() == 0 {
			return
		}
		all = l.store.copies.Each(l.name.String())
	}

	l.corrupt, l.withheld, l.silent = nil, nil, nil
	for _, one := range all {
		err := l.readFrom(ctx, one)
		switch {
		case l.lostBlocks() == 0:
			return
		case err == nil:
			l.corrupt = fmt.Errorf("%w: block %d", format.ErrCorrupt, l.first+slices.Index(l.lost, true))
		case isMissing(err) && !errors.Is(err, staging.ErrMissing): // the copy is new, lost, or of another part
		case lookup.IsLost(err, lookup.Absent|lookup.Refused):
			l.withheld = err
		default:
			l.silent = err
		}
	}
	if l.err() == nil {
		l.withheld = objects.ErrNotExist
	}
}

// readFrom takes the blocks that are still lost from a copy. It returns nil if the copy has returned bytes for all.
func (l *stageLoader) readFrom(ctx context.Context, from objects.Store) (failed error) {
	err := l.read(ctx, from, 0, len(l.lost))
	if !errors.Is(err, objects.ErrUnreadable) && !errors.Is(err, objects.ErrShort) {
		return err
	}
	for i, lost := range l.lost { // other blocks may be readable
		if !lost {
			continue
		}
		if err := l.read(ctx, from, i, 1); isWithheld(err) {
			failed = err
		} else if err != nil {
			return err
		}
	}
	return failed
}

// read reads some blocks, and keeps those whose checksums match.
func (l *stageLoader) read(ctx context.Context, from objects.Store, first, blocks int) error {
	p := make([]byte, blocks*block)
	if err := from.Get(ctx, l.name.String(), int64(l.first+first)*block, p); err != nil {
		return err
	}
	for i, crc := range format.BlockCRCs(nil, p) {
		if at := first + i; crc == l.crcs[at] {
			copy(l.bytes[at*block:], p[i*block:][:block])
			l.lost[at] = false
		}
	}
	return nil
}

func (l *stageLoader) lostBlocks() (n int) {
	for _, lost := range l.lost {
		if lost {
			n++
		}
	}
	return n
}

// err returns the reasons of the last round in one line.
func (l *stageLoader) err() (all error) {
	for _, err := range []error{l.corrupt, l.withheld, l.silent} {
		if all == nil {
			all = err
		} else if err != nil {
			all = fmt.Errorf("%w; %w", all, err)
		}
	}
	return all
}
