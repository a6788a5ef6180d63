package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/google/uuid"
	"github.com/spf13/cobra"

	"github.com/gravenio/graven/rdmaio/verbs"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/rbddiff"
)

func newVolumeImport(a *app) *cobra.Command {
	i := importer{}
	var format string
	fl := serveFlags{replaceAfter: defaultReplaceAfter}
	cmd := &cobra.Command{
		Use:   "import NAME [FILE]",
		Short: "Read an export or a disk image into a volume",
		Long: `Read a file, or standard input for none and "-", into a volume that no gateway
serves. It is an export, by ` + "`graven volume export` or `rbd export-diff`" + `, or a
disk image: raw, or with qemu-img installed also qcow2, VMDK and others.

An export with all that a disk holds, and an image, replace the volume's data.
One made with --from is applied to the snapshot that it begins with. If the disk
has changed since, the command refuses it; with --rollback, it first rolls the
disk back to that snapshot. That snapshot has to be an imported one, as another
of its name can have other data; --own-base accepts any.

The last step takes the snapshot that was exported. If the command was cut off
before, repeat it, with --rollback or --yes. If it was complete, to repeat it
changes nothing.

The disk grows if the file is of a larger one. In the end, the command frees the
space that the volume no longer needs, also that of deleted snapshots: for up to
a minute more than the import took.`,
		Example: `  graven volume import v1 monday.diff
  graven volume import v1 tuesday.diff --rollback
  graven volume import v1 debian.qcow2 --yes  # replace what the disk has
  xz -dc disk.img.xz | graven volume import v1`,
		Args: exactly("NAME", "[FILE]"),
	}
	f := cmd.Flags()
	f.BoolVar(&i.rollback, "rollback", false, "lose what was written since the snapshot that the export begins with")
	f.BoolVar(&i.ownBase, "own-base", false, "apply the export to a snapshot that was taken here, not imported")
	f.BoolVar(&i.yes, "yes", false, "replace the disk's data without a question")
	f.StringVar(&format, "format", "", "`FORMAT` of the file: raw if it only looks like another (default what it looks like)")
	fl.way.register(f, verbs.Auto)
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		if err := oneOf("format", format, formatRaw); err != nil {
			return err
		}
		if i.snapshots, err = a.snapshotsOf(cmd.Context(), fl, args[0]); err != nil {
			return err
		}
		i.rewrites = true
		if err := mayRewrite(&i.volume, ""); err != nil {
			return err
		}
		if i.image, err = a.openImage(cmd.Context(), append(args, "-")[1], format == formatRaw, "graven volume import "+args[0]); err != nil {
			return err
		}
		return errors.Join(i.run(cmd.Context()), i.image.close())
	}
	return cmd
}

// importer reads a file into a volume.
type importer struct {
	*snapshots
	image         *image
	rollback, yes bool
	ownBase       bool // the snapshot that the export begins with need not be an imported one
	copied        atomic.Uint64
	known         bool // the volume had the snapshot already
}

var errChanged = errors.New("has changed since")

func (i *importer) run(ctx context.Context) error {
	var h rbddiff.Header
	if i.image.diff != nil {
		h = i.image.diff.Header()
		if h.To != "" {
			if _, err := newSnapshotName(i.volume.Name + "@" + h.To); err != nil {
				return fmt.Errorf("%s is of a snapshot that a volume can't have: %w", i.image.name, err)
			}
		}
	}
	begun := time.Now()
	into := func(v *volume.Volume) error {
		err := i.into(ctx, v, h)
		if err == nil {
			i.frees = time.Minute + time.Since(begun) // so that freeing keeps up with imports of any size
		}
		return err
	}
	err := i.open(ctx, "", into)
	if errors.Is(err, errChanged) && i.rollback {
		if err = i.rollBackTo(ctx, h.From); err == nil {
			err = i.open(ctx, "", into)
		}
	}
	if err != nil {
		return i.explain(err, h.To)
	}
	return i.result(h)
}

func (i *importer) rollBackTo(ctx context.Context, name string) error {
	to, err := i.find(ctx, name)
	if err != nil {
		return err
	}
	return i.rollBack(ctx, to)
}

// into reads the file into the open volume, if that is what the file needs.
func (i *importer) into(ctx context.Context, v *volume.Volume, h rbddiff.Header) error {
	if slices.ContainsFunc(v.Snapshots(), func(s volume.SnapshotInfo) bool { return s.Name == h.To }) {
		return i.compare(ctx, v, h)
	}
	err := i.mayFill(v, h)
	switch {
	case err != nil:
		return err
	case h.From != "":
		err = i.wantCurrent(ctx, v, h.From)
	default:
		err = i.clear(ctx, v)
	}
	if err != nil {
		return err
	}
	before := v.Size()
	if err := i.fill(ctx, v, i.image, &i.copied); err != nil {
		again := "--yes"
		if h.From != "" {
			again = "--rollback"
		}
		return withHint(err, "the disk has only a part of it: repeat the command with the whole file and %s", again)
	}
	if i.image.diskSize() < before { // it came through a pipe
		return withHint(fmt.Errorf("%s has ended after %s, and volume %s has %s: the rest of the disk is empty", i.image.name, exactSize(int64(i.image.size)), i.volume.Name, exactSize(int64(before))),
			"if the image was not cut off, the disk is complete")
	}
	return nil
}

