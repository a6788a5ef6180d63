package backupcmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage"
)

// The states of backups in tables.
const complete, deleted = "complete", "deleted"

// New returns the command `graven backup`.
func New(a *ui.App) *cobra.Command {
	return ui.Group("backup", "Back volumes up to S3 or a folder, and restore them",
		`Backups are incremental, compressed and encrypted. Each can be restored or
deleted on its own. A policy makes them on a schedule.

On a host with the target's file, ls, verify, rm, serve and restore --out need
no cluster. Elsewhere, an agent that has the file does the work.`,
		newCreate(a), newLs(a), newVerify(a), newRm(a), newRestore(a), newFollow(a), newServe(a))
}

func atMostOne(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	return ui.Exactly("VOLUME[@SNAPSHOT]")(cmd, args)
}

func newCreate(a *ui.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "create VOLUME[@SNAPSHOT]",
		Short: "Back a volume up now",
		Long: `Take a snapshot of all disks of a volume's guest, and back them up. The guest
keeps running. With a snapshot's name, back up that snapshot of one volume.

The backup sends what has changed since the newest backup whose snapshot the
volume still has, so keep that snapshot until the next backup.`,
		Example: "  graven backup create v1 --target offsite\n  graven backup create v1@monday",
		Args:    ui.Exactly("VOLUME[@SNAPSHOT]"),
	}
	c := newCall(a, cmd, theOnlyTarget)
	c.noWaitFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		_, n, err := c.begin(cmd.Context(), args)
		if err != nil {
			return err
		}
		made, err := c.create(cmd.Context(), n)
		return c.show(made, complete, err)
	}
	return cmd
}

func request(kind openapi.JobKind, n manage.SnapshotName) openapi.JobRequest {
	return openapi.JobRequest{Kind: kind, Volume: n.Volume, Snapshot: n.Snapshot}
}

func newLs(a *ui.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "ls [VOLUME[@SNAPSHOT]]",
		Short: "List the backups in a target",
		Long: `List the backups in a target, also those of deleted volumes and other clusters.
DATA is what a restore writes, and ADDED what the backup has sent, before
compression. The state shows only the damage that has been found so far.`,
		Example: "  graven backup ls --target offsite\n  graven backup ls v1",
		Args:    atMostOne,
	}
	c := newCall(a, cmd, theOnlyTarget)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		local, n, err := c.begin(cmd.Context(), args)
		if err != nil {
			return err
		}
		all, err := c.list(cmd.Context(), local, n)
		return c.show(all, complete, err)
	}
	return cmd
}

// list asks an agent if local is nil.
func (c *call) list(ctx context.Context, local *manage.Manager, n manage.SnapshotName) ([]openapi.Backup, error) {
	if local == nil {
		return c.listByAgent(ctx, n)
	}
	return local.ListBackups(ctx, c.target, n)
}

func (c *call) listByAgent(ctx context.Context, n manage.SnapshotName) ([]openapi.Backup, error) {
	api, err := c.Client()
	if err != nil {
		return nil, err
	}
	ctx = apiclient.WithTimeout(ctx, 10*time.Minute) // the agent reads a part of each manifest
	list, err := apicall.Answer[openapi.BackupList](api.ListBackupsWithResponse(
		ctx, c.target, &openapi.ListBackupsParams{Volume: n.Volume}))
	return slices.DeleteFunc(list.Items, func(b openapi.Backup) bool {
		return !slices.Contains([]string{"", b.Snapshot, b.BackupID}, n.Snapshot)
	}), err
}

func newVerify(a *ui.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "verify [VOLUME[@SNAPSHOT]]",
		Short: "Read backups, and find damage",
		Long: `Read and check all data of a backup, of a volume's backups, or of all backups.
The exit status is 1 if a backup is damaged. The volume's next backup then sends
the damaged regions again, and is whole.`,
		Example: "  graven backup verify --target offsite\n  graven backup verify v1@monday",
		Args:    atMostOne,
	}
	c := newCall(a, cmd, theOnlyTarget)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		var all []openapi.Backup
		local, n, err := c.begin(cmd.Context(), args)
		switch {
		case err != nil:
		case local != nil:
			all, err = local.VerifyBackups(cmd.Context(), c.target, n)
		case n.Volume != "":
			all, err = c.job(cmd.Context(), request(openapi.JobVerify, n))
		default:
			all, err = c.verifyAllByAgent(cmd.Context())
		}
		if err != nil && len(all) == 0 {
			return err
		}
		return cmp.Or(c.show(all, "intact", nil), outcomeOfVerify(all, err))
	}
	return cmd
}

