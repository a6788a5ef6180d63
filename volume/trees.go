package volume

import (
	"context"
	"errors"

	"golang.org/x/sync/errgroup"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/layout"
)

// treeOf returns the checkpoint of a snapshot, whose pages are its map. Its objects are in the newest checkpoint.
func (rd *reader) treeOf(ctx context.Context, s *format.Snapshot) (*format.Checkpoint, error) {
	if t, ok := rd.trees.Get(s.Checkpoint); ok {
		return t, nil
	}
	t, first, err := rd.store.readCheckpointOrCopy(ctx, rd.id, s.Checkpoint, 0)
	if first != nil && err == nil {
		rd.store.logger.Warn("the checkpoint of a snapshot is damaged or missing, and its second copy is used", "snapshot", s.Name, "err", first)
	}
	if damage := (*DamagedError)(nil); errors.As(err, &damage) {
		rd.store.noteDamage(damage.Object, damage.Why)
	}
	if err != nil {
		return nil, err
	}
	if pages := format.PagesOf(s.Size); pages < uint64(len(t.Pages)) { // the disk has grown before the checkpoint was made
		t.Pages = t.Pages[:pages:pages]
	}
	t.Size, t.Objects, t.Authors = s.Size, nil, nil // the newest table has them
	rd.trees.Add(s.Checkpoint, t)
	return t, nil
}

// tree returns the references of a snapshot's map, by its index in the new checkpoint, or those of the new map.
func (m *merger) tree(ctx context.Context, i int) ([]format.Ref, error) {
	if i == len(m.Top.Snapshots) {
		return m.Top.Pages, nil
	}
	ctx, cancel := context.WithTimeout(ctx, 2*giveUp)
	defer cancel()
	t, err := m.reader.treeOf(ctx, &m.Top.Snapshots[i])
	if err != nil {
		return nil, err
	}
	return t.Pages, nil
}

// pages returns a function that reads pages of any map while there is time.
func (m *merger) pages(ctx context.Context) layout.Pages {
	return func(refs []format.Ref) ([]*format.Page, error) {
		if m.gc.yields(m) {
			return nil, errPutOff
		}
		ctx, cancel := context.WithTimeout(ctx, 2*giveUp)
		defer cancel()
		return m.reader.pagesOrLost(m.request(ctx), refs)
	}
}

var errDue = errors.New("the next checkpoint has to be made")

// forgetDeleted takes deleted snapshots out of the checkpoint, so that what only they had is freed. While the store does not answer, it tries again.
// Another checkpoint does what this one has no time for.
func (m *merger) forgetDeleted(ctx context.Context) error {
	read := m.pages(ctx)
	isLate := func() bool { return !m.state.canDelayCheckpoint() } // for the first one: else the table would grow while snapshots come and go
	for ; ; isLate = m.state.checkpointDue {
		i, some := m.Deleted()
		if !some || isLate() || m.gc.yields(m) {
			return nil
		}
		err := m.Forget(i, func(at int) ([]format.Ref, error) {
			tree, err := m.tree(ctx, at)
			if at == i && errors.Is(err, ErrDamaged) {
				return nil, nil
			}
			return tree, err
		}, func(refs []format.Ref) ([]*format.Page, error) {
			if isLate() {
				return nil, errDue
			}
			return read(refs)
		})
		switch {
		case errors.Is(err, ErrDamaged): // the next one's map is lost
			m.Keep(i)
		case err != nil && (ctx.Err() != nil || m.state.checkpointDue()):
			return context.Cause(ctx)
		}
	}
}

// manyPages is pages with several requests at a time.
func (rd *reader) manyPages(r *request, refs []format.Ref) ([]*format.Page, error) {
	out := make([]*format.Page, len(refs))
	var g errgroup.Group
	g.SetLimit(gets)
	for from := 0; from < len(refs); {
		n := format.Run(refs[from:])
		some, to := refs[from:from+n], out[from:]
		g.Go(func() error {
			own := *r // the times of a request are measured by one goroutine
			pages, err := rd.pages(&own, some)
			copy(to, pages)
			return err
		})
		from += n
	}
	return out, g.Wait()
}
