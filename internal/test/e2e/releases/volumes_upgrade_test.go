package releases

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/test/e2e"
)

// A volume of format version 1 can be served by both releases until it is upgraded, which needs it for itself.
func TestVolumeUpgrade(t *testing.T) {
	e2e.Long(t)
	old := e2e.ReleasedProgram(t, e2e.FirstVolumes)
	c := e2e.VolumeCluster(t, e2e.LongLease)
	store, socket := t.TempDir(), filepath.Join(t.TempDir(), "v1")
	e2e.Must(t, "volume", "create", "v1", "--size", "1GiB", "--capacity", "64MiB", "--store", store, "--api", c.API)
	serveOld := func() *e2e.Gateway {
		s := &e2e.Gateway{T: t, Process: e2e.StartProgram(t, nil, old, "volume", "serve", "v1", "--api", c.API, "--socket", socket, "-o", "json")}
		s.URI = s.Process.Await(t, `"uri": "(.*)"`)[1]
		return s
	}
	s := serveOld()
	s.Must("write -P 1 0 20M")
	s.Stop()
	s = c.ServeVolumeAt(t, "v1", socket)
	s.Must("read -P 1 0 20M", "write -P 2 10M 20M")
	if _, errs, status := e2e.Run(t, nil, "volume", "upgrade", "v1", "--api", c.API); status != 1 || !strings.Contains(errs, "stop that gateway") {
		t.Errorf("upgrade a served volume: %d, %s", status, errs)
	}
	s.Stop()
	s = serveOld()
	check := []string{"read -P 1 0 10M", "read -P 2 10M 20M", "read -P 0 30M 10M"}
	s.Must(check...)
	s.Stop()
	for range 2 {
		if out := e2e.Must(t, "volume", "upgrade", "v1", "--api", c.API); !slices.Equal(strings.Fields(out), []string{"volume", "v1", "format", "2"}) {
			t.Errorf("upgrade: %s", out)
		}
	}
	p := e2e.StartProgram(t, nil, old, "volume", "serve", "v1", "--api", c.API, "--socket", socket)
	if status := p.Exit(t); status != 1 || !strings.Contains(p.Stderr(), "newer version") {
		t.Errorf("the older release serves an upgraded volume: %d, %s", status, p.Stderr())
	}
	s = c.ServeVolumeAt(t, "v1", socket)
	s.Must(check...)
	s.Stop()

	// The first snapshot upgrades a volume, too, unless it is served.
	e2e.Must(t, "volume", "rm", "v1", "--yes", "--api", c.API)
	e2e.Must(t, "volume", "create", "v1", "--size", "1GiB", "--capacity", "64MiB", "--store", store, "--api", c.API)
	s = serveOld()
	s.Must("write -P 1 0 1M")
	s.Stop()
	if _, errs, status := e2e.Run(t, nil, "volume", "snapshot", "create", "v1@a", "--api", c.API); status != 0 || !strings.Contains(errs, "before 0.3.0 can't serve it") {
		t.Errorf("its first snapshot: %d, %s", status, errs)
	}
	s = c.ServeVolumeAt(t, "v1", socket)
	s.Must("read -P 1 0 1M")
	s.Stop()
}
