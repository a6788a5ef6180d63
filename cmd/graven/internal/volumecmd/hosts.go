package volumecmd

import (
	"context"
	"fmt"
	"strings"

	"github.com/google/uuid"
	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/limits"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage"
)

const onPublished = `

On a published volume, the command acts on the client that --hostname names.`

func newTakeover(a *ui.App) *cobra.Command {
	var host string
	var ifFree bool
	cmd := &cobra.Command{
		Use:   "takeover NAME",
		Short: "Pin a volume to this host, and take it from any other host",
		Long: `Pin a volume to this host. Only a gateway on this host can open it, until
` + "`graven volume release`" + ` or another host's takeover. Then start the gateway
here, unless it is already waiting.

Use it when the volume's host is lost. A guest that still runs there gets I/O
errors from then on, so it can't damage the disk, even if its host comes back.
To move a running guest, use ` + "`graven volume join`." + onPublished,
		Example: `  graven volume takeover v1
  graven volume takeover v1 --if-free  # before an ordinary start of its guest`,
		Args: ui.Exactly("NAME"),
	}
	ui.HostnameFlag(cmd.Flags(), &host)
	cmd.Flags().BoolVar(&ifFree, "if-free", false, "fail if another host has the volume")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if ifFree {
			return addHost(cmd.Context(), a, args[0], host, openapi.HostEnter)
		}
		return addHost(cmd.Context(), a, args[0], host, openapi.HostTakeover)
	}
	return cmd
}

func newJoin(a *ui.App) *cobra.Command {
	var host string
	cmd := &cobra.Command{
		Use:   "join NAME",
		Short: "Prepare this host for a live migration of a volume's guest",
		Long: `Add this host to the host list of a volume that is served on another host. Run
the command on the target of a live migration, then start the gateway there, and
migrate the guest.

The target's gateway reads through the source's gateway. The guest's first write
on this host brings the volume here, and the other host can't write from then
on. Afterwards, stop the gateway on the host that the guest is not on, and run
` + "`graven volume release`" + ` there, whether the migration has succeeded or not.` + onPublished,
		Example: `  graven volume join v1`,
		Args:    ui.Exactly("NAME"),
	}
	ui.HostnameFlag(cmd.Flags(), &host)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return addHost(cmd.Context(), a, args[0], host, openapi.HostJoin)
	}
	return cmd
}

func addHost(ctx context.Context, a *ui.App, name, host string, action openapi.HostAction) error {
	host, err := limits.Hostname(host)
	if err != nil {
		return err
	}
	m, err := a.Volumes(ui.TransportFlags{})
	if err != nil {
		return err
	}
	r, err := m.AddHost(ctx, name, host, action)
	if err != nil {
		return err
	}
	return showHosts(a, r)
}

func newRelease(a *ui.App) *cobra.Command {
	var host, entry string
	cmd := &cobra.Command{
		Use:   "release NAME",
		Short: "Remove this host from a volume's host list",
		Long: `Remove this host from a volume's list of hosts, after its guest and its gateway
were stopped here. Any host can then have the volume. It is no error if this
host is not listed. But --hostname must name a listed host, if there is any.

Release a host that is lost before you roll back, import into, shrink, recover,
rename or delete its volume.

A script that may run late should pass --entry with the ID that
` + "`graven volume join`" + ` or ` + "`graven volume takeover`" + ` has printed. The command then
does nothing if the volume has returned to this host in the meantime.` + onPublished,
		Example: `  graven volume release v1
  graven volume release v1 --hostname h2  # for another host`,
		Args: ui.Exactly("NAME"),
	}
	ui.HostnameFlag(cmd.Flags(), &host)
	cmd.Flags().StringVar(&entry, "entry", "", "release only the entry with this `ID`")
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		if host, err = limits.Hostname(host); err != nil {
			return err
		}
		if cmd.Flags().Changed("entry") {
			id, err := uuid.Parse(strings.TrimSpace(entry))
			if err != nil {
				return fault.Invalidf("--entry is %.80q: must be the ID that `graven volume join` or `graven volume takeover` has printed", entry)
			}
			entry = id.String()
		}
		m, err := a.Volumes(ui.TransportFlags{})
		if err != nil {
			return err
		}
		var r *manage.HostsResult
		if _, isSetting := a.Given["hostname"]; cmd.Flags().Changed("hostname") && !isSetting && entry == "" {
			r, err = releaseNamed(cmd.Context(), m, args[0], host)
		} else {
			r, err = m.RemoveHost(cmd.Context(), args[0], host, entry)
		}
		if err != nil {
			return err
		}
		return showHosts(a, r)
	}
	return cmd
}

// releaseNamed releases a host whose name the user has typed. It fails if that leaves the volume to another name.
func releaseNamed(ctx context.Context, m *manage.Manager, name, host string) (*manage.HostsResult, error) {
	v, err := m.Find(ctx, name)
	if err != nil {
		return nil, err
	}
	all := v.Clients
	if v.Publication != nil && all != nil && len(all.Items)+len(all.Dormant) > 0 && !hasClient(all, host) {
		return nil, noClientError(v, host)
	}
	r, err := m.RemoveHost(ctx, v.VolumeID, host, "")
	if err == nil && r.Clients == nil && r.EntryID == "" && len(r.Hosts) > 0 {
		return nil, fmt.Errorf("volume %s does not list host %q, and stays with %s", v.Name, host, listedText(r.Hosts))
	}
	return r, err
}

// hostsResult is what the commands for a volume's hosts print.
type hostsResult struct {
	Volume  string                 `json:"volume"`
	Host    string                 `json:"host"`
	EntryID string                 `json:"entry_id,omitempty"` // that was added or removed
	Hosts   []openapi.VolumeHost   `json:"hosts"`
	Clients *openapi.VolumeClients `json:"clients,omitempty"`
}

func showHosts(a *ui.App, r *manage.HostsResult) error {
	return a.ShowValue(hostsResult{r.Volume, r.Host, r.EntryID, r.Hosts, r.Clients}, func(t *ui.Table) {
		t.Row("volume", r.Volume)
		if r.Clients != nil {
			t.Row("clients", clientsText(r.Clients))
			return
		}
		t.Row("host", listedText(r.Hosts))
		if r.EntryID != "" {
			t.Row("entry", r.EntryID)
		}
	})
}

func listedText(hosts []openapi.VolumeHost) string {
	switch {
	case len(hosts) == 0:
		return "none"
	case len(hosts) > 1:
		return hosts[0].Host + ", migrating to " + hosts[1].Host
	case hosts[0].Pinned:
		return hosts[0].Host + ", pinned"
	}
	return hosts[0].Host
}