// mayFill returns an error if the volume can't have the disk of the file, or its snapshot.
func (i *importer) mayFill(v *volume.Volume, h rbddiff.Header) error {
	needs, snapshots, name := i.image.diskSize(), len(v.Snapshots()), i.volume.Name
	switch {
	case needs > 0 && needs < v.Size():
		return withHint(fmt.Errorf("%s is of a disk of %s, and volume %s has %s", i.image.name, exactSize(int64(i.image.size)), name, exactSize(int64(v.Size()))),
			"import it into a new volume: graven volume create NAME --size %s", spellSize(needs))
	case h.To != "" && v.Stats().Version < newestFormat:
		return withHint(fmt.Errorf("volume %s has the format of an older release, which has no snapshots", name), "run `graven volume upgrade %s`", name)
	case h.To != "" && snapshots >= volume.MaxSnapshots:
		return withHint(fmt.Errorf("volume %s has %d snapshots, which is the maximum", name, snapshots), "delete some with `graven volume snapshot rm`")
	}
	return nil
}

// wantCurrent returns errChanged unless the disk is what a snapshot has.
func (i *importer) wantCurrent(ctx context.Context, v *volume.Volume, name string) error {
	s, err := v.OpenSnapshot(ctx, name)
	if errors.Is(err, volume.ErrNoSnapshot) {
		return withHint(fmt.Errorf("%s begins with snapshot %s, which volume %s does not have", i.image.name, name, i.volume.Name),
			"import the export of %s first", name)
	}
	if err != nil {
		return err
	}
	defer s.Close()
	if !i.ownBase && !isImported(v, name) {
		return withHint(fmt.Errorf("%s begins with snapshot %s, and the one of volume %s was not imported: it can have other data", i.image.name, name, i.volume.Name),
			"if the export was made from this volume, or from one with the same data at that snapshot, add --own-base")
	}
	is, err := s.IsCurrent(ctx)
	if err == nil && !is {
		err = withHint(fmt.Errorf("%s begins with snapshot %s, and the disk of volume %s %w", i.image.name, name, i.volume.Name, errChanged),
			"to lose what was written since, add --rollback")
	}
	return err
}

// clear empties the disk, if it may.
func (i *importer) clear(ctx context.Context, v *volume.Volume) error {
	used := v.Stats().Used
	if used == 0 {
		return nil
	}
	if !i.yes {
		if i.image.path == "" || !isTerminal(i.in) {
			return withHint(fmt.Errorf("volume %s holds %s of data, which %s would replace", i.volume.Name, humanSize(used), i.image.name),
				"to replace them, add --yes; snapshots stay")
		}
		note(i.err, "This replaces the data of the disk %s, %s. Its snapshots stay.", i.volume.Name, humanSize(used))
		if err := i.confirmTo(ctx, "replace them", "changed", "volume's name", i.volume.Name); err != nil {
			return err
		}
	}
	return v.Discard(ctx, 0, v.Size())
}

// compare returns nil if the volume's snapshot is what the file has: then it was imported before.
func (i *importer) compare(ctx context.Context, v *volume.Volume, h rbddiff.Header) error {
	s, err := v.OpenSnapshot(ctx, h.To)
	if err != nil {
		return err
	}
	defer s.Close()
	stop := i.showCopying(func() string { return humanSize(i.copied.Load()) + " compared" })
	defer stop()
	i.known = true
	if h.From != "" && !slices.Contains(s.Older(), h.From) {
		err = errDiffers
	} else {
		err = compareDiff(ctx, s, i.image.diff, &i.copied)
	}
	if errors.Is(err, errDiffers) {
		return withHint(fmt.Errorf("volume %s has another snapshot %s already", i.volume.Name, h.To),
			"delete it with `graven volume snapshot rm %s@%s`, or give snapshots names that don't come again, such as dates", i.volume.Name, h.To)
	}
	return err
}

// takeNamed takes the snapshot that a diff names, if it names one.
func (c *snapshots) takeNamed(ctx context.Context, v *volume.Volume, name string) error {
	if name == "" {
		return nil
	}
	_, err := v.TakeSnapshot(ctx, importedID(), name)
	return err
}

// importedVersion is the UUID version, one for private use, of snapshots that an import has taken. Another one of the same name can have other contents.
const importedVersion = 8

func importedID() format.ID {
	id := uuid.New()
	id[6] = id[6]&0x0f | importedVersion<<4
	return format.ID(id)
}

func isImported(v *volume.Volume, name string) bool {
	return slices.ContainsFunc(v.Snapshots(), func(s volume.SnapshotInfo) bool {
		return s.Name == name && uuid.UUID(s.ID).Version() == importedVersion
	})
}

func (i *importer) result(h rbddiff.Header) error {
	if i.known {
		note(i.err, "Volume %s had the same snapshot %s already. Nothing was changed.", i.volume.Name, h.To)
	}
	return i.showValue(map[string]any{"volume": i.volume.Name, "snapshot": h.To, "size_bytes": i.image.diskSize(), "changed": !i.known}, func(t *table) {
		t.row("volume", i.volume.Name)
		t.row("size", humanSize(i.image.diskSize()))
		if h.To != "" {
			t.row("snapshot", snapshotName{i.volume.Name, h.To})
		}
	})
}
