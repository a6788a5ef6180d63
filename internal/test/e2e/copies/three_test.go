package copies

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/test/e2e"
)

func TestThreeCopiesSurviveTwoHosts(t *testing.T) {
	e2e.Long(t)
	h := e2e.NewCopiesSite(t, e2e.ShortLease, 5, 5, "--copies", "3", "--replicas", "5")
	h.PutObjects()
	all := h.Copies("v1")
	lost := []string{all[0].DaemonID, all[1].DaemonID}
	h.KillGateway()
	for _, id := range lost {
		h.OK(h.Agent(id).Kill())
		h.RemoveAll(filepath.Dir(h.Disk(id)))
	}
	h.Serve("--replace-after", "5s")
	h.CompareStored()
	h.AwaitCopies("v1", h.Others(lost...)...)
	h.StopGateway()
	h.CompareStored()
}

func TestThreeCopiesStopOlderReleases(t *testing.T) {
	e2e.Long(t)
	old := e2e.ReleasedProgram(t, e2e.BeforeJobs)
	h := e2e.NewCopiesSiteServedBy(t, e2e.ReleasedProgram(t, e2e.BeforeStages), e2e.LongLease, 3, 3) // for format 2
	h.Program = "graven"
	h.StopGateway()
	h.PutObjects()
	h.Graven("volume", "set", "v1", "--copies", "3")
	h.AwaitCopies("v1", "d1", "d2", "d3")
	for _, args := range [][]string{{"serve", "--takeover", "--socket", filepath.Join(h.Sockets, "old")}, {"join"}, {"takeover"}} {
		p := e2e.StartProgram(t, nil, old, slices.Concat([]string{"volume"}, args, []string{"v1", "--hostname", "old", "--api", h.API})...)
		if status := p.Exit(t); status == 0 || !strings.Contains(p.Stderr(), "upgrade it to 0.9.0") {
			t.Errorf("%s: exit status %d\n%s", args[0], status, p.Stderr())
		}
		h.More()
	}
	srv := h.Servers()[1]
	h.OK(srv.Stop())
	srv.Use(old)
	h.OK(srv.Start())
	h.Until("the older server refuses the record", func() bool {
		text, _ := os.ReadFile(srv.Log())
		return strings.Contains(string(text), h.Copies("v1")[0].VolumeID+" has schema version 2")
	})

	h.Graven("volume", "set", "v1", "--copies", "2")
	h.OK(srv.Ready(h.Ctx()))
	h.Until("a copy is removed", func() bool { return len(h.Show().Volume("v1").Copies) == 2 })
	h.Program = old
	h.StopGateway()
	h.CompareStored()
}
