package volumecmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/jobcmd"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/openapi"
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

If only staged writes can't be read, the command gives up just their blocks.
Reads of these blocks then fail until they are written again.

If all replicas of the log are permanently lost, --new-log gives the volume a
new log first. Writes that only the old log had are lost, even if its replicas
return.

A first job finds out what would be lost, and a second job recovers the volume
after the confirmation. --no-wait applies to the second job.`,
		Example: `  graven volume recover v1
  graven volume recover v1 --new-log  # no replica of its log is left`,
		Args: ui.Exactly("NAME"),
	}
	cmd.Flags().BoolVar(&newLog, "new-log", false, "replace the log, of which no replica is left")
	cmd.Flags().BoolVar(&yes, "yes", false, "don't ask")
	transport.Register(cmd.Flags(), verbs.Auto)
	var job jobFlags
	job.register(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if !yes && !ui.IsTerminal(a.In) {
			return fault.Invalidf("recovering a volume needs a confirmation: run the command at a terminal, or with --yes")
		}
		m, err := a.Volumes(transport)
		if err != nil {
			return err
		}
		user := ui.Question{In: a.In, Out: a.Err}
		o := manage.RecoverOptions{NewLog: newLog, Zone: a.Zone(), Confirm: func(ctx context.Context, volume string, loss manage.Loss) error {
			switch {
			case yes:
				return nil
			case loss == manage.LosesLog:
				return user.Confirm(ctx, "replace its log", "changed", "volume's name", volume)
			case loss == manage.LosesMore:
				return user.Confirm(ctx, "recover it", "recovered", "volume's name", volume)
			}
			return user.Confirm(ctx, "recover it", "changed", "volume's name", volume)
		}}
		if job.noWait {
			return leaveRecovery(cmd.Context(), a, m, args[0], o)
		}
		r, err := m.WithJobs().Recover(cmd.Context(), args[0], o)
		if err != nil {
			return err
		}
		return showRecovered(a, r)
	}
	return cmd
}

// leaveRecovery waits for the job that reports the losses, asks, and prints the job that accepts them.
func leaveRecovery(ctx context.Context, a *ui.App, m *manage.Manager, name string, o manage.RecoverOptions) error {
	report, err := new(jobFlags).run(ctx, a, m, openapi.JobRequest{Kind: openapi.JobRecover, Volume: name})
	if err != nil {
		return err
	}
	v, losses, loss := report.Volumes[0], cmp.Or(report.Result, &openapi.JobResult{}).Losses, manage.LosesWrites
	switch lacksLog := slices.Contains(losses, "log"); {
	case lacksLog && o.NewLog:
		loss = manage.LosesLog
	case lacksLog:
		return fault.WithHint(fmt.Errorf("no replica of the log of volume %s is available: nothing was changed", v.Name),
			"restart their daemons; if all are permanently lost, add --new-log")
	case o.NewLog:
		return fault.WithHint(fmt.Errorf("a replica of the log of volume %s is left: nothing was changed", v.Name),
			"`graven volume recover %s` without --new-log loses less", v.Name)
	case len(losses) == 0:
		noteIntact(a, v.Name)
		return jobcmd.ShowStarted(a, report)
	}
	if err := o.Confirm(ctx, v.Name, loss); err != nil {
		return err
	}
	return (&jobFlags{noWait: true}).leave(ctx, a, openapi.JobRequest{Kind: openapi.JobRecover, Volume: v.VolumeID, Confirms: report.JobID, NewLog: o.NewLog})
}

func noteIntact(a *ui.App, volume string) {
	ui.Note(a.Err, "Nothing was lost, and nothing was changed: `graven volume serve %s` serves the volume.", volume)
}

func showRecovered(a *ui.App, r *manage.RecoverResult) error {
	if r.Changed {
		ui.Note(a.Err, "Start the volume's gateway again. Check the guest's file systems before they are used: they are as after a power cut.")
	} else {
		noteIntact(a, r.Volume)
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
