package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/gravenio/graven/internal/imported"
	"github.com/gravenio/graven/rdmaio/verbs"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/rbddiff"
)

func newVolumeImport(a *app) *cobra.Command {
	i := importer{}
	var source imageFlags
	fl := serveFlags{replaceAfter: defaultReplaceAfter}
	cmd := &cobra.Command{
		Use:   "import NAME [FILE]",
		Short: "Read an export or a disk image into a volume",
		Long: `Read a file into a volume that no gateway serves. Without FILE, or with "-", the
command reads standard input. The input is an export from
` + "`graven volume export` or `rbd export-diff`" + `, or a disk image: raw, or with
qemu-img installed also qcow2, VMDK and others.

A full export or an image replaces the volume's data. An incremental export is
applied to the snapshot that it is based on. If the disk has changed since, the
command refuses it; with --rollback, it first rolls the disk back to that
snapshot. The base snapshot must have been imported, unless you pass --own-base.
The command can verify the base snapshot and the export's integrity only if the
export was made with --checked.

The command refuses archives, compressed files, text files, truncated images,
images that a guest is writing to, and images that don't fit in the store. It
checks a file before it changes the disk. If input from a pipe turns out to be
invalid, the command undoes its changes.

Until the import has ended, the snapshot unfinished-import keeps the disk as it
was, and no gateway serves the volume. If the command was cut off, repeat it, or
roll the volume back. The last step takes the snapshot that was exported; from
then on, repeating the command changes nothing.

The volume grows if the input is larger. It shrinks if an incremental export is
smaller, or with --yes if a full export is smaller. Finally, the command
collects the volume's garbage, including deleted snapshots. That can take up to
a minute longer than the import itself.`,
		Example: `  graven volume import v1 monday.diff
  graven volume import v1 tuesday.diff --rollback
  graven volume import v1 debian.qcow2 --yes  # replace what the disk has
  xz -dc disk.img.xz | graven volume import v1`,
		Args: exactly("NAME", "[FILE]"),
	}
	f := cmd.Flags()
	f.BoolVar(&i.rollback, "rollback", false, "first roll the volume back to the snapshot that the export is based on")
	f.BoolVar(&i.ownBase, "own-base", false, "apply the export to a snapshot that was taken here, not imported")
	f.BoolVar(&i.yes, "yes", false, "replace the disk's data without a question")
	source.register(f)
	fl.way.register(f, verbs.Auto)
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		i.noRoomCheck = source.noRoomCheck
		if i.snapshots, err = a.snapshotsOf(cmd.Context(), fl, args[0]); err != nil {
			return err
		}
		i.rewrites = true
		if err := mayRewrite(&i.volume, ""); err != nil {
			return err
		}
		if i.image, err = a.openImage(cmd.Context(), append(args, "-")[1], source.format, "graven volume import "+args[0]); err != nil {
			return err
		}
		return errors.Join(i.run(cmd.Context()), i.image.close())
	}
	return cmd
}

// imageFlags are the flags of commands that read an image.
type imageFlags struct {
	format      string
	noRoomCheck bool
}

func (s *imageFlags) register(f *pflag.FlagSet) {
	f.StringVar(&s.format, "format", "", "`FORMAT` of the image: raw, diff for an export, or qcow2, vmdk and others as qemu-img calls them (default detected from the contents)")
	f.BoolVar(&s.noRoomCheck, "no-space-check", false, "copy the image even if the store seems to have no room for it")
}

// importer reads a file into a volume. A volume takes no writes after a rollback or after it has shrunk, so that can take several steps, each of which
// opens the volume.
type importer struct {
	*snapshots
	image         *image
	rollback, yes bool
	ownBase       bool // the snapshot that the export begins with need not be an imported one
	noRoomCheck   bool
	created       bool // the volume was created for the image, and may be larger

	copied atomic.Uint64
	known  bool                 // the volume had the snapshot already
	base   volume.SnapshotInfo  // to which an increment is applied
	mark   *imported.Unfinished // once the disk may have been changed
	next   func(context.Context, *gateway) error
}

func (i *importer) run(ctx context.Context) error {
	if err := i.steps(ctx); err != nil {
		return i.failed(ctx, err)
	}
	return i.result(i.image.header())
}

