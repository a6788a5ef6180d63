package manage_test

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"testing"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/faultproxy"
	"github.com/gravenio/graven/test/latewrites"
	"github.com/gravenio/graven/test/testcluster"
	"github.com/gravenio/graven/volume/frontend/nbd"
	"github.com/gravenio/graven/volume/manage"
)

// The gateway's host reaches the API and keeps its leases, but reaches no other agent's replica.
func TestGatewayThatIsCutOffMoves(t *testing.T) {
	if testing.Short() {
		t.Skip("the gateway waits for seconds before it gives up")
	}
	t.Parallel()
	c, ctx := testcluster.Restorable(t), t.Context()
	m := managerAt(t, c.URL, "h1")
	get(m.Create(ctx, "v1", small(1<<20)))(t)
	p := get(m.Publish(ctx, "v1", manage.PublishOptions{}))(t).Publication
	v := get(m.Find(ctx, "v1"))(t)
	var network []*faultproxy.Proxy
	through := map[string]string{}
	for _, r := range v.Log.Replicas {
		if r.DaemonID != p.DaemonID {
			address := c.Address(r.DaemonID)
			network = append(network, faultproxy.Start(t, address))
			through[address] = network[len(network)-1].Addr()
		}
	}
	c.Redirect(p.DaemonID, through)
	c.EndGateway(v.VolumeID)
	var now *openapi.Volume
	await.Until(t, "the gateway uses the network", func() bool {
		now = get(m.Find(ctx, "v1"))(t)
		return now.Log.Epoch > v.Log.Epoch && now.Publication.State == openapi.PublicationServing
	})
	write := func() bool {
		conn, err := latewrites.Open(get(net.Dial("tcp", p.Proxies[0].Address))(t), "v1")
		if err != nil {
			return false
		}
		defer conn.Close()
		return conn.Put(0, 1) == nil
	}
	await.Until(t, "a write", write)

	for _, link := range network {
		link.Hold(true)
	}
	written := make(chan struct{})
	go func() {
		defer close(written)
		for ctx.Err() == nil && !write() {
		}
	}()
	await.Until(t, "another agent runs the gateway", func() bool {
		now = get(m.Find(ctx, "v1"))(t)
		return now.Publication.DaemonID != p.DaemonID && now.Publication.State == openapi.PublicationServing
	})
	<-written
}

// A gateway can learn from its replicas that it has a successor, in the middle of a read. Its client must repeat that read there.
func TestFencedGatewayOfASharedVolumeFailsNoRead(t *testing.T) {
	t.Parallel()
	d, ctx := newDisk(t, small(1<<20)), t.Context()
	p := get(d.Publish(ctx, d.name, manage.PublishOptions{Shared: new(true)}))(t).Publication
	defer func() { get(d.Unpublish(ctx, d.name, manage.UnpublishOptions{Force: true}))(t) }()
	var readers sync.WaitGroup
	for i := range 16 {
		dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 1, byte(i+1))}}
		conn := latewrites.Conn{Conn: get(nbd.NewLink(ctx, get(dialer.Dial("tcp", p.Proxies[0].Address))(t), d.name))(t)}
		readers.Go(func() {
			defer conn.Close()
			var err error
			for err == nil {
				_, err = conn.Get(0)
			}
			if !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) && !errors.As(err, new(net.Error)) {
				t.Errorf("a read was answered with: %v", err)
			}
		})
	}
	v := get(d.Find(ctx, d.name))(t)
	next := manage.HostOptions{
		Agent:    manage.AgentOptions{DaemonID: p.DaemonID, TransferListen: "127.0.0.1:0"},
		VolumeID: v.VolumeID, EntryID: v.Hosts[0].EntryID, Socket: socketIn(t).Socket, Listen: "127.0.0.1:0",
	}
	defer wait.Background(ctx, func(ctx context.Context) { _ = d.Host(ctx, next) })() // the agent's next gateway fences it in turn
	readers.Wait()
}
