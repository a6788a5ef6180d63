package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/test/fleet"
)

// refusesRecords waits until a server of an older release has said that it can't read the cluster's record.
func (s *site) refusesRecords(srv *fleet.Server, program string) {
	s.t.Helper()
	s.refusesKey(srv, program, "/graven/cluster")
}

func (s *site) refusesKey(srv *fleet.Server, program, key string) {
	s.t.Helper()
	refusal := key + " has schema version 2"
	said := func() int {
		text, err := os.ReadFile(srv.Log())
		s.ok(err)
		return strings.Count(string(text), refusal)
	}
	s.ok(srv.Stop())
	before := said()
	srv.Use(program)
	s.ok(srv.Start())
	s.until("the older server refuses the records", func() bool { return said() > before })
}

// serves starts a server again as a program, and waits until it is ready.
func (s *site) serves(srv *fleet.Server, program string) {
	s.t.Helper()
	s.ok(srv.Stop())
	srv.Use(program)
	s.ok(srv.Start())
	s.ok(srv.Ready(s.ctx()))
}

// A server without clones does not start on a cluster that has one, also if the release before has made it. That release works beside this one.
func TestServerTakenBack(t *testing.T) {
	skipShort(t)
	today, err := exec.LookPath("graven")
	if err != nil {
		t.Fatal(err)
	}
	previous, oldest := releasedProgram(t, beforeGuard), releasedProgram(t, firstVolumes)
	s := newSite(t, 0)
	first, second := s.Servers()[0], s.Servers()[1]
	for _, id := range []string{"d1", "d2", "d3"} {
		a, err := s.AddAgent(id, 256<<20, true, "--ttl", "15s") // outlasts the times without a server
		s.ok(err)
		s.ok(a.Start())
	}
	s.up()
	s.ok(second.Stop())
	s.serves(first, previous)
	s.up()
	image, want := filepath.Join(t.TempDir(), "disk.raw"), randomBytes(1, 1<<20)
	writeFile(t, image, string(want))
	s.graven("volume", "create", "v1", "--from", image, "--capacity", "64MiB", "--store", t.TempDir())
	s.graven("volume", "snapshot", "create", "v1@monday")
	s.graven("volume", "create", "v2", "--from", "v1@monday", "--capacity", "64MiB")
	s.serves(first, today)
	s.until("older servers are locked out", func() bool { // a moment after the server is ready, or when the previous server's lease has expired
		text, err := os.ReadFile(first.Log())
		s.ok(err)
		return strings.Contains(string(text), "are refused from now on")
	})

	s.refusesRecords(first, oldest)
	for _, program := range []string{oldest, today} {
		if p := startProgram(t, nil, program, "volume", "rm", "v1", "--yes", "--api", first.URL); p.exit(t) == exitOK {
			t.Fatalf("%s has deleted the origin of a clone", program)
		}
	}

	s.serves(first, today)
	s.serves(second, previous)
	s.ok(first.Stop())
	s.up()
	s.graven("volume", "snapshot", "create", "v2@now")
	compare(t, []byte(s.graven("volume", "export", "v2@now", "--format", "raw")), want)
}
