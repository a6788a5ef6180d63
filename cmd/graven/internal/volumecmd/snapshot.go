package volumecmd

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/rdmaio/verbs"
	"github.com/gravenio/graven/volume/manage"
)

func newSnapshot(a *ui.App) *cobra.Command {
	return ui.Group("snapshot", "Take snapshots of volumes, and roll back to them", "",
		newSnapshotCreate(a), newSnapshotLs(a), newSnapshotRm(a), newSnapshotRollback(a))
}

func newSnapshotCreate(a *ui.App) *cobra.Command {
	var transport ui.TransportFlags
	cmd := &cobra.Command{
		Use:   "create VOLUME@SNAPSHOT...",
		Short: "Take a snapshot of a volume",
		Long: `Take a snapshot: a read-only image of the volume, with every write that has been
acknowledged. It takes a moment, and no space until the disk changes.

While a guest uses the disk, the snapshot is crash-consistent, like a disk after
a power cut. For clean file systems, freeze them first.

Snapshots of several volumes, up to 16, have one name, and are crash-consistent
together. A job takes them. Writes to these volumes pause meanwhile, for at most
5 seconds. If a snapshot fails, the job deletes the others.

A volume that no gateway serves is opened for this, so its store must be
reachable from this host. The command then waits until the store has the
snapshot, for up to half a minute.`,
		Example: `  graven volume snapshot create v1@monday
  graven volume snapshot create v1@$(date +%FT%H:%M)
  graven volume snapshot create data@monday wal@monday`,
		Args: ui.OneOrMore("VOLUME@SNAPSHOT"),
	}
	transport.Register(cmd.Flags(), verbs.Auto)
	var job jobFlags
	job.register(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) > 1 {
			return createSnapshotGroup(cmd.Context(), a, transport, job, args)
		}
		n, err := manage.ParseSnapshotName(args[0])
		if err != nil {
			return err
		}
		if job.noWait {
			return job.leave(cmd.Context(), a, openapi.JobRequest{Kind: openapi.JobSnapshot, Volume: n.Volume, Snapshot: n.Snapshot})
		}
		m, err := a.Volumes(transport)
		if err != nil {
			return err
		}
		r, err := m.WithJobs().CreateSnapshot(cmd.Context(), n)
		if err != nil {
			return err
		}
		return a.ShowValue(r.Snapshot, func(t *ui.Table) {
			t.Row("snapshot", r.Volume+"@"+r.Snapshot.Name)
			t.Row("snapshot ID", r.Snapshot.SnapshotID)
			t.Row("size", words.Size(r.Snapshot.SizeBytes))
			t.Row("created", t.Stamp(r.Snapshot.CreatedAt))
		})
	}
	return cmd
}

func newSnapshotRm(a *ui.App) *cobra.Command {
	var transport ui.TransportFlags
	cmd := &cobra.Command{
		Use:   "rm VOLUME@SNAPSHOT...",
		Short: "Delete snapshots",
		Long: `Delete snapshots permanently, without asking for confirmation. The disk, the
other snapshots and all clones stay as they are. The store's space is freed soon
afterwards, except for what clones need.

A volume that no gateway serves is opened for this, so its store must be
reachable from this host. The command then frees space for up to a second. The
volume's next gateway or import frees the rest.`,
		Example: `  graven volume snapshot rm v1@monday
  graven volume snapshot rm v1@monday v1@tuesday`,
		Args: ui.OneOrMore("VOLUME@SNAPSHOT"),
	}
	transport.Register(cmd.Flags(), verbs.Auto)
	var job jobFlags
	job.register(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		names := make(map[string][]string) // by volume
		var volumes []string
		for _, arg := range args {
			n, err := manage.ParseSnapshotName(arg)
			if err != nil {
				return err
			}
			if names[n.Volume] == nil {
				volumes = append(volumes, n.Volume)
			}
			names[n.Volume] = append(names[n.Volume], n.Snapshot)
		}
		if job.noWait {
			if len(args) > 1 {
				return fault.Invalidf("--no-wait takes one snapshot, and %d are named: run the command for each", len(args))
			}
			return job.leave(cmd.Context(), a, openapi.JobRequest{Kind: openapi.JobDeleteSnapshot, Volume: volumes[0], Snapshot: names[volumes[0]][0]})
		}
		m, err := a.Volumes(transport)
		if err != nil {
			return err
		}
		removed := []string{}
		for _, volume := range volumes {
			deleted, err := m.WithJobs().DeleteSnapshots(cmd.Context(), volume, names[volume]...)
			for _, name := range deleted {
				removed = append(removed, volume+"@"+name)
			}
			if err != nil {
				return showRemoved(a, removed, err)
			}
		}
		return showRemoved(a, removed, nil)
	}
	return cmd
}

