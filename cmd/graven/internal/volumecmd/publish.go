package volumecmd

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/gateway/socket"
	"github.com/gravenio/graven/volume/manage"
)

func sharedFlag(cmd *cobra.Command) (value func() *bool) {
	shared := cmd.Flags().Bool("shared", false, "publish the volume for many writers at once, such as the nodes of a cluster file system; --shared=false ends sharing")
	return func() *bool {
		if !cmd.Flags().Changed("shared") {
			return nil
		}
		return shared
	}
}

// withTimeout completes a command that waits for the gateway of a published volume.
func withTimeout(a *ui.App, cmd *cobra.Command, run func(ctx context.Context, m *manage.Manager, args []string) error) *cobra.Command {
	var timeout time.Duration
	ui.TimeoutFlag(cmd.Flags(), &timeout)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ctx, cancel := ui.WithTimeout(cmd.Context(), timeout)
		defer cancel()
		m, err := a.Volumes(ui.TransportFlags{})
		if err != nil {
			return err
		}
		return run(ctx, m, args)
	}
	return cmd
}

func newPublish(a *ui.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "publish NAME",
		Short: "Serve a volume over the network, to machines without Graven",
		Long: `Have an agent run the volume's gateway. Another agent takes over if that one is
lost, drained or stopped. Clients connect to any agent that has --nbd-listen.
The command prints how QEMU, libvirt, nbd-client and nbdcopy use the volume;
repeat it to see these lines again.

One client has the volume at a time, until it disconnects in order. With
--shared, many clients write at once. They must coordinate their writes, as a
cluster file system does: ext4 or XFS on two machines destroys its data.`,
		Example: `  graven volume publish v1
  graven volume publish v1 --shared`,
		Args: ui.Exactly("NAME"),
	}
	shared := sharedFlag(cmd)
	return withTimeout(a, cmd, func(ctx context.Context, m *manage.Manager, args []string) error {
		r, err := m.Publish(ctx, args[0], manage.PublishOptions{Shared: shared()})
		if err != nil {
			return err
		}
		at := socket.Remote{Volume: r.Volume, Shared: r.Shared}
		if proxies := r.Publication.Proxies; len(proxies) > 0 {
			at.Proxy = proxies[0]
		}
		return a.ShowValue(map[string]any{"volume": r.Volume, "uri": at.URI(), "shared": r.Shared, "publication": r.Publication}, func(t *ui.Table) {
			t.Row(fmt.Sprintf("volume %s is published at %s, %s", r.Volume, at.URI(), sharingText(r.Shared)))
			t.Row("Its gateway is on agent " + r.Publication.DaemonID + ". Clients can connect to " + proxiesText(&r.Publication) + ".")
			t.Row(ui.Lines(strings.TrimSuffix(at.Clients(), "\n")))
		})
	})
}

func newUnpublish(a *ui.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "unpublish NAME",
		Short: "Stop serving a volume over the network",
		Long: `Stop the gateway of a published volume. Stop its clients first. A volume must be
unpublished before it is rolled back, imported into, shrunk, renamed or deleted.`,
		Example: `  graven volume unpublish v1`,
		Args:    ui.Exactly("NAME"),
	}
	force := cmd.Flags().Bool("force", false, "evict its clients; they stay refused until they are admitted")
	return withTimeout(a, cmd, func(ctx context.Context, m *manage.Manager, args []string) error {
		r, err := m.Unpublish(ctx, args[0], manage.UnpublishOptions{Force: *force})
		if err != nil {
			return err
		}
		return a.ShowValue(map[string]any{"volume": r.Volume}, func(t *ui.Table) { t.Row("volume " + r.Volume + " is not published") })
	})
}

// share sets whether a volume is shared, which publishes it, and reads its record again. It leaves an unshared volume alone.
func share(ctx context.Context, m *manage.Manager, v *openapi.Volume, shared *bool) error {
	if shared == nil || !*shared && !isShared(v) {
		return nil
	}
	if _, err := m.Publish(ctx, v.VolumeID, manage.PublishOptions{Shared: shared}); err != nil {
		return err
	}
	now, err := m.Find(ctx, v.VolumeID)
	if err == nil {
		*v = *now
	}
	return err
}

func isShared(v *openapi.Volume) bool { return v.Clients != nil && v.Clients.Shared }

func sharingText(shared bool) string {
	if shared {
		return "shared by many writers"
	}
	return "for one client at a time"
}

func proxiesText(p *openapi.Publication) string {
	all := make([]string, len(p.Proxies))
	for i, at := range p.Proxies {
		all[i] = at.Address
	}
	return cmp.Or(strings.Join(all, ", "), "none")
}

func publicationRows(t *ui.Table, v *openapi.Volume) {
	if p := v.Publication; p != nil {
		t.Row("published", sharingText(isShared(v))+"; "+cmp.Or(p.Problem, fmt.Sprintf("%s on agent %s", p.State, p.DaemonID)))
		t.Row("proxies", proxiesText(p))
	} else if isShared(v) {
		t.Row("shared", "when it is published")
	}
	if v.Clients != nil {
		t.Row("clients", clientsText(v.Clients))
	}
	mappingRows(t, v)
}
