package main

import (
	"github.com/spf13/cobra"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/rdmaio/verbs"
)

func newSnapshot(a *app) *cobra.Command {
	return group("snapshot", "Take snapshots of volumes, and roll back to them", "",
		newSnapshotCreate(a), newSnapshotLs(a), newSnapshotRm(a), newSnapshotRollback(a))
}

func newSnapshotCreate(a *app) *cobra.Command {
	fl := serveFlags{replaceAfter: defaultReplaceAfter}
	cmd := &cobra.Command{
		Use:   "create VOLUME@SNAPSHOT",
		Short: "Take a snapshot of a volume",
		Long: `Take a snapshot: a read-only image of the volume, with every write that has been
acknowledged. It takes a moment, and no space until the disk changes.

While a guest uses the disk, the snapshot is crash-consistent, like a disk after
a power cut. For clean file systems, freeze them first.

A volume that no gateway serves is opened for this, so its store must be
reachable from this host. The command then waits until the store has the
snapshot, for up to half a minute. If the volume has the format of an older
release, it is upgraded first, as by ` + "`graven volume upgrade`.",
		Example: `  graven volume snapshot create v1@monday
  graven volume snapshot create v1@$(date +%FT%H:%M)`,
		Args: exactly("VOLUME@SNAPSHOT"),
	}
	fl.way.register(cmd.Flags(), verbs.Auto)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		n, err := newSnapshotName(args[0])
		if err != nil {
			return err
		}
		c, err := a.snapshotsOf(cmd.Context(), fl, n.volume)
		if err != nil {
			return err
		}
		made, err := c.create(cmd.Context(), n.snapshot)
		if err != nil {
			return c.explain(err, n.snapshot)
		}
		return a.showValue(made, func(t *table) {
			t.row("snapshot", snapshotName{c.volume.Name, made.Name})
			t.row("snapshot ID", made.SnapshotID)
			t.row("size", humanSize(made.SizeBytes))
			t.row("created", t.stamp(made.CreatedAt))
		})
	}
	return cmd
}

func newSnapshotLs(a *app) *cobra.Command {
	return &cobra.Command{
		Use:   "ls VOLUME",
		Short: "List the snapshots of a volume, the oldest first",
		Long: `List the snapshots of a volume, the oldest first. FREES is the space that only
this snapshot holds, and that its deletion would free. Space that two snapshots
share is freed when both are deleted. Objects that a clone needs stay whole, so
FREES is a lower bound for a snapshot that precedes a snapshot with clones.`,
		Example: `  graven volume snapshot ls v1`,
		Args:    exactly("VOLUME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if n, err := parseSnapshotName(args[0]); err == nil {
				return usagef("%q is a snapshot: name only its volume, %s", args[0], n.volume)
			}
			api, err := a.client()
			if err != nil {
				return err
			}
			v, err := findVolume(cmd.Context(), api, args[0])
			if err != nil {
				return err
			}
			rsp, err := checked(api.ListSnapshotsWithResponse(cmd.Context(), v.VolumeID))
			if err != nil {
				return olderServer(err)
			}
			list, err := decoded[openapi.SnapshotList](rsp.Body)
			if err != nil {
				return err
			}
			return a.show(rsp.Body, func(t *table) {
				t.row("SNAPSHOT", "CREATED", "SIZE", "FREES")
				for _, s := range list.Items {
					t.row(snapshotName{v.Name, s.Name}, t.stamp(s.CreatedAt), humanSize(s.SizeBytes), humanSize(s.AloneBytes))
				}
			})
		},
	}
}

func newSnapshotRm(a *app) *cobra.Command {
	fl := serveFlags{replaceAfter: defaultReplaceAfter}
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
		Args: func(cmd *cobra.Command, args []string) error {
			return exactly("VOLUME@SNAPSHOT")(cmd, args[:min(1, len(args))])
		},
	}
	fl.way.register(cmd.Flags(), verbs.Auto)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		names := make(map[string][]string) // by volume
		var volumes []string
		for _, arg := range args {
			n, err := parseSnapshotName(arg)
			if err != nil {
				return err
			}
			if names[n.volume] == nil {
				volumes = append(volumes, n.volume)
			}
			names[n.volume] = append(names[n.volume], n.snapshot)
		}
		removed := []string{}
		for _, volume := range volumes {
			c, err := a.snapshotsOf(cmd.Context(), fl, volume)
			if err == nil {
				err = c.remove(cmd.Context(), names[volume], func(name string) { removed = append(removed, volume+"@"+name) })
			}
			if err != nil {
				for _, name := range removed {
					note(a.err, "removed  %s", name)
				}
				return err
			}
		}
		return a.showValue(map[string]any{"removed": removed}, func(t *table) {
			for _, name := range removed {
				t.row("removed", name)
			}
		})
	}
	return cmd
}

func newSnapshotRollback(a *app) *cobra.Command {
	var yes bool
	fl := serveFlags{replaceAfter: defaultReplaceAfter}
	cmd := &cobra.Command{
		Use:   "rollback VOLUME@SNAPSHOT",
		Short: "Roll a volume back to a snapshot",
		Long: `Roll a volume back to a snapshot. All later writes are lost, unless another
snapshot has them. All snapshots stay, including newer snapshots. To be able to
undo the rollback, take a snapshot first.

Stop the guest and then the volume's gateway first: a running guest has parts of
the newer disk in its caches, and would corrupt its file systems. The command
refuses while a guest or an attached disk on any host may wait for a gateway. If
that host is lost, run ` + "`graven volume release`" + ` for it first.`,
		Example: `  graven volume snapshot create v1@before
  graven volume snapshot rollback v1@monday
  graven volume snapshot rollback v1@monday --yes  # in a script`,
		Args: exactly("VOLUME@SNAPSHOT"),
	}
	cmd.Flags().BoolVar(&yes, "yes", false, "don't ask")
	fl.way.register(cmd.Flags(), verbs.Auto)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ctx := cmd.Context()
		n, err := parseSnapshotName(args[0])
		if err != nil {
			return err
		}
		c, err := a.snapshotsOf(ctx, fl, n.volume)
		if err != nil {
			return err
		}
		if err := c.mayRollBack(); err != nil {
			return err
		}
		to, err := c.find(ctx, n.snapshot)
		if err != nil {
			return err
		}
		if !yes {
			if !isTerminal(a.in) {
				return usagef("rolling a volume back needs a confirmation: run the command at a terminal, or with --yes")
			}
			note(a.err, "This makes the disk %s what it was at %s. All later writes are lost, unless another snapshot has them.",
				c.volume.Name, stampIn(to.CreatedAt, a.zone()))
			if err := a.confirmTo(ctx, "roll it back", "changed", "volume's name", c.volume.Name); err != nil {
				return err
			}
		}
		if err := c.rollBack(ctx, to); err != nil {
			return err
		}
		note(a.err, "All snapshots are still there, including newer snapshots. Start the volume's gateway again, and then the guest.")
		return a.showValue(map[string]any{"volume": c.volume.Name, "rolled_back_to": to.Name}, func(t *table) {
			t.row("volume", c.volume.Name)
			t.row("rolled back to", to.Name)
		})
	}
	return cmd
}
