package releases

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/test/e2e"
	"github.com/gravenio/graven/internal/test/fleet"
)

// refusesRecords waits until a server of an older release has said that it can't read the cluster's record.
func refusesRecords(s *e2e.Site, srv *fleet.Server, program string) {
	s.T.Helper()
	s.RefusesKey(srv, program, "/graven/cluster")
}

// A server without clones does not start on a cluster that has one, also if the release before has made it. That release works beside this one.
func TestServerTakenBack(t *testing.T) {
	e2e.Long(t)
	today, err := exec.LookPath("graven")
	if err != nil {
		t.Fatal(err)
	}
	previous, oldest := e2e.ReleasedProgram(t, e2e.BeforeGuard), e2e.ReleasedProgram(t, e2e.FirstVolumes)
	s := e2e.NewSite(t, e2e.ShortLease, 0)
	first, second := s.Servers()[0], s.Servers()[1]
	for _, id := range []string{"d1", "d2", "d3"} {
		a, err := s.AddAgent(id, 256<<20, true, "--ttl", "15s") // outlasts the times without a server
		s.OK(err)
		s.OK(a.Start())
	}
	s.Up()
	s.OK(second.Stop())
	s.Serves(first, previous)
	s.Up()
	image, want := filepath.Join(t.TempDir(), "disk.raw"), e2e.RandomBytes(1, 1<<20)
	e2e.WriteFile(t, image, string(want))
	asPrevious := func(args ...string) { e2e.Output(t, previous, append(args, "--api", first.URL)...) }
	asPrevious("volume", "create", "v1", "--from", image, "--capacity", "64MiB", "--store", t.TempDir())
	asPrevious("volume", "snapshot", "create", "v1@monday")
	asPrevious("volume", "create", "v2", "--from", "v1@monday", "--capacity", "64MiB")
	s.Serves(first, today)
	s.Until("older servers are locked out", func() bool { // a moment after the server is ready, or when the previous server's lease has expired
		text, err := os.ReadFile(first.Log())
		s.OK(err)
		return strings.Contains(string(text), "are refused from now on")
	})

	refusesRecords(s, first, oldest)
	for _, program := range []string{oldest, today} {
		if p := e2e.StartProgram(t, nil, program, "volume", "rm", "v1", "--yes", "--api", first.URL); p.Exit(t) == e2e.ExitOK {
			t.Fatalf("%s has deleted the origin of a clone", program)
		}
	}

	s.Serves(first, today)
	s.Serves(second, previous)
	s.OK(first.Stop())
	s.Up()
	s.Graven("volume", "snapshot", "create", "v2@now")
	e2e.Compare(t, []byte(s.Graven("volume", "export", "v2@now", "--format", "raw")), want)
}
