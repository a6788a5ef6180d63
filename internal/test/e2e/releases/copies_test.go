package releases

import (
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/test/e2e"
)

// A cluster with processes of a release before clones gets copies of volumes once its servers and two agents are new. What is old goes on beside them.
func TestVolumeCopiesBesideReleased(t *testing.T) {
	e2e.Long(t)
	old := e2e.ReleasedProgram(t, e2e.BeforeClones)
	today, err := exec.LookPath("graven")
	if err != nil {
		t.Fatal(err)
	}
	s := e2e.NewSite(t, e2e.LongLease, 0)
	h := &e2e.CopiesSite{VolumeSite: &e2e.VolumeSite{Site: s, Program: today, Random: rand.New(rand.NewPCG(1, 0)), Sockets: t.TempDir(), Flags: []string{"--log-level", "info"}}}
	use := func(n int, program string) { h.Serves(h.Servers()[n], program) }
	use(1, old)
	h.StartAgent(true)
	h.StartAgent(true)
	third := h.StartAgent(false)
	h.Up()
	h.OK(third.Stop())
	third.Use(old)
	h.OK(third.Start())
	h.Up()
	create := func(api string) (errs string, status int) {
		t.Helper()
		_, errs, status = e2e.Run(t, nil, "volume", "create", "other", "--size", "1GiB", "--capacity", "64MiB", "--store", "cluster://", "--api", api)
		return errs, status
	}
	for i, want := range []string{"upgrade them first", "upgrade all API servers"} {
		if errs, status := create(h.URLs()[i]); status == 0 || !strings.Contains(errs, want) {
			t.Errorf("by server %d: exit status %d\n%s", i+1, status, errs)
		}
	}
	use(1, today)
	h.Until("both disks are known", func() bool { return len(h.Disks()) == 2 })
	h.Until("the old server is forgotten", func() bool {
		_, status := create(h.API)
		return status == 0
	})
	h.Begin(2, "--store", "cluster://")
	h.PutObjects()
	h.AwaitCopies("v1", "d1", "d2")

	// An old server is refused from now on. An old command and an old agent change nothing.
	refusesRecords(h.Site, h.Servers()[1], old)
	use(1, today)
	h.PutObjects()
	p := e2e.StartProgram(t, nil, old, "volume", "serve", "other", "--socket", filepath.Join(h.Sockets, "other"), "--api", h.API)
	if status := p.Exit(t); status == 0 || !strings.Contains(p.Stderr(), "cluster://") {
		t.Errorf("an old gateway: exit status %d\n%s", status, p.Stderr())
	}
	e2e.Output(t, old, "volume", "ls", "--api", h.API)
	e2e.Output(t, old, "volume", "show", "v1", "--api", h.API)
	h.StopGateway()
	h.CompareStored()
	h.AwaitCopies("v1", "d1", "d2")
	if v := h.Show().Volume("other"); len(v.Copies) != 2 {
		t.Errorf("the other volume has the copies %+v", v.Copies)
	}
	h.CompareStored()
}
