package volumecmd

import (
	"context"
	"path/filepath"
	"testing"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/nbdload"
	"github.com/gravenio/graven/volume/manage"
)

// A host changes from NBD to NVMe, and stops its former service afterwards.
func TestEndOfALocalProxyLeavesAMappingAlone(t *testing.T) {
	s := newMappedSite(t)
	o, ready := manage.GatewayOptions{Socket: filepath.Join(t.TempDir(), "s")}, make(chan error, 2)
	stop := wait.Background(t.Context(), func(ctx context.Context) {
		ready <- s.m.Serve(ctx, "v", o, func(manage.Served) error { ready <- nil; return nil })
	})
	defer stop()
	s.ok(nil, <-ready)
	guest, err := nbdload.Dial(o.Socket)
	s.ok(nil, err)
	s.ok(nil, guest.Close())
	await.Until(t, "the host is mapped", func() bool {
		_, _, status := s.try("volume map v h1 --host-nqn " + nqnOf("h1"))
		return status == 0
	})

	d := connectAll(t, s.mapTo("v", "h1", ""))
	d.works(1)
	stop()
	s.ok(nil, <-ready)
	d.works(2)
}

// A hypervisor's hook releases its host without a look at the mappings.
func TestReleaseEndsNoMapping(t *testing.T) {
	s := newMappedSite(t)
	s.run("volume takeover v --hostname h1")
	s.run("volume release v --hostname h1")

	d := connectAll(t, s.mapTo("v", "h1", ""))
	s.fails("volume release v --hostname h1", "graven volume unmap")
	if _, err := s.m.ChangeClient(t.Context(), "v", openapi.ClientLeave, "h1"); err == nil {
		t.Error("the action leave has ended a mapping")
	}
	d.works(1)
}
