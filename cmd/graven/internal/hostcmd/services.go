package hostcmd

import (
	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/cluster/manager"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
)

// NewManager returns the command `graven manager`, for the machine that find returns.
func NewManager(a *ui.App, find func() (*machine.Machine, error)) *cobra.Command {
	var level string
	cmd := &cobra.Command{
		Use:   "manager",
		Short: "Run the manager of a host that `graven cluster` has set up",
		Long: `Run the manager of a host that ` + "`graven cluster`" + ` has set up. The manager renews
the host's certificates, admits new hosts, moves the seats in etcd, and saves
and defragments etcd. It runs as root, in the service graven-manager. Volumes
and the API work without it.`,
		Example: `  graven manager --log-level debug`,
		Args:    ui.Exactly(),
	}
	cmd.Flags().StringVar(&level, "log-level", "info", "lowest `LEVEL` to log: debug, info, warn or error")
	ui.AsSettings(cmd.Flags())
	cmd.RunE = app{a, find}.onHost(func(cmd *cobra.Command, h *manager.Host, _ []string) (err error) {
		if h.Logger, err = ui.NewLogger(a.LogTo(), level); err != nil {
			return err
		}
		return h.Run(cmd.Context(), ui.NotifyReady)
	})
	return cmd
}

// NewEtcd returns the command `graven etcd`.
func NewEtcd() *cobra.Command {
	var file string
	cmd := &cobra.Command{
		Use:   "etcd",
		Short: "Run a member of etcd",
		Long: `Run a member of the etcd that is built into Graven, with etcd's own
configuration file. On the hosts of ` + "`graven cluster`" + `, the service graven-etcd
runs this command.`,
		Example: `  graven etcd --config-file /etc/graven/etcd/etcd.yaml`,
		Args:    ui.Exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return manager.RunEtcd(cmd.Context(), file, ui.NotifyReady)
		},
	}
	cmd.Flags().StringVar(&file, "config-file", machine.EtcdFile, "etcd's configuration `FILE`")
	return cmd
}
