package volumes

import (
	"fmt"
	"testing"

	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/e2e"
)

// A guest that overwrites what it has goes on in a store with little room, and gets all back with a trim.
func TestVolumeInSmallStore(t *testing.T) {
	e2e.Long(t)
	store := disk.Ext4(t, 160<<20)
	c := e2e.VolumeCluster(t, e2e.LongLease)
	e2e.Must(t, "volume", "create", "v1", "--size", "512MiB", "--capacity", "64MiB", "--store", store, "--api", c.API)
	s := c.ServeVolume(t, "v1")
	for i := range 12 {
		s.Must(fmt.Sprintf("write -P %d 0 20M", i+1))
	}
	s.Must("read -P 12 0 20M", "discard 0 512M", "write -P 7 0 20M", "read -P 7 0 20M")
	s.Stop()
}

// A gateway that is stopped while its store is full stores what the log has, too: objects that only an older checkpoint needed go once the
// control plane has the newer one on record.
func TestStopWithFullStore(t *testing.T) {
	e2e.Long(t)
	store := disk.Ext4(t, 100<<20)
	c := e2e.VolumeCluster(t, e2e.LongLease)
	e2e.Must(t, "volume", "create", "v1", "--size", "512MiB", "--capacity", "64MiB", "--store", store, "--api", c.API)
	s := c.ServeVolume(t, "v1")
	for i := range 5 {
		s.Must(fmt.Sprintf("write -P %d 0 20M", i+1))
	}
	s.Stop()
	if left := c.Volume("v1").Report.UnstoredBytes; left > 0 {
		t.Errorf("%d bytes are not stored; the gateway wrote\n%s", left, s.Process.Stderr())
	}
}
