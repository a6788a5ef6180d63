package volumes

import (
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/test/e2e"
)

// A volume moves from the daemons' disks to a folder and back, and to the folder again, while clients use it and its gateway is killed.
func TestVolumeMove(t *testing.T) {
	e2e.Long(t)
	h := e2e.NewCopiesSite(t, e2e.ShortLease, 3, 2)
	h.PutObjects()
	folder := t.TempDir()
	id := h.Show().Volume("v1").VolumeID
	kill := func() {
		h.Nap(2 * time.Second)
		h.KillGateway()
		h.Serve()
	}
	h.MoveTo("v1", folder, kill)
	if v := h.Show().Volume("v1"); len(v.Copies) > 0 || len(v.Stores) != 1 || v.Stores[0].URL != "file://"+folder {
		t.Errorf("after the move to a folder: %+v, copies %+v", v.Stores, v.Copies)
	}
	if e2e.ObjectsIn(t, folder, id) == 0 {
		t.Error("the folder has no objects of the volume")
	}
	h.CompareStored()
	h.Until("the daemons have removed their copies", func() bool { return len(h.Objects("d1", id))+len(h.Objects("d2", id)) == 0 })

	h.MoveTo("v1", "cluster://", kill)
	h.AwaitCopies("v1", "d1", "d2")
	if n := e2e.ObjectsIn(t, folder, id); n > 0 {
		t.Errorf("%d objects are left in the folder", n)
	}
	h.CompareStored()

	h.MoveTo("v1", folder, kill)
	v := h.Show().Volume("v1")
	if !strings.HasPrefix(v.Stores[0].URL, "file://"+folder+"/v1-") {
		t.Errorf("after the return to the folder: %+v", v.Stores)
	}
	h.CompareStored()
	h.StopGateway()
	h.CompareStored()
}
