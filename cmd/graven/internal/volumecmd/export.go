package volumecmd

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/rdmaio/verbs"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/manage"
)

func newExport(a *ui.App) *cobra.Command {
	e := exportFlags{format: formatDiff}
	var transport ui.TransportFlags
	cmd := &cobra.Command{
		Use:   "export VOLUME@SNAPSHOT",
		Short: "Write a full or incremental backup of a snapshot to a file",
		Long: `Write a snapshot to standard output or a file: a full backup, or with --from an
incremental backup of the blocks that have changed since an older snapshot.
` + "`graven volume import`" + ` reads the file, on another cluster, too.

The format is that of ` + "`rbd export-diff`" + `, which tools for Ceph read. With
--format raw, it is a disk image.

The file ends with a checksum and the identity of its snapshots, so that an
import refuses it if it is damaged or is an increment of another volume.
` + "`rbd import-diff`" + ` reads such a file, and checks nothing.

The snapshot is read from the volume's gateway if that runs on this host, and
otherwise from the store. So the command works on any host that reaches the
store, and gateways can start, stop and migrate meanwhile.`,
		Example: `  graven volume export v1@mon --out mon.diff
  graven volume export v1@tue --from mon --out tue.diff
  graven volume export v1@tue --from mon | graven volume import v2
  graven volume export v1@mon --format raw --out disk.raw`,
		Args: ui.Exactly("VOLUME@SNAPSHOT"),
	}
	f := cmd.Flags()
	f.StringVar(&e.from, "from", "", "write only what has changed since this older `SNAPSHOT`")
	f.StringVar(&e.out, "out", "", "write to this new `FILE` instead")
	f.StringVar(&e.format, "format", e.format, "`FORMAT` of the file: diff or raw")
	f.BoolVar(&e.checked, "checked", true,
		"end the file with a checksum and the snapshots' identity, which the import checks")
	f.StringVar(&e.socket, "socket", "", "`PATH` of the gateway's unix socket (default where `graven volume serve` makes it)")
	transport.Register(f, verbs.Auto)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		e.checked = e.checked && (e.format != formatRaw || f.Changed("checked"))
		n, err := manage.ParseSnapshotName(args[0])
		if err == nil {
			err = e.check(a, n)
		}
		if err != nil {
			return err
		}
		m, err := a.Volumes(transport)
		if err != nil {
			return err
		}
		return e.run(cmd.Context(), a, m, n)
	}
	return cmd
}

// The values of --format.
const (
	formatDiff = "diff"
	formatRaw  = "raw"
)

// exportFlags are the flags of `volume export`.
type exportFlags struct {
	from, out, format, socket string
	checked                   bool
}

// check says what is wrong with the flags.
func (e *exportFlags) check(a *ui.App, n manage.SnapshotName) error {
	e.from = strings.TrimPrefix(e.from, n.Volume+"@")
	if e.out == "-" {
		e.out = ""
	}
	switch {
	case e.from != "" && !format.IsSnapshotName(e.from):
		return fault.Invalidf("--from is %q: must be a snapshot of the same volume, such as --from monday", e.from)
	case e.from == n.Snapshot:
		return fault.Invalidf("--from is the snapshot itself: name an older one")
	case e.from != "" && e.format == formatRaw:
		return fault.Invalidf("a raw image has the whole disk: leave out --from, or --format raw")
	case e.checked && e.format == formatRaw:
		return fault.Invalidf("a raw image has no place for a checksum: leave out --checked, or --format raw")
	case e.out == "" && ui.IsTerminal(a.Out):
		return fault.Invalidf("the standard output is a terminal: write to a file with --out FILE, or pipe it to a program")
	}
	return ui.OneOf("format", e.format, formatDiff, formatRaw)
}

func (e *exportFlags) run(ctx context.Context, a *ui.App, m *manage.Manager, n manage.SnapshotName) error {
	o := manage.ExportOptions{From: e.from, Raw: e.format == formatRaw, Unchecked: !e.checked, Socket: e.socket}
	if e.out == "" {
		_, err := m.Export(ctx, n, a.Out, o)
		if failed, ok := errors.AsType[*fs.PathError](err); ok && errors.Is(failed, syscall.EPIPE) {
			return fault.WithHint(err, "the program that reads the export has exited early: see that program's error, and repeat both commands")
		}
		return err
	}
	var r *manage.ExportResult
	err := ui.WriteWhole(e.out, func(f *os.File) (err error) {
		r, err = m.Export(ctx, n, f, o)
		return err
	})
	if err != nil {
		return err
	}
	result := map[string]any{"volume": r.Volume, "snapshot": r.Snapshot, "from": r.From, "file": e.out, "format": e.format, "data_bytes": r.DataBytes}
	return a.ShowValue(result, func(t *ui.Table) {
		t.Row("snapshot", r.Volume+"@"+r.Snapshot)
		if r.From != "" {
			t.Row("changes since", r.From)
		}
		t.Row("data", words.Size(r.DataBytes))
		t.Row("file", e.out)
	})
}
