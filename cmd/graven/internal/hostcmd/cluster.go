package hostcmd

import (
	"log/slog"
	"strings"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/cluster/manager"
	"github.com/gravenio/graven/cmd/graven/internal/clustercmd"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/settings"
	"github.com/gravenio/graven/openapi"
)

// app is what the commands share.
type app struct {
	*ui.App
	machine func() (*machine.Machine, error)
}

// New returns the command `graven cluster`, for the machine that find returns.
func New(a *ui.App, find func() (*machine.Machine, error)) *cobra.Command {
	c := app{a, find}
	return ui.Group("cluster", "Set up a cluster, and add and remove its hosts",
		`Set up a cluster, and add and remove its hosts. Run these commands as root, on
hosts that have systemd and Graven's package. The hosts then run etcd, API
servers and agents with TLS, renew their certificates, and save etcd daily.
See docs/operate/deployment.md.`,
		c.newInit(), c.newAdd(), c.newJoin(), c.newLs(), c.newSet(), c.newDisk(), c.newMaintenance(), c.newTarget(),
		c.newRemove(), c.newLeave(), c.newBackup(), c.newRestore(), c.newKit(),
		ui.SameAs(clustercmd.NewStatus(a), "status"))
}

// onHost returns the function of a command that works on this host.
func (a app) onHost(run func(cmd *cobra.Command, h *manager.Host, args []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		m, err := a.machine()
		if err != nil {
			return err
		}
		return run(cmd, a.hostOn(m), args)
	}
}

func (a app) hostOn(m *machine.Machine) *manager.Host {
	return &manager.Host{Machine: m, Version: a.Build.Version, Logger: slog.New(slog.DiscardHandler)}
}

// api returns a client of the API of the host's own cluster, whatever the flags and variables name.
func (a app) api(h *manager.Host) (*openapi.ClientWithResponses, error) {
	given, err := settings.ReadFile(h.Machine.Path(machine.AdminFile), nil)
	if err != nil {
		return nil, err
	}
	value := func(name string) string { return strings.Join(given[name].Texts, ",") }
	a.Endpoints = value("api")
	a.Credentials = ui.Credentials{Files: identity.Files{CA: value("tls-ca"), Cert: value("tls-cert"), Key: value("tls-key")}}
	return a.Client()
}
