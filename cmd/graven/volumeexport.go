package main

import (
	"context"
	"errors"
	"io"
	"os"
	"strings"
	"sync/atomic"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/rdmaio/verbs"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/rbddiff"
)

// Formats of `volume export`.
const (
	formatDiff = "diff"
	formatRaw  = "raw"
)

// exporter writes a snapshot to a file.
type exporter struct {
	*snapshots
	from, to    string // names of snapshots; from is "" for all that the disk holds
	out, format string
	checked     bool
	ids         rbddiff.Check // of the snapshots
	copied      atomic.Uint64
}

func newVolumeExport(a *app) *cobra.Command {
	e := exporter{format: formatDiff}
	fl := serveFlags{replaceAfter: defaultReplaceAfter}
	cmd := &cobra.Command{
		Use:   "export VOLUME@SNAPSHOT",
		Short: "Write a full or incremental backup of a snapshot to a file",
		Long: `Write a snapshot to standard output or a file: a full backup, or with --from an
incremental backup of the blocks that have changed since an older snapshot.
` + "`graven volume import`" + ` reads the file, on another cluster, too.

The format is that of ` + "`rbd export-diff`" + `, which tools for Ceph read. With
--format raw, it is a disk image.

With --checked, the file ends with a checksum and the identity of its snapshots,
so that an import refuses it if it is damaged or is an increment of another
volume. Use it unless the importer is older than 0.7.0 and therefore refuses
such a file. ` + "`rbd import-diff`" + ` reads it, and checks nothing.

The snapshot is read from the volume's gateway if that runs on this host, and
from the store if that gateway ends or the volume is migrated meanwhile. A
volume that no gateway serves is opened for this, so its store must be reachable
from this host.`,
		Example: `  graven volume export v1@mon --checked --out mon.diff
  graven volume export v1@tue --checked --from mon --out tue.diff
  graven volume export v1@tue --checked --from mon | graven volume import v2
  graven volume export v1@mon --format raw --out disk.raw`,
		Args: exactly("VOLUME@SNAPSHOT"),
	}
	f := cmd.Flags()
	f.StringVar(&e.from, "from", "", "write only what has changed since this older `SNAPSHOT`")
	f.StringVar(&e.out, "out", "", "write to this new `FILE` instead")
	f.StringVar(&e.format, "format", e.format, "`FORMAT` of the file: diff or raw")
	f.BoolVar(&e.checked, "checked", false, "add a checksum and the snapshots' identity, which the import checks")
	f.StringVar(&fl.socket, "socket", "", "`PATH` of the gateway's unix socket (default where `graven volume serve` makes it)")
	fl.way.register(f, verbs.Auto)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		n, err := parseSnapshotName(args[0])
		if err == nil {
			err = e.check(a, n)
		}
		if err != nil {
			return err
		}
		if e.snapshots, err = a.snapshotsOf(cmd.Context(), fl, n.volume); err != nil {
			return err
		}
		e.reads = true
		return e.run(cmd.Context(), n.snapshot)
	}
	return cmd
}

// check says what is wrong with the flags.
func (e *exporter) check(a *app, n snapshotName) error {
	e.from = strings.TrimPrefix(e.from, n.volume+"@")
	if e.out == "-" {
		e.out = ""
	}
	switch {
	case e.from != "" && !format.IsSnapshotName(e.from):
		return usagef("--from is %q: must be a snapshot of the same volume, such as --from monday", e.from)
	case e.from == n.snapshot:
		return usagef("--from is the snapshot itself: name an older one")
	case e.from != "" && e.format == formatRaw:
		return usagef("a raw image has the whole disk: leave out --from, or --format raw")
	case e.checked && e.format == formatRaw:
		return usagef("a raw image has no place for a checksum: leave out --checked, or --format raw")
	case e.out == "" && isTerminal(a.out):
		return usagef("the standard output is a terminal: write to a file with --out FILE, or pipe it to a program")
	}
	return oneOf("format", e.format, formatDiff, formatRaw)
}

// lookUp returns the IDs of the snapshots. The user may have named them so.
func (e *exporter) lookUp(ctx context.Context) (ids rbddiff.Check, err error) {
	find := func(name *string) (format.ID, error) {
		s, err := e.find(ctx, *name)
		if err != nil {
			return format.ID{}, err
		}
		*name = s.Name
		id, _ := format.ParseID(s.SnapshotID)
		return id, nil
	}
	if ids.To, err = find(&e.to); err == nil && e.from != "" {
		ids.From, err = find(&e.from)
	}
	return ids, err
}

func (e *exporter) run(ctx context.Context, name string) (err error) {
	e.to = name
	if e.ids, err = e.lookUp(ctx); err != nil {
		return err
	}
	if e.out != "" { // before it takes long
		if err := wantNoFile(e.out); err != nil {
			return err
		}
	}
	if err := e.read(ctx, e.write); err != nil || e.out == "" {
		return err
	}
	result := map[string]any{"volume": e.volume.Name, "snapshot": e.to, "from": e.from, "file": e.out, "format": e.format, "data_bytes": e.copied.Load()}
	return e.showValue(result, func(t *table) {
		t.row("snapshot", snapshotName{e.volume.Name, e.to})
		if e.from != "" {
			t.row("changes since", e.from)
		}
		t.row("data", humanSize(e.copied.Load()))
		t.row("file", e.out)
	})
}

// write writes the snapshot to the file or standard output.
func (e *exporter) write(ctx context.Context, s past) error {
	stop := e.showCopying(func() string { return humanSize(e.copied.Load()) + " exported" })
	defer stop()
	if e.out != "" {
		return writeWhole(e.out, func(f *os.File) error { return e.writeTo(ctx, s, f) })
	}
	out := e.app.out
	if f, ok := out.(*os.File); ok && withHoles(f) == nil {
		out = interruptibleWriter{ctx, f}
	}
	err := e.writeTo(ctx, s, out)
	if errors.Is(err, syscall.EPIPE) {
		return withHint(err, "the program that reads the export has exited early: see that program's error, and repeat both commands")
	}
	return err
}

func (e *exporter) writeTo(ctx context.Context, s past, out io.Writer) error {
	if e.format == formatRaw {
		return copyParts(ctx, s, "", newRawWriter(out, s.Size()), &e.copied)
	}
	w, err := rbddiff.NewWriter(out, rbddiff.Header{From: e.from, To: e.to, Size: s.Size()})
	if err != nil {
		return err
	}
	if e.checked {
		return copyParts(ctx, s, e.from, checkedWriter{w, e.ids}, &e.copied)
	}
	return copyParts(ctx, s, e.from, w, &e.copied)
}

// checkedWriter writes a checked export.
type checkedWriter struct {
	*rbddiff.Writer
	ids rbddiff.Check
}

// End implements partWriter.
func (w checkedWriter) End() error { return w.EndChecked(w.ids) }

// showCopying is showWhile for what can take hours: it shows nothing in the log of a script.
func (a *app) showCopying(text func() string) (stop func()) {
	if !isTerminal(a.err) {
		return func() {}
	}
	return a.showWhile(text)
}
