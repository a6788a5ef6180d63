package hostcmd

import (
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cluster/manager"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/files/smallfile"
	"github.com/gravenio/graven/internal/volumes/targetfile"
)

func (a app) newTarget() *cobra.Command {
	return ui.Group("target", "Give the file of a backup target to all hosts",
		`Give the file of a backup target to all hosts, also to those that are down or
join later. The file goes from host to host over TLS, and never through etcd.`,
		a.newTargetAdd(), a.newTargetLs(), a.newTargetRm())
}

func (a app) newTargetAdd() *cobra.Command {
	return &cobra.Command{
		Use:   "add NAME|FILE",
		Short: "Give a target to all hosts",
		Long: `Give a target to all hosts: this host's ` + targetfile.Default.Path("NAME") + `, or any
other file, after which the target is named. Repeat the command after you have
changed the file's S3 keys. If the target is a folder, each host also lets its
agent's service write there.

Then create a recovery kit. Until a kit has the target's key, the cluster raises
the alarm kit-outdated.`,
		Example: `  graven cluster target add offsite
  graven cluster target add /media/safe/offsite.yaml`,
		Args: ui.Exactly("NAME|FILE"),
		RunE: a.onHost(func(cmd *cobra.Command, h *manager.Host, args []string) error {
			path := args[0]
			name := strings.TrimSuffix(filepath.Base(path), ".yaml")
			if name == path {
				path = h.Machine.Path(targetfile.Default.Path(name))
			}
			content, err := smallfile.Read(path, smallfile.MaxSecret)
			if err != nil {
				return fault.WithHint(err, "create the target on this host first, or name its file")
			}
			late, err := h.GiveSecret(cmd.Context(), manager.Target.Named(name), content)
			if err != nil {
				return err
			}
			a.WarnLate(late)
			ui.Note(a.Err, "note: the last step is `graven cluster kit create FILE` on a member's host: without a kit "+
				"outside the cluster, the key of all backups is lost with the hosts")
			return a.ShowValue(map[string]any{"target": name}, func(t *ui.Table) { t.Row("added", name) })
		}),
	}
}

func (a app) newTargetLs() *cobra.Command {
	return &cobra.Command{
		Use:     "ls",
		Short:   "List the targets that all hosts get",
		Example: `  graven cluster target ls`,
		Args:    ui.Exactly(),
		RunE: a.onHost(func(cmd *cobra.Command, h *manager.Host, _ []string) error {
			names, err := h.Secrets(cmd.Context(), manager.Target)
			if err != nil {
				return err
			}
			return a.ShowValue(map[string]any{"items": names}, func(t *ui.Table) {
				t.Row("TARGET", "FILE")
				for _, name := range names {
					t.Row(name, targetfile.Default.Path(name))
				}
			})
		}),
	}
}

func (a app) newTargetRm() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "rm NAME",
		Short: "Delete a target's file on all hosts",
		Long: `Delete a target's file on all hosts. The backups stay in the target, but only
your own copy of the file can read them.`,
		Example: `  graven cluster target rm offsite`,
		Args:    ui.Exactly("NAME"),
	}
	yes := cmd.Flags().BoolP("yes", "y", false, "don't ask for a confirmation")
	cmd.RunE = a.onHost(func(cmd *cobra.Command, h *manager.Host, args []string) error {
		name := args[0]
		if !*yes {
			ui.Note(a.Err, "Without your own copy of its file, the backups in target %s can never be read again.", name)
			if !ui.IsTerminal(a.In) {
				return fault.Invalidf("the removal needs a confirmation: run the command at a terminal, or with --yes")
			}
			if err := a.Confirm(cmd.Context(), "target's name", name); err != nil {
				return err
			}
		}
		late, err := h.TakeSecret(cmd.Context(), manager.Target.Named(name))
		if err != nil {
			return err
		}
		a.WarnLate(late)
		return a.ShowRemoved("target", name)
	})
	return cmd
}
