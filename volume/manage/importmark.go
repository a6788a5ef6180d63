package manage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/imported"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/gateway"
	"github.com/gravenio/graven/volume/manage/internal/image"
)

func canMark(v *volume.Volume) bool { return len(v.Snapshots()) < volume.MaxSnapshots }

// setMark marks the volume before its disk is changed, unless an earlier import has left a mark. isAtBase says that
// the disk equals the increment's base. Only then does a rollback to the base undo the import.
func (i *importer) setMark(ctx context.Context, g *gateway.Gateway, left *imported.Unfinished, isAtBase bool) error {
	if left == nil && !canMark(g.Volume) {
		err := fmt.Errorf("volume %s can't have the snapshot that marks its disk during an import", i.volume.Name)
		return fault.WithHint(fault.Mark(err, ErrInvalid), "delete one of its %d snapshots", volume.MaxSnapshots)
	}
	var err error
	switch {
	case left != nil && i.from == 0 && left.HasPosition(): // the disk is about to lose what the mark vouches for
		if err = gateway.TakeMark(ctx, g.Volume, imported.Mark(imported.Creates)); err == nil {
			err = g.Unmark(ctx, gateway.UnfinishedImport(g.Volume))
		}
	case left != nil:
	case i.created:
		err = gateway.TakeMark(ctx, g.Volume, imported.Mark(imported.Creates))
	case i.base.Name != "" && isAtBase:
		err = gateway.TakeMark(ctx, g.Volume, imported.MarkChanges(i.base.ID))
	default:
		err = gateway.TakeMark(ctx, g.Volume, imported.Mark(imported.Replaces))
	}
	if i.mark = gateway.UnfinishedImport(g.Volume); err != nil {
		return err
	}
	return g.Snapshots.Report(ctx, "")
}

// markPosition replaces the mark. A snapshot follows all earlier writes in the log, so its position is never ahead
// of the disk.
func (i *importer) markPosition(ctx context.Context, g *gateway.Gateway) error {
	if err := gateway.TakeMark(ctx, g.Volume, imported.MarkPosition(uint64(i.to))); err != nil {
		return err
	}
	i.mark = gateway.UnfinishedImport(g.Volume)
	return g.Unmark(ctx, i.mark)
}

// giveUpFormer replaces the mark by a mark that does not keep the former disk, which has been emptied.
func (i *importer) giveUpFormer(ctx context.Context, g *gateway.Gateway) error {
	if i.mark == nil || i.mark.RollbackTo == "" || len(g.Volume.Snapshots()) >= volume.MaxSnapshots {
		return nil
	}
	i.Feedback.Notef("the store has little room for both the old and the new data: from here on, the import can't be undone")
	err := gateway.TakeMark(ctx, g.Volume, imported.MarkOverwrites(i.mark.Size))
	if i.mark = gateway.UnfinishedImport(g.Volume); err != nil {
		return err
	}
	return g.Unmark(ctx, i.mark)
}

// rollBackHere rolls the open volume back. It takes no writes afterwards.
func (*importer) rollBackHere(ctx context.Context, g *gateway.Gateway, to volume.SnapshotInfo) error {
	if err := g.Volume.Rollback(ctx, to.ID); err != nil {
		return err
	}
	if err := g.Snapshots.Report(ctx, to.Name); err != nil {
		g.Logger.Warn("the journal does not have the rollback", "err", err)
	}
	return nil
}

// withinRoom returns an error if the image is known not to fit. Otherwise it returns the disk, which takes no more than fits.
func (i *importer) withinRoom(ctx context.Context, g *gateway.Gateway) (*image.BoundedDisk, error) {
	disk := quotaDisk{g.Volume, i.API, i.volume.VolumeID}
	if err := disk.reserve(ctx, i.image.DiskSize()); err != nil { // before the import changes the disk
		return nil, err
	}
	to := &image.BoundedDisk{Disk: disk, Most: math.MaxUint64}
	if i.isOfBackup() {
		to.Hint = "free space there, or add disks"
	}
	stats, replaces := g.Volume.Stats(), i.image.Header().From == "" && i.from == 0
	kept := uint64(0)
	if !replaces {
		kept = stats.Used
	}
	for _, s := range g.Volume.Snapshots() {
		if !imported.IsMark(s.ID) {
			kept += s.Alone
		}
	}
	stored := stats.Stored
	if g.Record.ClonedFrom == nil { // a clone's data may be in its origin's objects
		stored = max(stored, leastRoomOf(&stats))
	}
	if r := g.Record.Report; r != nil && stats.Stored == 0 { // it is being counted
		stored = max(stored, uint64(r.StoredBytes))
	}
	room, known := roomForJob(ctx, i.Cluster, &g.Record, max(stats.Freeing, stored-min(stored, kept)))
	if !known {
		return to, nil
	}
	if stats.Compression.On {
		to.Step, to.Compress = room.free/compressSteps, i.compressing(g, room.free/compressSteps)
	}
	if replaces && stats.Used > room.free/64 { // fewer data are within the margin
		to.Crowded, to.MakeRoom = room.free/2, func(ctx context.Context) error { return i.giveUpFormer(ctx, g) }
	}
	if i.noRoomCheck {
		return to, nil
	}
	var err error
	if to.Most, to.Place = room.most, room.place; i.image.Data > room.most {
		err = i.image.WantFit(ctx, room.most, room.place)
	}
	i.mayNotFit = stats.Compression.On && errors.Is(err, image.ErrNoRoom) // only the copy tells
	if replaces && (i.image.IsStream() || i.mayNotFit) {
		i.keepFormer(g, to, room)
	}
	if i.mayNotFit {
		return to, nil
	}
	return to, err
}

