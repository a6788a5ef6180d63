package hypervisors

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/e2e"
)

// Proxmox holds the cluster's storage lock during free_image, and then runs the task that this returns.
func TestProxmoxDeletion(t *testing.T) {
	p := newProxmox(t, e2e.LongLease)
	a, b := p.node("a", 15), p.node("b", 11)
	p.vms[100] = "a"
	store := t.TempDir()
	p.storages["gv"]["graven_store"], p.takesRisks = store, true
	const name, volid = "vm-100-fleece-0", "gv:vm-100-fleece-0"
	create := func() (id string) {
		t.Helper()
		a.returns(volid, "vdisk_alloc", "gv", 100, "raw", name, 8192)
		a.activate(volid)
		a.io(a.path(volid, nil), "read -P 0 0 1M", "write -P 1 0 1M")
		return p.Volume(name).VolumeID
	}
	hasObjects := func(id string) bool {
		_, err := os.Stat(filepath.Join(store, id))
		return err == nil
	}
	hasVolumes := func(want int) {
		t.Helper()
		list, err := apicall.Decoded[openapi.VolumeList]([]byte(e2e.Must(t, "volume", "ls", "--api", p.API, "-o", "json")))
		if err != nil || len(list.Items) != want {
			t.Fatalf("%d volumes, want %d; %v", len(list.Items), want, err)
		}
	}

	t.Log("graven volume rm was interrupted")
	id := create()
	a.systemd([]string{"stop", name})
	api, err := openapi.NewClientWithResponses(p.API)
	p.check(err)
	_, err = apicall.Checked(api.DeleteVolumeWithResponse(t.Context(), id, nil, apicall.AsStep))
	p.check(err)
	a.hasDisks("gv", nil, volid)
	a.call("vdisk_free", volid)
	hasVolumes(0)
	a.poll()

	t.Log("the task is lost, and the name is used again")
	id = create()
	a.returns("task", "free_image", "gv", p.storages["gv"], name)
	if !hasObjects(id) {
		t.Error("the objects were removed under the lock")
	}
	a.hasGateways(0)
	a.hasDisks("gv", nil)
	next := create()
	a.returns("task", "free_image", "gv", p.storages["gv"], name)

	t.Log("a repetition fails while the store is away, and succeeds on another node")
	e2e.Must(t, "volume", "create", "deleted."+id[:35], "--size", "1MiB", "--capacity", "64MiB", "--api", p.API) // a user's
	p.check(os.Rename(store, store+".away"))
	a.refuses(store, "vdisk_free", volid)
	p.check(os.Rename(store+".away", store))
	b.call("vdisk_free", volid)
	hasVolumes(1)
	if hasObjects(id) || hasObjects(next) {
		t.Error("objects are left")
	}
	a.returns(nil, "free_image", "gv", p.storages["gv"], name)

	t.Log("the gateway is stopped without the lock")
	create()
	a.call("vdisk_free", volid)
	hasVolumes(1)
	a.ranUnlocked("takeover", "rm")
}
