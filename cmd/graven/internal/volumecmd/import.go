package volumecmd

import (
	"context"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/rdmaio/verbs"
	"github.com/gravenio/graven/volume/manage"
)

func newImport(a *ui.App) *cobra.Command {
	var o manage.ImportOptions
	var source imageFlags
	var transport ui.TransportFlags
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
snapshot. The base snapshot must have been imported, unless you pass --own-base
or name a file that Graven has exported. The command verifies an export's base
snapshot and its checksum; an export of rbd has neither.

The command refuses archives, compressed files, text files, truncated images,
images that a guest is writing to, and images that don't fit in the store. It
checks a file before it changes the disk. If input from a pipe turns out to be
invalid, the command undoes its changes.

Until the import has ended, the snapshot unfinished-import keeps the disk as it
was, and no gateway serves the volume. If the command was cut off, repeat it, or
roll the volume back. The last step takes the snapshot that was exported.

If the volume has that snapshot already, the command compares it with the file,
and rolls the disk back to it. If that would lose writes, it does so only with
--yes or --rollback; otherwise it fails, and changes nothing.

The volume grows if the input is larger. It shrinks if an incremental export is
smaller, or with --yes if a full export is smaller. Finally, the command
collects the volume's garbage, including deleted snapshots. That can take up to
a minute longer than the import itself.`,
		Example: `  graven volume import v1 monday.diff
  graven volume import v1 tuesday.diff --rollback
  graven volume import v1 debian.qcow2 --yes  # replace what the disk has
  xz -dc disk.img.xz | graven volume import v1`,
		Args: ui.Exactly("NAME", "[FILE]"),
	}
	f := cmd.Flags()
	f.BoolVar(&o.Rollback, "rollback", false, "first roll the volume back to the snapshot that the export is based on")
	f.BoolVar(&o.OwnBase, "own-base", false, "apply the export to a snapshot that was taken here, not imported")
	f.BoolVar(&o.Replace, "yes", false, "replace the disk's data without a question")
	source.register(f)
	transport.Register(f, verbs.Auto)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		from, err := source.image(a, append(args, "-")[1])
		if err != nil {
			return err
		}
		if from.Path != "" && ui.IsTerminal(a.In) {
			o.Confirm = func(ctx context.Context, volume string, used int64) error {
				ui.Note(a.Err, "This replaces the data of the disk %s, %s. Its snapshots stay.", volume, words.Size(used))
				return a.ConfirmTo(ctx, "replace them", "changed", "volume's name", volume)
			}
		}
		m, err := a.Volumes(transport)
		if err != nil {
			return err
		}
		r, err := m.Import(cmd.Context(), args[0], *from, o)
		if err != nil {
			return err
		}
		if !r.Changed {
			ui.Note(a.Err, "Volume %s had the same snapshot %s already. Nothing was changed.", r.Volume, r.Snapshot)
		}
		return a.ShowValue(map[string]any{"volume": r.Volume, "snapshot": r.Snapshot, "size_bytes": r.Size, "changed": r.Changed, "format": r.Format}, func(t *ui.Table) {
			t.Row("volume", r.Volume)
			t.Row("size", words.Size(r.Size))
			if r.Snapshot != "" {
				t.Row("snapshot", r.Volume+"@"+r.Snapshot)
			}
		})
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

// image returns the image in a file, or on the standard input for "-".
func (s *imageFlags) image(a *ui.App, path string) (*manage.Image, error) {
	im := &manage.Image{Path: path, Format: s.format, NoSpaceCheck: s.noRoomCheck}
	if path != "-" {
		return im, nil
	}
	if ui.IsTerminal(a.In) {
		return nil, fault.Invalidf("the standard input is a terminal: name a FILE, or pipe an image to the command")
	}
	im.Path, im.Reader, im.Name = "", a.In, "the standard input"
	return im, nil
}
