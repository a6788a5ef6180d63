package releases

import (
	"net"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/test/e2e"
	"github.com/gravenio/graven/volume/nbd"
)

// A volume gets format 3 only when no agent is older. From then on, no older program disturbs it.
func TestFormat3BesideReleased(t *testing.T) {
	e2e.Long(t)
	old := e2e.ReleasedProgram(t, e2e.BeforeStages)
	today, err := exec.LookPath("graven")
	if err != nil {
		t.Fatal(err)
	}
	h := &e2e.CopiesSite{VolumeSite: &e2e.VolumeSite{Site: e2e.NewSite(t, e2e.LongLease, 0)}}
	for i := range 3 {
		h.StartAgent(i < 2)
	}
	h.Up()
	runs := func(program string) {
		d3 := h.Agent("d3")
		h.OK(d3.Stop())
		d3.Use(program)
		h.OK(d3.Start())
		h.Up()
	}
	runs(old)
	h.Until("the disks are known", func() bool { return len(h.Disks()) == 2 })
	upgrade := func() (errs string, status int) {
		_, errs, status = e2e.Run(t, nil, "volume", "upgrade", "v1", "--format", "3", "--api", h.API)
		return errs, status
	}
	socket := filepath.Join(t.TempDir(), "v1")
	h.Graven("volume", "create", "v1", "--size", "1GiB", "--capacity", "64MiB", "--store", "cluster://")
	g := h.ServeAs(today, "v1", socket)
	g.Must("write -P 1 0 30M")
	g.Stop()
	if errs, status := upgrade(); status != 1 || !strings.Contains(errs, "keeps format 2") {
		t.Fatalf("an upgrade beside an older agent: exit status %d\n%s", status, errs)
	}
	g = h.ServeAs(old, "v1", socket)
	g.Must("read -P 1 0 30M", "write -P 2 20M 20M")
	waiting, err := net.Dial("unix", socket) // while a guest waits, the upgrade is no job
	h.OK(err)
	guest, err := nbd.Connect(t.Context(), waiting, "v1", "")
	h.OK(err)
	defer guest.Close()
	g.Stop()

	runs(today)
	h.Until("the upgrade gives format 3", func() bool { _, status := upgrade(); return status == 0 })
	g = h.ServeAs(today, "v1", socket)
	g.Must("write -P 3 30M 30M")
	h.Graven("volume", "snapshot", "create", "v1@a")
	h.Graven("volume", "create", "c1", "--from", "v1@a", "--capacity", "64MiB")
	for _, volume := range []string{"v1", "c1"} {
		p := e2e.StartProgram(t, nil, old, "volume", "serve", volume, "--takeover", "--socket", socket+"-old", "--api", h.API)
		if status := p.Exit(t); status == 0 || !strings.Contains(p.Stderr(), "has format 3") {
			t.Errorf("an older gateway of %s: exit status %d\n%s", volume, status, p.Stderr())
		}
	}
	h.RefusesKey(h.Servers()[1], old, min(h.Show().Volume("v1").VolumeID, h.Show().Volume("c1").VolumeID))
	g.Must("write -P 4 60M 1M", "read -P 1 0 20M", "read -P 2 20M 10M", "read -P 3 30M 30M")
	g.Stop()
}