// verifyAllByAgent runs one job for each series. If some jobs fail, it returns the backups of the others with an error.
func (c *call) verifyAllByAgent(ctx context.Context) (all []openapi.Backup, _ error) {
	listed, err := c.listByAgent(ctx, manage.SnapshotName{})
	if len(listed) == 0 {
		return nil, cmp.Or(err, fmt.Errorf("target %s has no backup that you may use", c.target))
	}
	slices.Reverse(listed)
	var unverified []string
	for _, b := range slices.CompactFunc(listed, func(a, b openapi.Backup) bool { return a.Series == b.Series }) {
		some, err := c.job(ctx, openapi.JobRequest{Kind: openapi.JobVerify, Volume: b.VolumeID})
		if name := ui.Printable(cmp.Or(b.Volume, b.Series)); err != nil && ctx.Err() == nil {
			ui.Note(c.Err, "%s: %s", name, ui.Printable(err.Error()))
			unverified = append(unverified, name)
		} else if err != nil {
			return nil, err
		}
		all = append(some, all...)
	}
	if len(unverified) > 0 {
		return all, fault.WithHint(fmt.Errorf("the backups of %s were not verified", words.List(unverified)),
			"`graven backup verify VOLUME` repeats the verification of one volume")
	}
	return all, nil
}

// outcomeOfVerify adds the damage to the error about the backups that were not verified, which may be nil.
func outcomeOfVerify(all []openapi.Backup, unverified error) error {
	damaged := slices.DeleteFunc(all, func(b openapi.Backup) bool { return !b.Damaged })
	if len(damaged) == 0 {
		return unverified
	}
	err := fmt.Errorf("%s can't be restored", words.Count(uint64(len(damaged)), "backup"))
	if unverified != nil {
		err = fmt.Errorf("%w; %w", err, unverified)
	}
	return fault.AddHint(err,
		"make a new backup with `graven backup create`, and delete the damaged ones with `graven backup rm`")
}

func newRm(a *ui.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "rm VOLUME[@SNAPSHOT]",
		Short: "Delete a backup, and free its space",
		Long: `Delete a backup, and the data that no other backup needs. All other backups stay
whole, and the volume keeps its snapshot. A restore of this backup fails.`,
		Example: "  graven backup rm v1@monday --target offsite\n  graven backup rm v1 --all --yes",
		Args:    ui.Exactly("VOLUME[@SNAPSHOT]"),
	}
	c := newCall(a, cmd, theOnlyTarget)
	all := cmd.Flags().Bool("all", false, "delete all backups that the volume has written")
	yes := cmd.Flags().BoolP("yes", "y", false, "with --all, don't ask")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ctx := cmd.Context()
		local, n, err := c.begin(ctx, args)
		switch {
		case err != nil:
		case *all == (n.Snapshot != ""):
			err = fault.Invalidf("name one backup as %s@SNAPSHOT, or all backups as %[1]s --all", n.Volume)
		case *all && !*yes && !ui.IsTerminal(a.In):
			err = fault.Invalidf("this deletes all backups of volume %s: add --yes", n.Volume)
		case *all && !*yes:
			err = a.ConfirmTo(ctx, "delete all its backups", deleted, "volume's name", n.Volume)
		}
		if err != nil {
			return err
		}
		var gone []openapi.Backup
		r := request(openapi.JobDeleteBackup, n)
		if r.All = *all; local != nil {
			gone, err = local.DeleteBackups(ctx, c.target, n)
		} else {
			gone, err = c.job(ctx, r)
		}
		return c.show(gone, deleted, err)
	}
	return cmd
}
