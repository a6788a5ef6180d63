package volumes

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/e2e"
)

// The gateway learns from the replicas that its volume was deleted, and not only forgotten by a restored etcd.
func TestSuspendedGatewayOfDeletedVolumeEnds(t *testing.T) {
	e2e.Long(t)
	s := e2e.NewSite(t, e2e.ShortLease, 0)
	for i := range 3 {
		a, err := s.AddAgent(fmt.Sprint("d", i+1), 256<<20, true)
		s.OK(err)
		s.OK(a.Start())
	}
	s.Up()
	s.Graven("volume", "create", "v1", "--size", "1GiB", "--capacity", "64MiB", "--store", t.TempDir())
	g := s.ServeAs("graven", "v1", filepath.Join(t.TempDir(), "sock")).Process
	g.Send(t, syscall.SIGSTOP)
	for _, a := range s.Agents() { // so no connection is left that could tell the gateway of a fence
		s.OK(a.Kill())
		s.OK(a.Start())
	}
	s.Until("the volume is deleted", func() bool {
		_, _, status := e2e.Run(t, nil, "volume", "rm", "v1", "--yes", "--api", s.API)
		return status == 0
	})
	s.Until("the replicas are removed", func() bool {
		return !slices.ContainsFunc(s.Show().Daemons(), func(d openapi.Daemon) bool { return d.ReplicaCount > 0 })
	})
	g.Send(t, syscall.SIGCONT)
	if status := g.Exit(t); status != e2e.ExitFailed || !strings.Contains(g.Stderr(), "volume v1 was deleted") {
		t.Errorf("exit status %d\n%s", status, g.Stderr())
	}
}
