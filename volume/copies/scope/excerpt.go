package scope

import (
	"context"
	"errors"
	"fmt"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/layout"
	"github.com/gravenio/graven/volume/objects"
)

// Excerpt returns an object that stands for a checkpoint other than the snapshot's own. [layout.Clone] makes the same disk of both: the excerpt has the
// snapshot with its clones, the part of the table that is not newer, and the numbers from which a clone counts on.
func (g *Guard) Excerpt(ctx context.Context, store Objects, s Snapshot, name format.Name) ([]byte, error) {
	if err := g.takeTurn(ctx); err != nil {
		return nil, err
	}
	defer g.endTurn()
	top, err := read(ctx, store, name)
	if errors.Is(err, format.ErrCorrupt) {
		err = fmt.Errorf("%w: %w", objects.ErrUnreadable, err)
	}
	if err != nil {
		return nil, err
	}
	var only []format.Snapshot
	empty := format.Snapshot{Size: format.BlockSize}
	if entry := find(top, s.ID); entry != nil {
		entry.Alone, entry.RolledBack = 0, 0 // they tell of what happened later
		only, empty.LastSegment, empty.LastObject = []format.Snapshot{*entry}, entry.LastSegment, entry.LastObject
	}
	out := layout.Clone(top, &empty, layout.EmptyTop(empty.Size))
	out.Snapshots = only
	if top.Keys != nil { // the clone gets the keys themselves from the API
		out.Keys = &format.Keys{Firsts: top.Keys.Firsts}
	}
	name.Kind = format.KindCheckpoint
	return out.Encode(format.Trailer{Name: name}), nil
}