func (i *importer) steps(ctx context.Context) error {
	if to := i.image.header().To; to != "" {
		if _, err := newSnapshotName(i.volume.Name + "@" + to); err != nil {
			return fmt.Errorf("%s is of a snapshot that a volume can't have: %w", i.image.name, err)
		}
	}
	begun := time.Now()
	for i.next = i.begin; i.next != nil; {
		step := i.next
		i.next = nil
		err := i.openGateway(ctx, "", func(g *gateway) error {
			err := step(ctx, g)
			if err == nil && i.next == nil {
				i.frees = time.Minute + time.Since(begun) // so that freeing keeps up with imports of any size
			}
			return err
		})
		if err != nil {
			return i.explain(err, i.image.header().To)
		}
	}
	return nil
}

// begin reads the file into the open volume, if that is what the file needs.
func (i *importer) begin(ctx context.Context, g *gateway) error {
	v, h, before := g.vol, i.image.header(), g.vol.Size()
	left := unfinishedImport(v)
	if left != nil {
		before = left.Size
	} else if err := unmark(ctx, g, nil); err != nil {
		return err
	}
	if slices.ContainsFunc(v.Snapshots(), func(s volume.SnapshotInfo) bool { return s.Name == h.To }) {
		return i.compare(ctx, v, h)
	}
	current, err := true, i.mayFill(v, h, before)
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
	if err := i.setMark(ctx, g, left); err != nil {
		return err
	}
	if !current {
		i.next = i.begin
		return i.rollBackHere(ctx, g, i.base)
	}
	return i.fill(ctx, g, to, before)
}

// fill copies the file. before is the size that the disk had before the import.
func (i *importer) fill(ctx context.Context, g *gateway, to *boundedDisk, before uint64) error {
	v, im := g.vol, i.image
	if im.header().From == "" && v.Stats().Used > 0 {
		if err := v.Discard(ctx, 0, v.Size()); err != nil {
			return err
		}
	}
	stop := i.showCopying(func() string { return im.progress(i.copied.Load(), v) })
	err := im.copyTo(ctx, to, &i.copied)
	if stop(); err != nil {
		return i.copyFailed(ctx, cmp.Or(to.failure(), err))
	}
	if err := i.checkRead(before); err != nil {
		return err
	}
	size := max(before, im.diskSize())
	if im.diff != nil {
		size = im.diskSize()
	}
	if size == v.Size() {
		return i.finish(ctx, g)
	}
	if size < before {
		note(i.err, "The disk shrinks from %s to %s, as its source has.", humanSize(before), humanSize(size))
	}
	i.next = i.finish
	return v.Resize(ctx, size)
}

// finish takes the snapshot that an export names, and removes the mark.
func (i *importer) finish(ctx context.Context, g *gateway) error {
	if now := unfinishedImport(g.vol); i.mark != nil && (now == nil || now.Mark.ID != i.mark.Mark.ID) {
		i.mark = nil
		return withHint(fmt.Errorf("another command has changed volume %s during the import", i.volume.Name), "repeat the command")
	}
	if name := i.image.header().To; name != "" {
		id := imported.Unchecked()
		if c := i.image.check; c != nil {
			id = imported.CopyOf(c.To)
		}
		if len(g.vol.Snapshots()) >= volume.MaxSnapshots {
			if err := unmark(ctx, g, nil); err != nil {
				return err
			}
		}
		if _, err := g.vol.TakeSnapshot(ctx, id, name); err != nil {
			return err
		}
	}
	err := unmark(ctx, g, nil)
	if err == nil {
		i.mark = nil
	}
	return err
}

func (i *importer) result(h rbddiff.Header) error {
	if i.known {
		note(i.err, "Volume %s had the same snapshot %s already. Nothing was changed.", i.volume.Name, h.To)
	}
	return i.showValue(map[string]any{"volume": i.volume.Name, "snapshot": h.To, "size_bytes": i.image.diskSize(), "changed": !i.known, "format": i.image.format}, func(t *table) {
		t.row("volume", i.volume.Name)
		t.row("size", humanSize(i.image.diskSize()))
		if h.To != "" {
			t.row("snapshot", snapshotName{i.volume.Name, h.To})
		}
	})
}
