package volumecmd

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/rdmaio/verbs"
	"github.com/gravenio/graven/volume/manage"
)

func newRecover(a *ui.App) *cobra.Command {
	var newLog, yes bool
	var transport ui.TransportFlags
	cmd := &cobra.Command{
		Use:   "recover NAME",
		Short: "Recover a volume from its store, losing the newest writes",
		Long: `Recover a volume that can't be opened any more: too many replicas of its log are
permanently lost, the log lacks records, or the newest checkpoint or a later
segment is damaged in the store.

The store holds a crash-consistent image of the disk, usually from a few seconds
before the failure. The command shows the time of that image, and asks for the
volume's name. All later writes are lost. Snapshots stay, except those of the
last seconds.

If an object is damaged, put it back from the store's backup instead if you can:
then nothing is lost. A volume is not recovered to a moment before one of its
clones was made, as long as that clone exists.

If all replicas of the log are permanently lost, --new-log gives the volume a
new log first. Writes that only the old log had are lost, even if its replicas
return.`,
		Example: `  graven volume recover v1
  graven volume recover v1 --new-log  # no replica of its log is left`,
		Args: ui.Exactly("NAME"),
	}
	cmd.Flags().BoolVar(&newLog, "new-log", false, "replace the log, of which no replica is left")
	cmd.Flags().BoolVar(&yes, "yes", false, "don't ask")
	transport.Register(cmd.Flags(), verbs.Auto)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if !yes && !ui.IsTerminal(a.In) {
			return fault.Invalidf("recovering a volume needs a confirmation: run the command at a terminal, or with --yes")
		}
		m, err := a.Volumes(transport)
		if err != nil {
			return err
		}
		user := ui.Question{In: a.In, Out: a.Err}
		r, err := m.Recover(cmd.Context(), args[0], manage.RecoverOptions{NewLog: newLog, Zone: a.Zone(), Confirm: func(ctx context.Context, volume string, loss manage.Loss) error {
			switch {
			case yes:
				return nil
			case loss == manage.LosesLog:
				return user.Confirm(ctx, "replace its log", "changed", "volume's name", volume)
			case loss == manage.LosesMore:
				return user.Confirm(ctx, "recover it", "recovered", "volume's name", volume)
			}
			return user.Confirm(ctx, "recover it", "changed", "volume's name", volume)
		}})
		if err != nil {
			return err
		}
		return showRecovered(a, r)
	}
	return cmd
}

func showRecovered(a *ui.App, r *manage.RecoverResult) error {
	if r.Changed {
		ui.Note(a.Err, "Start the volume's gateway again. Check the guest's file systems before they are used: they are as after a power cut.")
	} else {
		ui.Note(a.Err, "Nothing was lost, and nothing was changed: `graven volume serve %s` serves the volume.", r.Volume)
	}
	out, disk := map[string]any{"volume": r.Volume, "changed": r.Changed}, r.FromStore
	if disk != nil {
		out["segments"], out["missing_objects"] = disk.Segments, disk.MissingObjects
		if !disk.CompleteUntil.IsZero() {
			out["complete_until"] = disk.CompleteUntil.UTC().Format(time.RFC3339)
		}
	}
	return a.ShowValue(out, func(t *ui.Table) {
		t.Row("volume", r.Volume)
		if disk == nil {
			return
		}
		if !disk.CompleteUntil.IsZero() {
			t.Row("complete until", t.Stamp(disk.CompleteUntil))
		}
		t.Row("missing objects", disk.MissingObjects)
	})
}
