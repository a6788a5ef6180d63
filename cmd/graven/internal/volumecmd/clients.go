package volumecmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage"
)

func newClients(a *ui.App) *cobra.Command {
	return &cobra.Command{
		Use:   "clients NAME",
		Short: "List the clients of a published volume",
		Long: `List the machines that use a published volume, and those that it refuses.

A client has the name in its certificate, or without TLS its IP address. A host
that runs ` + "`graven volume serve`" + ` has its host name.`,
		Example: `  graven volume clients v1`,
		Args:    ui.Exactly("NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			api, err := a.Client()
			if err != nil {
				return err
			}
			all, err := findClients(cmd.Context(), api, args[0])
			if err != nil {
				return err
			}
			return showClients(a, all)
		},
	}
}

func showClients(a *ui.App, all *openapi.VolumeClients) error {
	return a.ShowValue(all, func(t *ui.Table) {
		t.Row("CLIENT", "STATE", "ADDRESS", "CONNECTED SINCE")
		for _, c := range all.Items {
			if at := c.Connection; at != nil {
				t.Row(c.Name, c.State, at.Address, t.Stamp(at.Since))
			} else {
				t.Row(c.Name, c.State, "-", "-")
			}
		}
		for _, name := range all.Dormant {
			t.Row(name, "dormant", "-", "-")
		}
	})
}

func clientsText(all *openapi.VolumeClients) string {
	texts := make([]string, len(all.Items))
	for i, c := range all.Items {
		switch texts[i] = c.Name; {
		case c.State != openapi.ClientWriter:
			texts[i] += " (" + string(c.State) + ")"
		case c.Mapping != nil: // an idle host has no connection to the gateway
			texts[i] += " (NVMe)"
		case c.Connection == nil:
			texts[i] += " (not connected)"
		}
	}
	for _, name := range all.Dormant {
		texts = append(texts, name+" (dormant)")
	}
	return cmp.Or(strings.Join(texts, ", "), "none")
}

// hasClient reports whether a volume lists a client, in any state.
func hasClient(all *openapi.VolumeClients, name string) bool {
	named := func(c openapi.VolumeClient) bool { return c.Name == name }
	return slices.ContainsFunc(all.Items, named) || slices.Contains(all.Dormant, name)
}

func mayUse(c openapi.VolumeClient) bool {
	return c.State == openapi.ClientWriter || c.State == openapi.ClientJoining
}

func noClientError(v *openapi.Volume, name string) error {
	return fmt.Errorf("volume %s has no client %q; its clients: %s", v.Name, name, clientsText(v.Clients))
}

func onClient(a *ui.App, action openapi.ClientAction, cmd *cobra.Command) *cobra.Command {
	cmd.Args = ui.Exactly("NAME", "CLIENT")
	force, hint := false, "check the name; a machine that the volume does not list needs no admission"
	if action == openapi.ClientEvict {
		cmd.Flags().BoolVar(&force, "force", false, "also evict a name that the volume does not list")
		hint = "check the name; --force refuses a machine of that name before it connects"
	}
	return withTimeout(a, cmd, func(ctx context.Context, m *manage.Manager, args []string) error {
		client := strings.TrimSpace(args[1])
		if client == "" {
			return fault.Invalidf("CLIENT is empty: `graven volume clients %s` lists the names", args[0])
		}
		v, err := m.Find(ctx, args[0])
		if err != nil {
			return err
		}
		if v.Clients != nil && !force && !hasClient(v.Clients, client) {
			return fault.WithHint(noClientError(v, client), "%s", hint)
		}
		all, err := m.ChangeClient(ctx, v.VolumeID, action, client)
		if err != nil {
			return err
		}
		return showClients(a, all)
	})
}

func newEvict(a *ui.App) *cobra.Command {
	return onClient(a, openapi.ClientEvict, &cobra.Command{
		Use:   "evict NAME CLIENT",
		Short: "Refuse a client of a published volume",
		Long: `Fence a client. When the command has succeeded, none of that client's requests
takes effect any more, wherever they wait. The client gets I/O errors, and is
refused until ` + "`graven volume admit`" + `. The command waits for the volume's gateway.`,
		Example: `  graven volume evict v1 h2`,
	})
}

func newAdmit(a *ui.App) *cobra.Command {
	return onClient(a, openapi.ClientAdmit, &cobra.Command{
		Use:   "admit NAME CLIENT",
		Short: "Let an evicted client use a volume again",
		Long: `End a client's eviction. First restart that machine, or stop the guest that has
used the volume there: it would otherwise reconnect, and write outdated data.`,
		Example: `  graven volume admit v1 h2`,
	})
}

func findClients(ctx context.Context, api *openapi.ClientWithResponses, name string) (*openapi.VolumeClients, error) {
	v, err := apicall.FindVolume(ctx, api, name)
	if err != nil {
		return nil, err
	}
	all, err := apicall.Answer[openapi.VolumeClients](api.GetVolumeClientsWithResponse(ctx,
		v.VolumeID))
	if err != nil {
		return nil, err
	}
	return &all, nil
}
