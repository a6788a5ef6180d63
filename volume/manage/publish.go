package manage

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/gateway"
	"github.com/gravenio/graven/volume/gateway/socket"
)

// PublishOptions configure [Manager.Publish].
type PublishOptions struct {
	// Shared, unless nil, sets whether many clients may write at once. The volume keeps that setting.
	Shared *bool
}

// PublishResult describes a published volume.
type PublishResult struct {
	Result
	Publication openapi.Publication
	Shared      bool
}

// Publish has an agent serve a volume over the network. It returns when clients can connect, and may be repeated.
func (m *Manager) Publish(ctx context.Context, name string, o PublishOptions) (_ *PublishResult, err error) {
	defer classify(ctx, &err)
	c := m.begin()
	v, err := c.Find(ctx, name)
	if err != nil {
		return nil, err
	}
	if _, err := apicall.Checked(c.API.PublishVolumeWithResponse(gateway.Patient(ctx), v.VolumeID,
		openapi.PublishRequest{Shared: o.Shared})); err != nil {
		return nil, gateway.HintAtPublication(err, v.Name)
	}
	for begun, said := time.Now(), ""; ; {
		now, err := c.Find(ctx, v.VolumeID)
		switch p := now.Publication; {
		case err != nil:
		case p == nil && time.Since(begun) > staleTime:
			return nil, fmt.Errorf("volume %s was unpublished meanwhile", v.Name)
		case p == nil:
		case p.State == openapi.PublicationServing:
			return &PublishResult{resultOf(c, &v), *p, now.Clients != nil && now.Clients.Shared}, nil
		case p.Problem != said && p.Problem != "":
			said = p.Problem
			c.Feedback.Waiting("the volume has no gateway yet: " + said)
		}
		if err = cmp.Or(err, wait.Sleep(ctx, wait.PollPause(begun))); err != nil {
			return nil, fault.WithHint(err, "the volume stays published; `graven volume show %s` shows its gateway", v.Name)
		}
	}
}

// staleTime is how long another API server may show a volume as it was before a change.
const staleTime = 5 * time.Second

// UnpublishOptions configure [Manager.Unpublish].
type UnpublishOptions struct {
	// Force evicts the volume's clients. Without it, a volume with clients is refused.
	Force bool
}

// Unpublish stops the gateway of a published volume. It is no error if the volume is not published.
func (m *Manager) Unpublish(ctx context.Context, name string, o UnpublishOptions) (_ *Result, err error) {
	defer classify(ctx, &err)
	c := m.begin()
	v, err := c.Find(ctx, name)
	if err != nil {
		return nil, err
	}
	for {
		_, err := apicall.Checked(c.API.UnpublishVolumeWithResponse(gateway.Patient(ctx), v.VolumeID,
			&openapi.UnpublishVolumeParams{Force: o.Force}))
		if err == nil {
			return new(resultOf(c, &v)), nil
		}
		if !c.WaitsForGateway(ctx, err) {
			return nil, gateway.HintAtPublication(err, v.Name)
		}
	}
}

// ChangeClient evicts, admits or names a client of a published volume; "" is this host. It returns the clients when the volume's
// gateway has confirmed the change: from then on, no request of a client that has lost the disk takes effect.
func (m *Manager) ChangeClient(ctx context.Context, name string, action openapi.ClientAction, client string) (_ *openapi.VolumeClients, err error) {
	defer classify(ctx, &err)
	c := m.begin()
	v, err := c.Find(ctx, name)
	if err != nil {
		return nil, err
	}
	return c.ChangeClient(ctx, v.VolumeID, action, cmp.Or(client, c.Hostname))
}

// changeHostAsClient is AddHost and RemoveHost for a published volume, whose hosts are its clients.
func changeHostAsClient(ctx context.Context, c *gateway.Cluster, v *openapi.Volume, action openapi.ClientAction, host string) (*HostsResult, error) {
	all, err := c.ChangeClient(ctx, v.VolumeID, action, host)
	if err != nil {
		return nil, err
	}
	return &HostsResult{Result: resultOf(c, v), Host: host, Hosts: v.Hosts, Clients: all}, nil
}

// serveByProxy is Serve for a published volume.
func (m *Manager) serveByProxy(ctx context.Context, name string, o GatewayOptions, ready func(Served) error) error {
	b, err := m.begin().LocalProxy(ctx, name,
		gateway.ServerOptions{Socket: o.Socket, SocketUser: o.SocketUser, Takeover: o.Takeover, Attached: o.Attached})
	if err != nil {
		return err
	}
	both, ctx := errgroup.WithContext(ctx)
	both.Go(func() error { return b.Run(ctx) })
	if v := &b.Record; ready != nil {
		both.Go(func() error {
			return ready(Served{Volume: v.Name, Socket: b.Socket(), URI: socket.Export{Volume: v.Name, Socket: b.Socket()}.URI(), Size: v.SizeBytes, Open: true, Published: true})
		})
	}
	return both.Wait()
}
