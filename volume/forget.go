package volume

import (
	"context"
	"errors"

	"github.com/gravenio/graven/volume/format"
)

var errDue = errors.New("the next checkpoint has to be made")

// forgetDeleted removes deleted snapshots from the checkpoint, which frees the blocks that only
// they referenced. It retries while the store is unavailable. When the next checkpoint is due, it
// leaves the remaining snapshots to that checkpoint.
func (m *merger) forgetDeleted(ctx context.Context) error {
	read := m.pages(ctx)
	// The first snapshot gets more time. Otherwise the table would grow while snapshots come and
	// go.
	isLate := func() bool { return !m.state.canDelayCheckpoint() }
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
		case errors.Is(err, ErrDamaged): // the next snapshot's map is lost
			m.Keep(i)
		case err != nil && (ctx.Err() != nil || m.state.checkpointDue()):
			return context.Cause(ctx)
		}
	}
}
