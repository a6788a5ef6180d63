package copies

import (
	"fmt"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/gravenio/graven/test/e2e"
)

// Writes that only stages have outlive their gateway together with the host of either copy.
func TestStagedWritesSurviveAHost(t *testing.T) {
	e2e.Long(t)
	h := &e2e.CopiesSite{VolumeSite: &e2e.VolumeSite{Site: e2e.NewSite(t, e2e.ShortLease, 0)}}
	for i := range 3 {
		h.StartAgent(i < 2)
	}
	h.Up()
	h.Until("the disks are known", func() bool { return len(h.Disks()) == 2 })
	h.Graven("volume", "create", "v1", "--size", "1GiB", "--capacity", "64MiB", "--store", "cluster://")
	socket := filepath.Join(t.TempDir(), "v1")
	hasStage := func(agent string) bool {
		all, err := filepath.Glob(filepath.Join(h.Disk(agent), "copies", "*", "*", "t", "*"))
		h.OK(err)
		return len(all) > 0
	}
	pattern := 0
	write := func(g *e2e.Gateway) {
		pattern++
		g.Must(fmt.Sprintf("write -P %d 0 30M", pattern))
	}

	g := h.ServeAs("graven", "v1", socket, "--no-staging")
	if write(g); hasStage("d1") {
		t.Error("a write is staged with --no-staging")
	}
	g.Stop()
	for _, lost := range []string{"d1", "d2"} {
		g = h.ServeAs("graven", "v1", socket)
		h.Until("the last write is staged", func() bool { write(g); return hasStage(lost) })
		g.Process.Send(t, syscall.SIGKILL)
		g.Process.Exit(t)
		h.OK(h.Agent(lost).Kill())

		g = h.ServeAs("graven", "v1", socket)
		g.Must(fmt.Sprintf("read -P %d 0 30M", pattern))
		h.OK(h.Agent(lost).Start())
		h.Up()
		h.Until("the stages are deleted", func() bool { return !hasStage("d1") && !hasStage("d2") })
		g.Stop()
	}
}
