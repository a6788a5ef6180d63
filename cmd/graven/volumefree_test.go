package main

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/test/disk"
)

// A volume of format version 1 can be served by both releases until it is upgraded, which needs it for itself.
func TestVolumeUpgrade(t *testing.T) {
	skipShort(t)
	old := releasedProgram(t, firstVolumes)
	c := volumeCluster(t)
	store, socket := t.TempDir(), filepath.Join(t.TempDir(), "v1")
	must(t, "volume", "create", "v1", "--size", "1GiB", "--capacity", "64MiB", "--store", store, "--api", c.api)
	serveOld := func() *served {
		s := &served{t: t, gateway: startProgram(t, nil, old, "volume", "serve", "v1", "--api", c.api, "--socket", socket, "-o", "json")}
		s.uri = s.gateway.await(t, `"uri": "(.*)"`)[1]
		return s
	}
	s := serveOld()
	s.must("write -P 1 0 20M")
	s.stop()
	s = c.serveVolumeAt(t, "v1", socket)
	s.must("read -P 1 0 20M", "write -P 2 10M 20M")
	if _, errs, status := graven(t, nil, "volume", "upgrade", "v1", "--api", c.api); status != 1 || !strings.Contains(errs, "stop that gateway") {
		t.Errorf("upgrade a served volume: %d, %s", status, errs)
	}
	s.stop()
	s = serveOld()
	check := []string{"read -P 1 0 10M", "read -P 2 10M 20M", "read -P 0 30M 10M"}
	s.must(check...)
	s.stop()
	for range 2 {
		if out := must(t, "volume", "upgrade", "v1", "--api", c.api); !slices.Equal(strings.Fields(out), []string{"volume", "v1", "format", "2"}) {
			t.Errorf("upgrade: %s", out)
		}
	}
	p := startProgram(t, nil, old, "volume", "serve", "v1", "--api", c.api, "--socket", socket)
	if status := p.exit(t); status != 1 || !strings.Contains(p.stderr(), "newer version") {
		t.Errorf("the older release serves an upgraded volume: %d, %s", status, p.stderr())
	}
	s = c.serveVolumeAt(t, "v1", socket)
	s.must(check...)
	s.stop()

	// The first snapshot upgrades a volume, too, unless it is served.
	must(t, "volume", "rm", "v1", "--yes", "--api", c.api)
	must(t, "volume", "create", "v1", "--size", "1GiB", "--capacity", "64MiB", "--store", store, "--api", c.api)
	s = serveOld()
	s.must("write -P 1 0 1M")
	s.stop()
	if _, errs, status := graven(t, nil, "volume", "snapshot", "create", "v1@a", "--api", c.api); status != 0 || !strings.Contains(errs, "before 0.3.0 can't serve it") {
		t.Errorf("its first snapshot: %d, %s", status, errs)
	}
	s = c.serveVolumeAt(t, "v1", socket)
	s.must("read -P 1 0 1M")
	s.stop()
}

// A guest that overwrites what it has goes on in a store with little room, and gets all back with a trim.
func TestVolumeInSmallStore(t *testing.T) {
	skipShort(t)
	store := disk.Ext4(t, 160<<20)
	c := volumeCluster(t)
	must(t, "volume", "create", "v1", "--size", "512MiB", "--capacity", "64MiB", "--store", store, "--api", c.api)
	s := c.serveVolume(t, "v1")
	for i := range 12 {
		s.must(fmt.Sprintf("write -P %d 0 20M", i+1))
	}
	s.must("read -P 12 0 20M", "discard 0 512M", "write -P 7 0 20M", "read -P 7 0 20M")
	s.stop()
}

// A gateway that is stopped while its store is full stores what the log has, too: objects that only an older checkpoint needed go once the
// control plane has the newer one on record.
func TestStopWithFullStore(t *testing.T) {
	skipShort(t)
	store := disk.Ext4(t, 100<<20)
	c := volumeCluster(t)
	must(t, "volume", "create", "v1", "--size", "512MiB", "--capacity", "64MiB", "--store", store, "--api", c.api)
	s := c.serveVolume(t, "v1")
	for i := range 5 {
		s.must(fmt.Sprintf("write -P %d 0 20M", i+1))
	}
	s.stop()
	if left := c.volume("v1").Report.UnstoredBytes; left > 0 {
		t.Errorf("%d bytes are not stored; the gateway wrote\n%s", left, s.gateway.stderr())
	}
}
