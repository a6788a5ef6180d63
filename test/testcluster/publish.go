package testcluster

import (
	"context"
	"log/slog"
	"net"

	"github.com/gravenio/graven/agent/publisher"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage"
)

// EndGateway ends the gateway of a published volume under its clients. Its agent starts the next one.
func (c *Cluster) EndGateway(volumeID string) {
	if stored, ok := c.gateways.Load(volumeID); ok {
		if end, ok := stored.(context.CancelFunc); ok {
			end()
		}
	}
}

// publish serves published volumes, with gateways in this process.
func (c *Cluster) publish(ctx context.Context, daemonID string) error {
	const anyPort = "127.0.0.1:0"
	client, err := c.Connect(daemonID)
	if err != nil {
		return err
	}
	defer client.Close()
	ln, err := net.Listen("tcp", anyPort)
	if err != nil {
		return err
	}
	return publisher.Run(ctx, publisher.Options{
		API: client.API(), DaemonID: daemonID, Listener: ln, Logger: slog.New(slog.DiscardHandler),
		Announce: openapi.ProxyAnnouncement{Proxy: openapi.Proxy{Address: ln.Addr().String()}, Gateways: 16},
		NVMe:     func() (publisher.NVMe, error) { return publisher.NVMe{Listen: anyPort}, nil },
		Gateway: func(ctx context.Context, a publisher.Assignment) error {
			ctx, end := context.WithCancel(ctx)
			defer end()
			c.gateways.Store(a.VolumeID, end)
			return c.asAgent(daemonID, func(m *manage.Manager) error {
				agent := manage.AgentOptions{DaemonID: daemonID, TransferListen: anyPort}
				return m.Host(ctx, manage.HostOptions{
					Agent: agent, VolumeID: a.VolumeID, EntryID: a.EntryID, Socket: a.Socket, Listen: anyPort,
					Watermark: a.Watermark,
				})
			})
		},
	})
}