func newSnapshotRollback(a *ui.App) *cobra.Command {
	var yes bool
	var transport ui.TransportFlags
	cmd := &cobra.Command{
		Use:   "rollback VOLUME@SNAPSHOT...",
		Short: "Roll a volume back to a snapshot",
		Long: `Roll a volume back to a snapshot. All later writes are lost, unless another
snapshot has them. All snapshots stay, including newer snapshots. To be able to
undo the rollback, take a snapshot first.

Stop the guest and then the volume's gateway first: a running guest has parts of
the newer disk in its caches, and would corrupt its file systems. The command
refuses while a guest or an attached disk on any host may wait for a gateway. If
that host is lost, run ` + "`graven volume release`" + ` for it first.

Several volumes, up to 16, are rolled back together to snapshots with one name.
A job does that, and no gateway can open any of them until the job has ended.`,
		Example: `  graven volume snapshot create v1@before
  graven volume snapshot rollback v1@monday
  graven volume snapshot rollback v1@monday --yes  # in a script
  graven volume snapshot rollback data@monday wal@monday`,
		Args: ui.OneOrMore("VOLUME@SNAPSHOT"),
	}
	cmd.Flags().BoolVar(&yes, "yes", false, "don't ask")
	transport.Register(cmd.Flags(), verbs.Auto)
	var job jobFlags
	job.register(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) > 1 {
			return rollBackGroup(cmd.Context(), a, transport, job, yes, args)
		}
		n, err := manage.ParseSnapshotName(args[0])
		if err != nil {
			return err
		}
		m, err := a.Volumes(transport)
		if err != nil {
			return err
		}
		request := openapi.JobRequest{Kind: openapi.JobRollback, Volume: n.Volume}
		r, err := m.WithJobs().Rollback(cmd.Context(), n, manage.RollbackOptions{Confirm: func(ctx context.Context, volume string, to *openapi.Snapshot) error {
			request.Snapshot = to.SnapshotID
			if yes {
				return job.confirmed(nil)
			}
			if !ui.IsTerminal(a.In) {
				return fault.Invalidf("rolling a volume back needs a confirmation: run the command at a terminal, or with --yes")
			}
			ui.Note(a.Err, "This makes the disk %s what it was at %s. All later writes are lost, unless another snapshot has them.", volume, words.TimeIn(to.CreatedAt, a.Zone()))
			return job.confirmed(a.ConfirmTo(ctx, "roll it back", "changed", "volume's name", volume))
		}})
		if errors.Is(err, errLeftToJob) {
			return job.leave(cmd.Context(), a, request)
		}
		if err != nil {
			return err
		}
		ui.Note(a.Err, "All snapshots are still there, including newer snapshots. Start the volume's gateway again, and then the guest.")
		return a.ShowValue(map[string]any{"volume": r.Volume, "rolled_back_to": r.Snapshot.Name}, func(t *ui.Table) {
			t.Row("volume", r.Volume)
			t.Row("rolled back to", r.Snapshot.Name)
		})
	}
	return cmd
}
