package manage_test

import (
	"net"
	"testing"

	"github.com/gravenio/graven/internal/test/await"
	"github.com/gravenio/graven/internal/test/faultproxy"
	"github.com/gravenio/graven/internal/test/latewrites"
	"github.com/gravenio/graven/internal/test/testcluster"
	"github.com/gravenio/graven/openapi"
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
