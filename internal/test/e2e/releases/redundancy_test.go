package releases

import (
	"math/rand/v2"
	"syscall"
	"testing"

	"github.com/gravenio/graven/internal/test/e2e"
	"github.com/gravenio/graven/internal/test/fleet"
	"github.com/gravenio/graven/internal/test/testseed"
	"github.com/gravenio/graven/openapi"
)

func restartAs(s *e2e.Site, a *fleet.Agent, program string) {
	s.T.Helper()
	s.OK(a.Stop())
	a.Use(program)
	s.OK(a.Start())
	s.Up()
}

// 0.10.0 serves a volume that was created degraded, and completes it.
func TestDegradedVolumeBeside0100(t *testing.T) {
	e2e.Long(t)
	old := e2e.ReleasedProgram(t, "0.10.0")
	h := e2e.NewIdleSite(t, e2e.ShortLease)
	for _, a := range h.Agents() {
		restartAs(h.Site, a, old)
	}
	h.OK(h.Agent("d2").Kill())
	h.Until("d2 is down", func() bool { return h.Show().Daemon("d2").State == openapi.DaemonDown })
	h.Program, h.Sockets, h.Random = old, t.TempDir(), rand.New(rand.NewPCG(testseed.New(t), 0))
	h.Begin(1)
	h.PutObjects()

	h.Serves(h.Servers()[0], old)
	h.OK(h.Agent("d2").Start())
	h.WithoutLoad(func() { h.TwoComplete("v1") })
	h.Until("the log is complete", func() bool { return h.Show().Volume("v1").Log.State == openapi.LogOpen })
	h.OK(h.Agent("d1").Kill())
	h.Hide("d1")
	h.KillGateway()
	h.Serve()
	h.CompareStored()
}

// A server, an agent or a gateway of 0.10.0 prevents the change. That gateway serves the changed volume.
func TestLogChangeBeside0100(t *testing.T) {
	e2e.Long(t)
	old := e2e.ReleasedProgram(t, "0.10.0")
	h := e2e.IdleSite{CopiesSite: e2e.NewCopiesSiteServedBy(t, old, e2e.LongLease, 3, 3, "--replicas", "1")}
	set, server := []string{"volume", "set", "v1", "--replicas", "3"}, h.Servers()[0]
	h.PutObjects()
	h.Fails("can't change its log", set...)
	restartAs(h.Site, h.Agent("d3"), old)
	h.Fails("first upgrade agent d3", set...)
	restartAs(h.Site, h.Agent("d3"), "graven")
	h.Serves(server, old) // no refusal has ruled that out
	h.Fails("0.11.0", set...)
	h.Serves(server, "graven")
	h.Up()

	h.Gateway.Send(t, syscall.SIGTERM)
	h.Gateway.Exit(t)
	h.Graven(set...)
	h.Serve()
	h.PutObjects()
	h.Graven("volume", "snapshot", "create", "v1@s")
	h.KillGateway()
	h.Serve()
	h.CompareStored()
}
