package manage

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/imported"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/gateway"
	"github.com/gravenio/graven/volume/manage/internal/image"
	"github.com/gravenio/graven/volume/manage/internal/rbddiff"
)

// mayFill returns an error if the volume, whose disk has this size, can't have the disk of the file, or its snapshot.
func (i *importer) mayFill(v *volume.Volume, h rbddiff.Header, disk uint64) error {
	needs, name := i.image.DiskSize(), i.volume.Name
	snapshots := len(slices.DeleteFunc(v.Snapshots(), func(s volume.SnapshotInfo) bool { return imported.IsMark(s.ID) }))
	switch {
	case needs > 0 && needs < disk && h.From == "" && !i.created && (i.image.Diff == nil || !i.o.Replace):
		hint := "import it into a new volume: graven volume create NAME --size " + words.FlagSize(needs)
		if i.image.Diff != nil {
			hint = "to shrink the volume, add --yes; or " + hint
		}
		return fault.WithHint(fmt.Errorf("%s is of a disk of %s, and volume %s has %s", i.image.Name, words.ExactSize(int64(i.image.Size)), name, words.ExactSize(int64(disk))), "%s", hint)
	case h.To != "" && snapshots >= volume.MaxSnapshots:
		return fault.WithHint(fmt.Errorf("volume %s has %d snapshots, which is the maximum", name, snapshots), "delete some with `graven volume snapshot rm`")
	}
	return nil
}

// findBase finds the snapshot to which an increment is applied, and reports whether the disk still equals that snapshot. If not, the disk may be rolled back.
func (i *importer) findBase(ctx context.Context, v *volume.Volume, name string, left *imported.Unfinished) (current bool, err error) {
	s, err := v.OpenSnapshot(ctx, name)
	if errors.Is(err, volume.ErrNoSnapshot) {
		return false, fault.WithHint(fault.Mark(fmt.Errorf("%s begins with snapshot %s, which volume %s does not have", i.image.Name, name, i.volume.Name), ErrNotFound),
			"import the export of %s first", name)
	}
	if err != nil {
		return false, err
	}
	defer s.Close()
	again := i.base.Name != ""
	i.base = gateway.SnapshotNamed(v, name)
	if !i.o.OwnBase && !imported.Is(i.base.ID) && !i.namesBase() {
		return false, fault.WithHint(fault.Infer(fmt.Errorf("%s begins with snapshot %s, but that snapshot of volume %s was not imported, so its data may differ", i.image.Name, name, i.volume.Name), ErrInvalid),
			"if the export was made from this volume, or from one with the same data at that snapshot, add --own-base")
	}
	if err := i.wantSameBase(); err != nil {
		return false, err
	}
	current, err = s.IsCurrent(ctx)
	if mayRollBack := i.o.Rollback || left != nil && left.RollbackTo == name; err == nil && !current && (again || !mayRollBack) {
		err = fault.WithHint(losesDataf("%s begins with snapshot %s, and the disk of volume %s has changed since", i.image.Name, name, i.volume.Name),
			"to lose what was written since, add --rollback")
	}
	return current, err
}

// namesBase reports whether the file is known to be an increment of this very base snapshot.
func (i *importer) namesBase() (same bool) {
	if c := i.image.Check; c != nil {
		same, _ = imported.Same(c.From, i.base.ID)
	}
	return same
}

// wantSameBase returns an error if an increment is known to be of another snapshot than its base in this volume.
func (i *importer) wantSameBase() error {
	if c := i.image.Check; c != nil && i.base.Name != "" {
		if same, known := imported.Same(c.From, i.base.ID); known && !same {
			return fault.WithHint(fault.Infer(fmt.Errorf("%s is based on a snapshot %s that differs from the snapshot of that name in volume %s", i.image.Name, i.base.Name, i.volume.Name), ErrInvalid),
				"check from which volume it was exported, or begin anew with an export without --from; "+
					"if both snapshots have the same data, export with --checked=false")
		}
	}
	return nil
}

