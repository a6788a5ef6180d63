package manage

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/imported"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/gateway"
	"github.com/gravenio/graven/volume/internal/feedback"
	"github.com/gravenio/graven/volume/internal/reserve"
	"github.com/gravenio/graven/volume/manage/internal/backup"
	"github.com/gravenio/graven/volume/manage/internal/image"
)

// importer reads a file into a volume. A volume takes no writes after a rollback or a shrink, so an
// import can take several steps, each of which opens the volume.
type importer struct {
	*target
	image       *image.Image
	o           ImportOptions
	noRoomCheck bool
	created     bool    // the volume was created for the image, and may be larger
	upload      *upload // the image's source, if that is an upload
	// from, unless zero, keeps what the earlier steps of a restore have written. to, unless zero, leaves the import
	// unfinished for the next step.
	from, to backup.Position

	copied    atomic.Uint64
	mayNotFit bool                 // the image fits only if it compresses well enough
	unchanged bool                 // the volume had the snapshot already, and its disk stays
	base      volume.SnapshotInfo  // to which an increment is applied
	mark      *imported.Unfinished // once the disk may have been changed
	next      func(context.Context, *gateway.Gateway) error
}

// isOfBackup reports whether a job imports a backup. The advice for users' imports does not apply then: the job has
// none of their flags, and undoes or repeats a failed import by itself.
func (i *importer) isOfBackup() bool { return i.image.Name == image.Backup }

func (i *importer) steps(ctx context.Context) error {
	if to := i.image.Header().To; to != "" {
		if err := (SnapshotName{i.volume.Name, to}).checkNew(); err != nil {
			return fmt.Errorf("%s is of a snapshot that a volume can't have: %w", i.image.Name, err)
		}
	}
	begun := time.Now()
	i.needsKeys = true
	ctx = reserve.As(ctx, reserve.Background) // the volume that is opened with it leaves the guests' room
	for i.next = i.begin; i.next != nil; {
		step := i.next
		i.next = nil
		err := i.openGateway(ctx, "", func(g *gateway.Gateway) error {
			err := step(ctx, g)
			if err == nil && i.next == nil && i.to == 0 {
				i.compressImported(ctx, g)
				i.frees = time.Minute + time.Since(begun) // so that freeing keeps up with imports of any size
			}
			return err
		})
		if err != nil {
			return i.explain(err, i.image.Header().To)
		}
	}
	return nil
}

// begin reads the file into the open volume, unless the volume has its snapshot already.
func (i *importer) begin(ctx context.Context, g *gateway.Gateway) error {
	v, h, before := g.Volume, i.image.Header(), g.Volume.Size()
	left := gateway.UnfinishedImport(v)
	if left != nil {
		before = left.Size
	} else if err := g.Unmark(ctx, nil); err != nil {
		return err
	}
	if slices.ContainsFunc(v.Snapshots(), func(s volume.SnapshotInfo) bool { return s.Name == h.To }) {
		return i.restore(ctx, g, left)
	}
	current, err := true, fault.Infer(i.mayFill(v, h, before), ErrInvalid)
	switch {
	case err != nil:
	case h.From != "":
		current, err = i.findBase(ctx, v, h.From, left)
	case left == nil:
		err = i.mayReplace(ctx, v)
	}
	if err != nil {
		return err
	}
	to, err := i.withinRoom(ctx, g)
	if err != nil {
		return err
	}
	if err := i.setMark(ctx, g, left, current); err != nil {
		return err
	}
	if !current {
		i.next = i.begin
		return i.rollBackHere(ctx, g, i.base)
	}
	return i.fill(ctx, g, to, before)
}

// fill copies the file. before is the size that the disk had before the import.
func (i *importer) fill(ctx context.Context, g *gateway.Gateway, to *image.BoundedDisk, before uint64) error {
	v, im := g.Volume, i.image
	clearRest, err := i.clearDisk(ctx, v, to)
	if err != nil {
		return err
	}
	size := im.Size // CopyTo changes it
	stop := i.Feedback.Track(feedback.Import, func() feedback.Progress { return i.progress(v, size) })
	if err = im.CopyTo(ctx, to, &i.copied); err == nil {
		err = clearRest(ctx)
	}
	if stop(); err != nil {
		return i.copyFailed(ctx, cmp.Or(to.Failure(), err))
	}
	if err := i.checkRead(before); err != nil {
		return fault.Infer(err, ErrInvalid)
	}
	im.InferBlockSize(ctx, v)
	size = max(before, im.DiskSize())
	if im.Diff != nil {
		size = im.DiskSize()
	}
	if size == v.Size() {
		return i.finish(ctx, g)
	}
	if size < before {
		i.Feedback.Infof("The disk shrinks from %s to %s, as its source has.", words.Size(before), words.Size(size))
	}
	i.next = i.finish
	return v.Resize(ctx, size)
}

// progress says how much of the image is on the disk. size is 0 if it is unknown.
func (i *importer) progress(v *volume.Volume, size uint64) feedback.Progress {
	im, done := i.image, i.copied.Load()
	switch {
	case im.Format == image.FormatRaw && size > 0:
		return feedback.Progress{Text: fmt.Sprintf("%s of %s imported", words.Size(done), words.Size(size)), Done: int64(done), Left: int64(size - min(size, done))}
	case im.Format != image.FormatRaw && im.Format != image.FormatDiff: // qemu-img does not count
		done = v.Stats().Used
	}
	return feedback.Progress{Text: words.Size(done) + " imported", Done: int64(done)}
}

// finish takes the snapshot that an export names, and removes the mark.
func (i *importer) finish(ctx context.Context, g *gateway.Gateway) error {
	if now := gateway.UnfinishedImport(g.Volume); i.mark != nil && (now == nil || now.Mark.ID != i.mark.Mark.ID) {
		i.mark = nil
		return fault.WithHint(fmt.Errorf("another command has changed volume %s during the import", i.volume.Name), "repeat the command")
	}
	if i.to != 0 {
		return i.markPosition(ctx, g)
	}
	if name := i.image.Header().To; name != "" {
		id := imported.Unchecked()
		if c := i.image.Check; c != nil {
			id = imported.CopyOf(c.To)
		}
		if len(g.Volume.Snapshots()) >= volume.MaxSnapshots {
			if err := g.Unmark(ctx, nil); err != nil {
				return err
			}
		}
		if _, err := g.Volume.TakeSnapshot(ctx, id, name); err != nil {
			return err
		}
	}
	err := g.Unmark(ctx, nil)
	if err == nil {
		i.mark = nil
	}
	return err
}
