package publications

import (
	"fmt"
	"slices"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/test/faultproxy"
)

func indexOf(h *e2e.PublishedSite, daemonID string) (i int) {
	_, err := fmt.Sscanf(daemonID, "d%d", &i)
	h.OK(err)
	return i - 1
}

func awaitLeaseEnd(h *e2e.PublishedSite, daemonIDs ...string) {
	h.T.Helper()
	h.Until("the leases have ended", func() bool {
		return !slices.ContainsFunc(daemonIDs, func(id string) bool {
			return e2e.Shown[openapi.Daemon](h.Site, "daemon", "show", id).State != openapi.DaemonDown
		})
	})
}

func TestProxyWithoutAPIFindsTheNextGateway(t *testing.T) {
	for _, hosting := range []bool{false, true} {
		t.Run(fmt.Sprint("it runs the gateway: ", hosting), func(t *testing.T) {
			h := e2e.NewPartitionedSite(t, e2e.ShortLease)
			h.Graven("volume", "publish", "v1")
			v, proxy := h.Served(0), 3
			if hosting {
				proxy = indexOf(h, v.Publication.DaemonID)
			}
			g := startGuest(t, atProxy(h.Proxy(proxy)))
			if h.ToAPI[proxy].Hold(true); !hosting {
				h.OK(h.Agent(v.Publication.DaemonID).Kill())
			} else {
				h.Graven("volume", "evict", "v1", "another", "--force") // only the next gateway can confirm that
			}
			h.Served(v.Log.Epoch)
			g.write(true)
			h.Graven("volume", "evict", "v1", qemuName) // the gateway still knows who the client is
			g.write(false)
		})
	}
}

// The agents lose their leases and get them back at different times. The gateway's agent is the first to go, and the last to return.
func TestOutageOfTheAPIMovesNoGateway(t *testing.T) {
	h := e2e.NewPartitionedSite(t, e2e.LongLease)
	h.Graven("volume", "publish", "v1")
	v, c := h.Served(0), connectTo(h, 0)
	host := h.ToAPI[indexOf(h, v.Publication.DaemonID)]
	others := slices.DeleteFunc(slices.Clone(h.ToAPI), func(p *faultproxy.Proxy) bool { return p == host })
	host.Hold(true)
	opened := host.Opened()
	h.Until("the agent has missed a renewal", func() bool { return host.Opened() > opened })
	for _, p := range others {
		p.Hold(true)
	}
	awaitLeaseEnd(h, "d1", "d2", "d3", "d4")
	h.OK(c.Put(0, 1))

	for _, p := range others {
		p.Hold(false)
	}
	h.Until("the other proxies are back", func() bool { return len(h.Volume().Publication.Proxies) == len(others) })
	opened = host.Opened()
	h.Until("the agent has tried again", func() bool { return host.Opened() > opened+2 })
	host.Hold(false)
	if now := h.Served(0); now.Log.Epoch != v.Log.Epoch {
		t.Errorf("the gateway was replaced:\n%s", h.Graven("events", "ls"))
	}
	h.OK(c.Put(0, 2))
}

func TestGatewayWithoutAPIKeepsItsClients(t *testing.T) {
	h := e2e.NewPartitionedSite(t, e2e.ShortLease)
	h.Graven("volume", "publish", "v1")
	v, c := h.Served(0), connectTo(h, 0)
	host := h.ToAPI[indexOf(h, v.Publication.DaemonID)]
	host.Hold(true)
	awaitLeaseEnd(h, v.Publication.DaemonID)
	h.Until("the gateway's lease has ended, too", func() bool { return h.Volume().Log.Writer == nil })
	h.Until("the leader has acted on the outage", func() bool { return len(h.Journal("daemon-down")) > 0 })
	host.Hold(false)
	if now := h.Served(0); now.Log.Epoch != v.Log.Epoch {
		t.Errorf("the gateway was replaced:\n%s", h.Graven("events", "ls"))
	}
	h.OK(c.Put(0, 1))
}

func TestServeLeavesAFrozenProxy(t *testing.T) {
	h := e2e.NewPublishedSite(t, e2e.ShortLease)
	h.Graven("volume", "publish", "v1")
	_, socket := h.LocalProxy("h1")
	g, frozen := startGuest(t, atSocket(socket)), h.Agent(h.Served(0).Publication.DaemonID)
	h.OK(frozen.Pause())
	defer func() { h.OK(frozen.Resume()) }()
	g.write(true)
}