// mayReplace returns an error unless the disk is empty, or the user gives up its data.
func (i *importer) mayReplace(ctx context.Context, v *volume.Volume) error {
	switch used := v.Stats().Used; {
	case used == 0 || i.o.Replace:
		return nil
	case i.o.Confirm != nil:
		return i.o.Confirm(ctx, i.volume.Name, int64(used))
	default:
		return fault.WithHint(losesDataf("volume %s holds %s of data, which %s would replace", i.volume.Name, words.Size(used), i.image.Name),
			"to replace them, add --yes; snapshots stay")
	}
}

// refusal is an error for which the import is undone, since to repeat it would not help.
type refusal struct{ error }

func (r refusal) Unwrap() error { return r.error }

// copyFailed returns the error for a file that was not copied to its end.
func (i *importer) copyFailed(ctx context.Context, err error) error {
	_, damaged := errors.AsType[*rbddiff.Error](err)
	cutOff := errors.Is(err, io.ErrUnexpectedEOF)
	if i.upload != nil { // unlike a pipe, it says whether it has ended in order
		cutOff = i.upload.broken
	}
	refused := damaged && !cutOff || errors.Is(err, image.ErrNoRoom) || errors.Is(err, image.ErrTooLarge) ||
		isOverQuota(err) || (i.mayNotFit && errors.Is(err, volume.ErrFull))
	if err = fmt.Errorf("import %s: %w", i.image.Name, err); ctx.Err() == nil && refused {
		return refusal{err}
	}
	return err
}

// checkRead runs the checks that a pipe allows only after its end. before is the size that the disk had.
func (i *importer) checkRead(before uint64) error {
	im := i.image
	if err := errors.Join(fault.Mark(im.WantWhole(), image.ErrNoDisk), i.wantSameBase()); err != nil {
		return refusal{err}
	}
	if im.Diff == nil && im.DiskSize() < before && !i.created {
		err := fmt.Errorf("%s has ended after %s, and volume %s has %s", im.Name, words.ExactSize(int64(im.Size)), i.volume.Name, words.ExactSize(int64(before)))
		if i.upload != nil && i.mark != nil {
			return refusal{fault.WithHint(err, "if the image was not cut off, upload it to a new volume")}
		}
		if err = fmt.Errorf("%w: the rest of the disk is empty", err); i.mark == nil {
			return fault.WithHint(err, "if the image was not cut off, the disk is complete")
		}
		return fault.WithHint(err, "if the image was not cut off, `graven volume snapshot rm %s@%s` accepts the disk", i.volume.Name, i.mark.Mark.Name)
	}
	switch {
	case im.HasPartialSector() && im.IsStream() && i.upload == nil: // a pipe does not say that its writer has failed
		err := fmt.Errorf("%s has ended within a sector, after %d bytes, so it was probably cut off", im.Name, im.Size)
		return refusal{fault.WithHint(err, "if the image is whole, add --format raw")}
	case im.HasPartialSector():
		i.Feedback.Warnf("%s has %d bytes, and disks have whole sectors of 512: it may have been cut off, or be no disk image", im.Name, int64(im.Size))
	case i.base.Name != "":
		return i.wantKnownBase()
	}
	return nil
}

// wantKnownBase refuses an increment if only one of it and its base says which snapshot it is. A whole chain of rbd's
// exports says nothing, and only gets a warning.
func (i *importer) wantKnownBase() error {
	check := i.image.Check
	if check != nil {
		if _, known := imported.Same(check.From, i.base.ID); known {
			return nil
		}
	}
	doubt := fmt.Sprintf("the increment may be of another volume: snapshot %s was imported without a checksum, "+
		"here or at its source", i.base.Name)
	if check == nil {
		doubt = fmt.Sprintf("the increment has no checksum: it may be cut off, damaged, "+
			"or of another volume with a snapshot %s", i.base.Name)
	}
	if i.o.OwnBase || i.isOfBackup() || (check == nil && imported.IsUnchecked(i.base.ID)) {
		i.Feedback.Warnf("%s", doubt)
		return nil
	}
	return refusal{fault.WithHint(errors.New(doubt), "if you are sure of its base, add --own-base")}
}
