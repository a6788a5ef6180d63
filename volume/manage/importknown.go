package manage

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/imported"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/gateway"
	"github.com/gravenio/graven/volume/internal/feedback"
	"github.com/gravenio/graven/volume/manage/internal/image"
)

// restore imports an export whose snapshot the volume has, by a rollback to that snapshot.
func (i *importer) restore(ctx context.Context, g *gateway.Gateway, left *imported.Unfinished) error {
	v, to := g.Volume, gateway.SnapshotNamed(g.Volume, i.image.Header().To)
	if err := i.compare(ctx, v); err != nil {
		return err
	}
	if current, err := isCurrent(ctx, v, to.Name); err != nil || current && left == nil {
		i.unchanged = true
		return err
	}
	switch allowed, err := i.mayRestore(ctx, v, to.Size); {
	case err != nil:
		return err
	case !allowed:
		return fault.WithHint(losesDataf("nothing was imported: volume %s has snapshot %s already, "+
			"and its disk has changed since", i.volume.Name, to.Name), "to lose what was written since, add --rollback")
	}
	i.next = func(ctx context.Context, g *gateway.Gateway) error { return g.Unmark(ctx, nil) }
	return i.rollBackHere(ctx, g, to)
}

// mayRestore reports whether the user gives up the disk's data, or the import loses nothing.
func (i *importer) mayRestore(ctx context.Context, v *volume.Volume, size uint64) (bool, error) {
	switch used := v.Stats().Used; {
	case i.o.Replace || i.o.Rollback:
		return true, nil
	case i.base.Name != "":
		return isCurrent(ctx, v, i.base.Name)
	case used > 0 && i.o.Confirm != nil:
		return true, i.o.Confirm(ctx, i.volume.Name, int64(used))
	default:
		return used == 0 && size >= v.Size(), nil
	}
}

// isCurrent reports whether the disk equals a snapshot.
func isCurrent(ctx context.Context, v *volume.Volume, snapshot string) (bool, error) {
	s, err := v.OpenSnapshot(ctx, snapshot)
	if err != nil {
		return false, err
	}
	defer s.Close()
	return s.IsCurrent(ctx)
}

// compare returns nil if the volume's snapshot equals the file.
func (i *importer) compare(ctx context.Context, v *volume.Volume) error {
	defer i.Feedback.Track(feedback.Compare, func() feedback.Progress {
		done := i.copied.Load()
		return feedback.Progress{Text: words.Size(done) + " compared", Done: int64(done)}
	})()
	h := i.image.Header()
	switch err := i.compareData(ctx, v); {
	case errors.Is(err, image.ErrDiffers), errors.Is(err, volume.ErrNoSnapshot):
		return fault.WithHint(fault.Mark(fmt.Errorf("volume %s has another snapshot %s already", i.volume.Name, h.To), ErrExists),
			"delete it with `graven volume snapshot rm %s@%s`, or give snapshots unique names, such as dates", i.volume.Name, h.To)
	case err != nil:
		return err
	}
	i.base, i.image.Check, i.image.BlockSize = gateway.SnapshotNamed(v, h.From), i.image.Diff.Check(), i.image.Diff.BlockSize()
	return i.wantSameBase() // two volumes can have the same changes, such as none
}

func (i *importer) compareData(ctx context.Context, v *volume.Volume) error {
	h := i.image.Header()
	s, err := v.OpenSnapshot(ctx, h.To)
	if err != nil {
		return err
	}
	defer s.Close()
	if h.From == "" || slices.Contains(s.Older(), h.From) {
		return image.CompareDiff(ctx, s, nil, i.image.Diff, &i.copied)
	}
	base, err := v.OpenSnapshot(ctx, h.From)
	if err != nil {
		return err
	}
	defer base.Close()
	return image.CompareDiff(ctx, s, base, i.image.Diff, &i.copied)
}
