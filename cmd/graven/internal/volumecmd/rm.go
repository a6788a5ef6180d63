package volumecmd

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage"
)

func newRm(a *ui.App) *cobra.Command {
	var yes, keep, snapshots bool
	cmd := &cobra.Command{
		Use:   "rm NAME...",
		Short: "Delete volumes and their data",
		Long: `Permanently delete a volume, its log, and its objects in the store. At a
terminal, the command first asks for the volume's name. If it is interrupted,
repeat it. A volume that has snapshots is deleted only with --snapshots. Its
clones stay: the store keeps what they need until the last clone is deleted or
flattened. A volume with clones is deleted before its objects. If the command is
interrupted in between, the remaining objects are removed with the last clone.

Several volumes are deleted in order, until one fails. If one of them does not
exist, none is deleted.`,
		Example: `  graven volume rm v1
  graven volume rm v1 v2 --yes        # in a script
  graven volume rm v1 --snapshots     # with its snapshots
  graven volume rm v1 --keep-objects  # if the store no longer exists`,
		Args: ui.OneOrMore("NAME"),
	}
	cmd.Flags().BoolVar(&yes, "yes", false, "don't ask")
	cmd.Flags().BoolVar(&keep, "keep-objects", false, "leave the volume's objects in the store")
	cmd.Flags().BoolVar(&snapshots, "snapshots", false, "delete the volume's snapshots, too")
	var job jobFlags
	job.register(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		for _, arg := range args {
			if n, err := manage.ParseSnapshotName(arg); err == nil {
				return fault.Invalidf("%s is a snapshot: `graven volume snapshot rm %[1]s` deletes it", n)
			}
		}
		if job.noWait && len(args) > 1 {
			return fault.Invalidf("--no-wait takes one volume, and %d are named: run the command for each", len(args))
		}
		m, err := a.Volumes(ui.TransportFlags{})
		if err != nil {
			return err
		}
		o := manage.DeleteOptions{Snapshots: snapshots, KeepObjects: keep}
		var id string
		if !yes || job.noWait {
			o.Confirm = func(ctx context.Context, v *openapi.Volume) error {
				id = v.VolumeID
				if yes {
					return job.confirmed(nil)
				}
				return job.confirmed(confirmRm(ctx, a, v))
			}
		}
		if len(args) > 1 {
			return removeSeveral(cmd.Context(), a, m.WithJobs(), args, o)
		}
		_, err = m.WithJobs().Delete(cmd.Context(), args[0], o)
		if errors.Is(err, errLeftToJob) {
			return job.leave(cmd.Context(), a, openapi.JobRequest{Kind: openapi.JobDelete, Volume: id, WithSnapshots: snapshots, KeepObjects: keep})
		}
		if err != nil {
			return err
		}
		return a.ShowRemoved("volume", args[0])
	}
	return cmd
}

func removeSeveral(ctx context.Context, a *ui.App, m *manage.Manager, args []string, o manage.DeleteOptions) error {
	var ids, names []string
	for _, arg := range args {
		v, err := m.Find(ctx, arg)
		if err != nil {
			return err
		}
		if !slices.Contains(ids, v.VolumeID) {
			ids, names = append(ids, v.VolumeID), append(names, v.Name)
		}
	}
	for i, id := range ids {
		if _, err := m.Delete(ctx, id, o); err != nil {
			return showRemoved(a, names[:i], err)
		}
	}
	return showRemoved(a, names, nil)
}

// showRemoved prints what a command has removed, also if an error has stopped the command.
func showRemoved(a *ui.App, removed []string, err error) error {
	if err != nil {
		for _, name := range removed {
			ui.Note(a.Err, "removed  %s", name)
		}
		return err
	}
	return a.ShowValue(map[string]any{"removed": removed}, func(t *ui.Table) {
		for _, name := range removed {
			t.Row("removed", name)
		}
	})
}

func confirmRm(ctx context.Context, a *ui.App, v *openapi.Volume) error {
	if !ui.IsTerminal(a.In) {
		return fault.Invalidf("deleting a volume needs a confirmation: run the command at a terminal, or with --yes")
	}
	ui.Note(a.Err, "This deletes the disk %s of %s with all its data.%s", v.Name, words.Size(v.SizeBytes), clonesStay(v))
	return a.Confirm(ctx, "volume's name", v.Name)
}

func clonesStay(v *openapi.Volume) string {
	if len(v.Clones) == 0 {
		return ""
	}
	return fmt.Sprintf(" Its clones stay: %s.", apicall.CloneNames(v))
}
