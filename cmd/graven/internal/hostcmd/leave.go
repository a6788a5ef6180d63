package hostcmd

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/cluster/manager"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
)

func (a app) newLeave() *cobra.Command {
	var force bool
	cmd := &cobra.Command{
		Use:   "leave",
		Short: "Take this host out of its cluster",
		Long: `Take this host out of its cluster: drain it, hand its seat in etcd over, stop
its services and delete its keys. Its disks keep their data.

--force is for a host that has a new address, or whose cluster is lost. It asks
no other host and drains nothing, so the cluster sees a host that is down. First
stop the host's guests. A member keeps the authority and its data of etcd, for
` + "`graven cluster restore`" + `.

Repeat the command if it was interrupted.`,
		Example: `  graven cluster leave
  graven cluster leave --force`,
		Args: ui.Exactly(),
	}
	cmd.Flags().BoolVar(&force, "force", false, "only stop this host's services and delete its keys, without telling the cluster")
	cmd.RunE = a.onHost(func(cmd *cobra.Command, h *manager.Host, _ []string) error {
		name, _, _ := h.Name() // a host that has left has none
		if !force && !h.IsLeaving() {
			r := removal{app: a, host: h}
			if err := r.leave(cmd.Context(), name); err != nil && !h.IsLeaving() { // its manager may be faster
				return err
			}
		}
		if err := h.Leave(cmd.Context(), force); err != nil {
			return fault.DefaultHint(err, "repeat the command")
		}
		if force && name != "" {
			ui.Note(a.Err, "note: on another host, `graven cluster add %[1]s --replace` lets this host join again with --keep-data, "+
				"and `graven cluster remove %[1]s --lost` gives it up", name)
		}
		if h.Machine.Has(machine.AuthorityDir) {
			ui.Note(a.Err, "note: %s still has the authority's key; if most members have left, run `graven cluster restore --keep-data`",
				machine.AuthorityDir)
		}
		return a.ShowValue(map[string]any{"left": true}, func(t *ui.Table) { t.Row("this host is not part of a cluster; its disks are unchanged") })
	})
	return cmd
}

// leave removes the host on which the command runs. The daemon goes first, since the API refuses a removed host.
func (r *removal) leave(ctx context.Context, name string) error {
	c, err := r.host.List(ctx)
	if err != nil {
		return fault.AddHint(err, "--force leaves without the cluster")
	}
	if count(c, func(l manager.Listed) bool { return l.Name != name && l.Address.IsValid() && !l.Leaving }) == 0 {
		return manager.ErrLastHost(name)
	}
	r.target, _ = c.Find(name)
	if r.client, err = r.api(r.host); err != nil {
		return err
	}
	if err := r.drain(ctx); err != nil {
		return err
	}
	if err := r.host.Machine.Services.Stop(ctx, machine.AgentUnit); err != nil {
		return err
	}
	if err := r.removeDaemon(ctx); err != nil {
		return err
	}
	return r.dismiss(ctx)
}
