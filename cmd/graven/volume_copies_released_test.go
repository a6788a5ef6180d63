package main

import (
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// A cluster with processes of a release before clones gets copies of volumes once its servers and two agents are new. What is old goes on beside them.
func TestVolumeCopiesBesideReleased(t *testing.T) {
	skipShort(t)
	old := releasedProgram(t, beforeClones)
	today, err := exec.LookPath("graven")
	if err != nil {
		t.Fatal(err)
	}
	s := newSite(t, 0)
	h := &copiesLoad{&torture{site: s, program: today, random: rand.New(rand.NewPCG(1, 0)), sockets: t.TempDir(), flags: []string{"--log-level", "info"}}}
	use := func(n int, program string) { h.serves(h.Servers()[n], program) }
	use(1, old)
	h.addAgent(true)
	h.addAgent(true)
	third := h.addAgent(false)
	h.up()
	h.ok(third.Stop())
	third.Use(old)
	h.ok(third.Start())
	h.up()
	create := func(api string) (errs string, status int) {
		t.Helper()
		_, errs, status = graven(t, nil, "volume", "create", "other", "--size", "1GiB", "--capacity", "64MiB", "--store", "cluster://", "--api", api)
		return errs, status
	}
	for i, want := range []string{"upgrade them first", "upgrade all API servers"} {
		if errs, status := create(h.URLs()[i]); status == 0 || !strings.Contains(errs, want) {
			t.Errorf("by server %d: exit status %d\n%s", i+1, status, errs)
		}
	}
	use(1, today)
	h.until("both disks are known", func() bool { return len(h.disks()) == 2 })
	h.until("the old server is forgotten", func() bool {
		_, status := create(h.api)
		return status == 0
	})
	h.begin(2, "--store", "cluster://")
	h.putObjects()
	h.awaitCopies("v1", "d1", "d2")

	// An old server is refused from now on. An old command and an old agent change nothing.
	h.refusesRecords(h.Servers()[1], old)
	use(1, today)
	h.putObjects()
	p := startProgram(t, nil, old, "volume", "serve", "other", "--socket", filepath.Join(h.sockets, "other"), "--api", h.api)
	if status := p.exit(t); status == 0 || !strings.Contains(p.stderr(), "cluster://") {
		t.Errorf("an old gateway: exit status %d\n%s", status, p.stderr())
	}
	runOf(t, old, "volume", "ls", "--api", h.api)
	runOf(t, old, "volume", "show", "v1", "--api", h.api)
	h.stopGateway()
	h.compareStored()
	h.awaitCopies("v1", "d1", "d2")
	if v := h.show().volume("other"); len(v.Copies) != 2 {
		t.Errorf("the other volume has the copies %+v", v.Copies)
	}
	h.compareStored()
}
