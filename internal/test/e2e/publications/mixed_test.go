package publications

import (
	"slices"
	"testing"

	"github.com/gravenio/graven/internal/test/disk"
	"github.com/gravenio/graven/internal/test/e2e"
	"github.com/gravenio/graven/openapi"
)

// Servers and gateways of 0.9.0 know no dormant clients, and proxies of 0.9.0 no peers.
func TestDormantClientsBesideAnOlderRelease(t *testing.T) {
	h := e2e.NewPublishedSite(t, e2e.LongLease)
	h.KeepFormat2("v1")
	old := e2e.ReleasedProgram(t, "0.9.0")
	servers := func(program string) {
		for _, srv := range h.Servers() {
			h.Serves(srv, program)
		}
	}
	h.Graven("volume", "publish", "v1")
	at := atProxy(h.Proxy(3))
	fallDormant := func() *guest {
		g := startGuest(t, at)
		killGateway(h)
		imageInfo(t, at)
		h.Until("the client is dormant", func() bool { return len(h.Volume().Clients.Dormant) == 1 })
		return g
	}
	writeElsewhere := func() {
		c := connectTo(h, 1)
		h.OK(c.Put(0, 1))
		c.Disconnect()
	}
	g := fallDormant()
	servers(old)
	writeElsewhere()
	g.stop()
	startGuest(t, at).stop()

	servers(disk.Tool(t, "graven"))
	fallDormant()
	for _, a := range h.Agents()[:3] {
		h.OK(a.Stop())
		a.Use(old)
		h.OK(a.Start())
		h.Up()
	}
	writeElsewhere()
	h.Until("the guest's machine is refused", func() bool {
		return slices.Contains(h.Volume().Clients.Items, openapi.VolumeClient{Name: qemuName, State: openapi.ClientReplaced})
	})
}
