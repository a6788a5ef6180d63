package copies

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/test/testseed"
)

// An agent whose pool hangs in a write keeps its lease, and its store disk takes objects.
func TestHangingPoolStopsNoStoreDisk(t *testing.T) {
	e2e.Long(t)
	pools := disk.Ext4(t, 400<<20)
	h := &e2e.CopiesSite{VolumeSite: &e2e.VolumeSite{
		Site: e2e.NewSite(t, e2e.ShortLease, 0), Program: "graven", Random: rand.New(rand.NewPCG(testseed.New(t), 0)), Sockets: t.TempDir(),
	}}
	e2e.Must(t, "pool", "format", pools+"pool", "--media", "file", "--size", "256MiB")
	h.StartAgent(true, "--pool", pools+"pool")
	h.StartAgent(true)
	h.StartAgent(false)
	h.Up()
	h.Until("the disks are known", func() bool { return len(h.Disks()) == 2 })
	h.Begin(2, "--store", "cluster://")
	h.PutObjects()
	id := h.Show().Volume("v1").VolumeID

	thaw := disk.Freeze(t, pools)
	h.Until("d1 reports its slow pool", func() bool { return h.Show().Daemon("d1").Health.State == openapi.HealthDegraded })
	before := h.Objects("d1", id)
	h.PutObjects()
	h.Until("d1 stores an object", func() bool {
		for name := range h.Objects("d1", id) {
			if _, old := before[name]; !old {
				return true
			}
		}
		return false
	})
	if d := h.Show().Daemon("d1"); d.State != openapi.DaemonUp || !slices.Contains(h.Disks(), "d1") {
		t.Errorf("d1 is %s, and the usable disks are %v", d.State, h.Disks())
	}
	thaw()
	h.More()
	h.CompareStored()
}
