package hostcmd

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/cluster/manager"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
)

func (a app) newBackup() *cobra.Command {
	return &cobra.Command{
		Use:   "backup",
		Short: "Save etcd on this host now",
		Long: `Save etcd on this host now, beside the automatic backups in
` + machine.BackupDir + `. A backup has the cluster's records and the keys
that sign grants, but no data of volumes.`,
		Example: `  graven cluster backup`,
		Args:    ui.Exactly(),
		RunE: a.onHost(func(cmd *cobra.Command, h *manager.Host, _ []string) error {
			b, err := h.SaveBackup(cmd.Context())
			if err != nil {
				return err
			}
			if target, _ := h.BackupTarget(cmd.Context(), nil); target != "" { // the backup is saved anyway
				if err := h.CopyBackup(cmd.Context(), b, target); err != nil {
					err = fmt.Errorf("%s is saved, but target %s has not got it: %w", b.File, target, err)
					return fault.DefaultHint(err, "make the target available, and repeat the command")
				}
			}
			return a.ShowValue(b, func(t *ui.Table) { t.Row(b.File) })
		}),
	}
}

func (a app) newRestore() *cobra.Command {
	var r manager.Restore
	var host hostFlags
	var yes bool
	cmd := &cobra.Command{
		Use:   "restore [FILE]",
		Short: "Restore etcd after it has lost its majority",
		Long: `Restore etcd after most of its members are permanently lost. Run the command on
one host that was a member. Without FILE it takes the newest state it finds:
the data of this host's member, or a backup on any host that is up. The other
hosts become members again by themselves, and guests keep running.

If all members are lost, run the command on a new host with --kit, which takes
the newest backup in the kit's targets; or with a backup and your copy of the
authority's folder. It takes the flags of ` + "`graven cluster join`" + `.

The cluster forgets all changes after that state. Switch off the hosts that this
host can't reach. Repeat the command if it was interrupted.`,
		Example: `  graven cluster restore
  graven cluster restore --from-backup --yes
  graven cluster restore --kit site.kit --keep-data
  graven cluster restore etcd.db --authority ./authority --keep-data`,
		Args: ui.Exactly("[FILE]"),
	}
	cmd.Flags().BoolVar(&r.FromBackup, "from-backup", false,
		"take the newest backup, even if this host's member has newer data, etcd works, or a kit's target is lost")
	cmd.Flags().StringVar(&r.Authority, "authority", "", "`FOLDER` with a copy of "+machine.AuthorityDir+", for a host that was not a member")
	openKit := a.kitFlags(cmd.Flags(), "take the authority, the keys and a backup by this recovery kit's `FILE`")
	generation := cmd.Flags().Int64("generation", 0,
		"with --kit: take the backups of the generation with this `NUMBER`, if etcd was restored since the kit")
	host.register(cmd.Flags())
	cmd.Flags().BoolVarP(&yes, "yes", "y", false, "don't ask for a confirmation")
	cmd.RunE = a.onHost(func(cmd *cobra.Command, h *manager.Host, args []string) error {
		if len(args) > 0 {
			r.File = args[0]
		}
		var err error
		if r.Setup, err = host.setup(cmd.Context(), a.App); err != nil {
			return err
		}
		if r.Authority != "" && cmd.Flags().Changed("kit") {
			return fault.Invalidf("--authority and --kit exclude each other")
		}
		if cmd.Flags().Changed("generation") {
			r.Generation = generation
		}
		if r.Generation != nil && (r.File != "" || !cmd.Flags().Changed("kit")) {
			return fault.Invalidf("--generation chooses among a kit's backups: add --kit, and name no file")
		}
		k, err := openKit(cmd.Context())
		if err != nil {
			return err
		}
		restore := func() error { return h.Restore(cmd.Context(), r) }
		if k != nil {
			restore = func() error { return h.RestoreFromKit(cmd.Context(), r, k) }
		}
		r.Warn = a.warn
		r.Confirm = func(s manager.Source) error { return a.confirmRestore(cmd.Context(), s, yes) }
		if err := a.setUp(cmd.Context(), h, restore); err != nil {
			return err
		}
		ui.Note(a.Err, "note: `graven cluster add HOST --replace` lets a reinstalled host join, and `graven cluster remove HOST --lost` gives one up")
		ui.Note(a.Err, "note: `graven status` lists what etcd has forgotten; see \"After a restore\" in docs/operate/etcd.md")
		return nil
	})
	return cmd
}

func (a app) confirmRestore(ctx context.Context, s manager.Source, yes bool) error {
	if s.Member {
		ui.Note(a.Err, "This restores etcd from the data of this host's member. The cluster forgets the changes that this member has missed.")
	} else {
		ui.Note(a.Err, "This restores etcd from the backup of %s on %s. The cluster forgets all later changes.", words.TimeIn(s.Time, a.Zone()), s.Host)
	}
	switch {
	case yes:
		return nil
	case !ui.IsTerminal(a.In):
		return fault.Invalidf("a restore needs a confirmation: run the command at a terminal, or with --yes")
	}
	return a.ConfirmTo(ctx, "go on", "restored", "word restore", "restore")
}
