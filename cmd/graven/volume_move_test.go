package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// moveTo has the volume move, while f does something, and waits until it has arrived.
func (h *copiesLoad) moveTo(volume, store string, f func()) {
	h.t.Helper()
	p := startProgram(h.t, nil, "graven", "volume", "move", volume, "--store", store, "--api", h.api)
	f()
	if status := p.exit(h.t); status != 0 {
		h.t.Fatalf("move to %s: exit status %d: %s\n%s", store, status, p.stderr(), h.gateway.stderr())
	}
}

// moveAway moves the volume to another folder, while its gateway is killed.
func (h *torture) moveAway() {
	h.t.Helper()
	h.store = h.t.TempDir()
	args := []string{"volume", "move", "v1", "--store", h.store, "--api", h.api}
	p := start(h.t, nil, args...)
	h.killOpeningGateways()
	if p.exit(h.t) != 0 { // a gateway was killed before it had answered
		h.graven(args[:len(args)-2]...)
	}
}

// objectsIn returns how many objects of a volume a folder has.
func objectsIn(t *testing.T, store, volumeID string) int {
	t.Helper()
	n := 0
	err := filepath.WalkDir(store, func(path string, d os.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() && strings.Contains(path, "/"+volumeID+"/") {
			n++
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// A volume moves from the daemons' disks to a folder and back, and to the folder again, while clients use it and its gateway is killed.
func TestVolumeMove(t *testing.T) {
	skipShort(t)
	h := newCopiesLoad(t, 3, 2)
	h.putObjects()
	folder := t.TempDir()
	id := h.show().volume("v1").VolumeID
	kill := func() {
		h.nap(2 * time.Second)
		h.killGateway()
		h.serve()
	}
	h.moveTo("v1", folder, kill)
	if v := h.show().volume("v1"); len(v.Copies) > 0 || len(v.Stores) != 1 || v.Stores[0].URL != "file://"+folder {
		t.Errorf("after the move to a folder: %+v, copies %+v", v.Stores, v.Copies)
	}
	if objectsIn(t, folder, id) == 0 {
		t.Error("the folder has no objects of the volume")
	}
	h.compareStored()
	h.until("the daemons have removed their copies", func() bool { return len(h.objects("d1", id))+len(h.objects("d2", id)) == 0 })

	h.moveTo("v1", "cluster://", kill)
	h.awaitCopies("v1", "d1", "d2")
	if n := objectsIn(t, folder, id); n > 0 {
		t.Errorf("%d objects are left in the folder", n)
	}
	h.compareStored()

	h.moveTo("v1", folder, kill)
	v := h.show().volume("v1")
	if !strings.HasPrefix(v.Stores[0].URL, "file://"+folder+"/v1-") {
		t.Errorf("after the return to the folder: %+v", v.Stores)
	}
	h.compareStored()
	h.stopGateway()
	h.compareStored()
}

// A volume moves to S3 and back, whose server is away for a while, while clients use it and its gateway is killed.
func TestVolumeMoveToS3(t *testing.T) { // not in parallel: it sets keys in the environment
	if testing.Short() || *guestKernel == "" {
		t.Skip("it takes long: see `make guesttest`")
	}
	s3 := startS3(t)
	h := newCopiesLoad(t, 3, 2)
	h.putObjects()
	fault := func() {
		h.t.Helper()
		first := h.show().volume("v1").Stores[0]
		h.until("the move has begun", func() bool {
			v := h.show().volume("v1")
			return len(v.Stores) > 1 || v.Stores[0] != first
		})
		s3.Stop(t)
		if first.URL == "cluster://" { // else reads wait for S3
			h.more()
		}
		h.killGateway()
		s3.Restart(t)
		h.serve()
	}
	h.moveTo("v1", "s3://volumes/a?endpoint="+s3.Endpoint, fault)
	h.compareStored()
	h.moveTo("v1", "cluster://", fault)
	h.compareStored()
	h.awaitCopies("v1", "d1", "d2")
}

// restoreEtcd ends the gateway, and puts etcd back to a former state.
func (h *copiesLoad) restoreEtcd(backup string) {
	h.t.Helper()
	h.gateway.signal(h.t, syscall.SIGTERM)
	h.gateway.exit(h.t)
	h.putEtcdBack(backup)
	h.ok(h.StartEtcd(h.ctx()))
	for _, srv := range h.Servers() {
		h.ok(srv.Ready(h.ctx()))
	}
	h.up()
}

// etcd is restored to a time before the volume was moved. Its log knows the store, so no gateway opens it elsewhere, and nothing is lost.
func TestVolumeMoveAndRestore(t *testing.T) {
	skipUnasked(t)
	h := newCopiesLoad(t, 3, 2)
	h.putObjects()
	folder := t.TempDir()
	for i, to := range []string{folder, "cluster://"} {
		backup := filepath.Join(h.Dir(), fmt.Sprint("yesterday", i))
		h.copyEtcd(backup)
		for _, srv := range h.Servers() {
			h.ok(srv.Ready(h.ctx()))
		}
		h.up()
		h.moveTo("v1", to, func() {})
		h.more()
		h.restoreEtcd(backup)
		h.until("the gateway says that the volume is elsewhere", func() bool { // the lease of the one that ran when etcd was copied has to expire first
			h.openGateway()
			return h.gateway.await(t, "graven volume set v1 --store|"+leased)[0] != leased
		})
		h.graven("volume", "set", "v1", "--store", to)
		h.serve()
		h.compareStored()
	}
	h.awaitCopies("v1", "d1", "d2")
}