// leastRoomOf returns the least that a disk's data takes in the store.
func leastRoomOf(s *volume.Stats) uint64 { return s.Used - min(s.Used, s.Compression.Saved) }

// keepFormer protects the disk's former data from an image that may be refused only at its end.
// They are given up only if the image needs their room, and is certain to fit then.
func (i *importer) keepFormer(g *gateway.Gateway, to *image.BoundedDisk, room storeRoom) {
	v, left := g.Volume, gateway.UnfinishedImport(g.Volume)
	if left == nil && (to.MakeRoom == nil || !canMark(v)) || left != nil && left.RollbackTo == "" {
		return // there is nothing to lose, or no way to keep it
	}
	stats, shared := v.Stats(), hasSnapshots(v) // which may keep the former data
	spare := room.free + stats.Freeing
	if left != nil && !shared {
		spare += leastRoomOf(&stats) // the data of the unfinished import
	}
	to.MakeRoom = nil
	switch most := cmp.Or(i.image.Data, i.image.Size); {
	case most == 0, most > room.most, shared:
		to.Disk = &image.BoundedDisk{ // it lies below the disk that leaves out unchanged blocks
			Disk: to.Disk, Most: spare, Place: room.place + " beside the data that the image would replace",
			Step: to.Step, Compress: to.Compress,
			Hint: cmp.Or(to.Hint, "free space there, or add disks; "+
				"to give up the disk's data although the image may not fit, add --no-space-check"),
		}
	case most > spare:
		to.Crowded, to.MakeRoom = spare-spare/8, func(ctx context.Context) error { return i.giveUpFormer(ctx, g) }
	}
}

// free discards what a failed import has stored. The volume keeps a mark, and so is not served.
func (i *importer) free(ctx context.Context) error {
	i.frees = time.Minute
	err := i.open(ctx, "", func(v *volume.Volume) error {
		if now := gateway.UnfinishedImport(v); now == nil || now.Mark.ID != i.mark.Mark.ID {
			return errors.New("another command has changed the volume")
		}
		return v.Rollback(ctx, i.mark.Mark.ID) // unlike a discard, it needs no room in the log
	})
	if err != nil || i.mark.Kind != imported.Overwrites {
		return err
	}
	return i.openGateway(ctx, "", func(g *gateway.Gateway) error { // this mark has the beginning of the image
		if err := g.Volume.Discard(ctx, 0, g.Volume.Size()); err != nil {
			return err
		}
		if err := gateway.TakeMark(ctx, g.Volume, imported.MarkOverwrites(i.mark.Size)); err != nil {
			return err
		}
		return g.Unmark(ctx, gateway.UnfinishedImport(g.Volume))
	})
}

// failed undoes an import that was refused halfway, and says what has become of the disk.
func (i *importer) failed(ctx context.Context, err error) error {
	if i.mark == nil || i.from != 0 { // a restore continues, or deletes its volume
		return err
	}
	if _, refused := errors.AsType[refusal](err); refused && i.mark.RollbackTo != "" {
		i.frees = time.Minute
		uerr := i.rollBack(ctx, &openapi.Snapshot{SnapshotID: format.ID(i.mark.Mark.ID).String(), Name: i.mark.Mark.Name})
		if uerr == nil {
			return fmt.Errorf("%w; the disk is as before", err)
		}
		err = fmt.Errorf("%w; the import was not undone: %w", err, uerr)
	}
	if ctx.Err() == nil && (i.upload != nil || errors.Is(err, volume.ErrFull)) {
		if ferr := i.free(ctx); ferr != nil {
			i.Feedback.Notef("the store keeps the data of the failed import: %v", ferr)
		}
	}
	if i.isOfBackup() {
		return err
	}
	return fault.AddHint(err, "the disk has only a part of the import, and is not served: "+apicall.ImportAdvice(i.volume.Name, i.mark.RollbackTo))
}
