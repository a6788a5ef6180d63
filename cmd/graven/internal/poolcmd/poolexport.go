package poolcmd

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/pmemlog"
)

// poolExportFlags are the flags of `pool export`.
type poolExportFlags struct {
	from    uint64
	out     string
	damaged bool
}

func newPoolExport(a *ui.App) *cobra.Command {
	var fl poolExportFlags
	cmd := &cobra.Command{
		Use:   "export PATH REPLICA-or-LOG",
		Short: "Write the payloads of a replica's records to standard output",
		Long: `Write the payloads of a replica's records to standard output, without
separators, as ` + "`graven log read`" + ` does, but without a server or an agent. Use
this when too few replicas are left to open the log.

One replica does not show what was acknowledged: its last records may not have
been, and other replicas may have more. A replica that has lost records, or
can't be read completely, is refused without --damaged. Standard error shows
what is missing.`,
		Example: `  graven pool export ./graven-data/d1 4f1c > FILE
  graven pool export /var/lib/graven 4f1c --out FILE --from 1048576
  graven pool export /var/lib/graven 4f1c --damaged --out FILE`,
		Args: ui.Exactly("PATH", "REPLICA-or-LOG"),
	}
	f := cmd.Flags()
	f.Uint64Var(&fl.from, "from", 0, "write from this `LSN`, at which a record must begin (default the trim LSN)")
	f.StringVar(&fl.out, "out", "", "write to this new `FILE` instead")
	f.BoolVar(&fl.damaged, "damaged", false, "write what is readable, even if records are missing")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return withPool(cmd.Context(), args[0], func(v *View) error {
			r, err := v.findOne(cmd.Context(), args[1], wanted{logs: true, space: true})
			if err != nil {
				return err
			}
			return exportReplica(cmd.Context(), a, v, r, fl)
		})
	}
	return cmd
}

func exportReplica(ctx context.Context, a *ui.App, v *View, r pmemlog.Region, fl poolExportFlags) error {
	o := pmemlog.ExportOptions{From: fl.from, Doubtful: fl.damaged}
	var res pmemlog.Exported
	write := func(out io.Writer) error {
		buf := bufio.NewWriterSize(out, 1<<20)
		var err error
		res, err = v.Export(ctx, r, buf, o)
		return errors.Join(err, buf.Flush())
	}
	var err error
	if fl.out != "" {
		err = writeNew(fl.out, write)
	} else {
		err = write(a.Out)
	}
	if errors.Is(err, pmemlog.ErrDoubtful) {
		return fault.WithHint(err, "recover the log from its other replicas if possible; --damaged writes what is readable")
	}
	if err != nil {
		return err
	}
	exported(a, &res)
	return nil
}

// exported reports what was written, and what is missing.
func exported(a *ui.App, res *pmemlog.Exported) {
	ui.Note(a.Err, "note: %s, %s, LSN %d to %d of replica %s", words.Count(res.Records, "record"), words.ExactSize(res.Bytes), res.From, res.To, res.View.Replica)
	if res.From > 0 && res.From == res.View.Slot.Trim.LSN {
		ui.Note(a.Err, "note: the log was trimmed up to LSN %d", res.From)
	}
	for _, f := range res.View.Findings {
		if f.Severity == pmemlog.SeverityDamage {
			ui.Note(a.Err, "note: incomplete: %s: %s", f.Part, f.What)
		}
	}
}

// writeNew creates and fills a file, and deletes it if that fails.
func writeNew(path string, fill func(io.Writer) error) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return fault.WithHint(fmt.Errorf("%s already exists", path), "choose another file with --out, or delete this one")
	}
	if err != nil {
		return err
	}
	err = fill(f)
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return nil
}
