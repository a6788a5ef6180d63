package volume

import (
	"context"
	"errors"

	"github.com/gravenio/graven/volume/format"
)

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
