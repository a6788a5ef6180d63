package manage_test

import (
	"context"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/volume/manage"
	"github.com/gravenio/graven/volume/objects"
)

// A folder at the place of the volume's store is refused unless it is that store.
func TestStoreIsNotMounted(t *testing.T) {
	t.Parallel()
	o := inFolder(t, 1<<30)
	d := newDisk(t, o)
	must(t, os.Rename(o.Store, filepath.Join(t.TempDir(), "moved")))
	wantRefusal(t, d.serveError(), nil, "no such file or directory")
	must(t, os.Mkdir(o.Store, 0o700))
	wantRefusal(t, d.serveError(), nil, "mount")
	newDisk(t, o)
	wantRefusal(t, d.serveError(), nil, "not the volume's store")
	wantRefusal(t, errorOf(d.Delete(t.Context(), d.name, manage.DeleteOptions{})), nil, "--keep-objects")
	d.delete(manage.DeleteOptions{KeepObjects: true})
}

// A store that has moved is used at its new place, and no other folder is.
func TestVolumeFollowsItsStore(t *testing.T) {
	t.Parallel()
	o, moved, again := inFolder(t, 1<<30), filepath.Join(t.TempDir(), "moved"), filepath.Join(t.TempDir(), "again")
	d := newDisk(t, o)
	wantPlace := func(dir string) {
		t.Helper()
		if stores := d.record().Stores; len(stores) != 1 || stores[0].URL != "file://"+dir {
			t.Errorf("the volume is in %+v, want %s", stores, dir)
		}
	}
	must(t, os.Rename(o.Store, moved))
	wantRefusal(t, d.serveError(), nil)
	wantRefusal(t, errorOf(d.Set(t.Context(), d.name, manage.SetOptions{Store: t.TempDir()})), nil, "graven-store")
	get(d.Set(t.Context(), d.name, manage.SetOptions{Store: moved}))(t)
	wantPlace(moved)
	must(t, os.Rename(moved, again))
	get(d.Move(t.Context(), d.name, again))(t) // the same store, so Move only records the place
	wantPlace(again)
	d.open(manage.GatewayOptions{})
	d.wantJournal(openapi.JournalVolumeStoreMoved, again)
}

// A volume is deleted during a move. Neither store keeps any of its objects.
func TestDeletionDuringAMove(t *testing.T) {
	t.Parallel()
	o, to := inFolder(t, 64<<20), t.TempDir()
	d := newDisk(t, o)
	d.fill(1, 0, 1<<20)
	target := openapi.VolumeStore{StoreID: get(objects.CreateFolder(to, ""))(t), URL: "file://" + to}
	get(apicall.Checked(client(t).MoveVolumeWithResponse(t.Context(), d.name, target)))(t)
	v := d.record()
	if len(v.Stores) != 2 || v.Stores[0].URL != "file://"+o.Store || v.Stores[1] != target {
		t.Errorf("the stores are %+v", v.Stores)
	}
	if n, _ := stored(t, filepath.Join(o.Store, v.VolumeID)); n == 0 {
		t.Error("the store has no objects before the deletion")
	}
	d.delete(manage.DeleteOptions{})
	for _, dir := range []string{o.Store, to} {
		if n, _ := stored(t, filepath.Join(dir, v.VolumeID)); n > 0 {
			t.Errorf("%d objects are left in %s", n, dir)
		}
	}
}

// A volume that returns to a store gets a place within that store. A repeated move finds the place.
func TestInterruptedMoveToAFormerStore(t *testing.T) {
	t.Parallel()
	o := inFolder(t, 64<<20)
	d := newDisk(t, o)
	d.fill(1, 0, 1<<20)
	get(d.Move(t.Context(), d.name, t.TempDir()))(t)
	place := filepath.Join(o.Store, d.name+"-0123abcd") // as an interrupted move has left it
	must(t, os.Mkdir(place, 0o700))
	target := openapi.VolumeStore{StoreID: get(objects.CreateFolder(place, ""))(t), URL: "file://" + place}
	get(apicall.Checked(client(t).MoveVolumeWithResponse(t.Context(), d.name, target)))(t)
	for range 2 { // the second move has nothing to do
		if r := get(d.Move(t.Context(), d.name, o.Store))(t); r.Store != target {
			t.Fatalf("the volume is in %+v, want %+v", r.Store, target)
		}
	}
	wantFilled(t, d.open(manage.GatewayOptions{}), 1, 0, 1<<20)
}

// The client of a move can die before the gateway has heard of the move.
func TestMoveBackThatTheGatewayHasNotSeenBegin(t *testing.T) {
	t.Parallel()
	folder, d := t.TempDir(), newDisk(t, small(1<<20))
	var hears atomic.Bool
	deaf, _ := d.asJobs(func(w http.ResponseWriter, r *http.Request) bool {
		if hears.Load() || !strings.HasSuffix(r.URL.Path, "/snapshot-tasks") {
			return false
		}
		w.WriteHeader(http.StatusBadGateway)
		return true
	})
	v := deaf.open(manage.GatewayOptions{})
	get(v.WriteAt(filled(1, 4096), 0))(t)
	for _, to := range []string{folder, "cluster://"} {
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error)
		go func() { ended <- errorOf(d.Move(ctx, d.name, to)) }()
		await.Until(t, "the move on record", func() bool { s := d.record().Stores; return len(s) == 2 && strings.HasSuffix(s[1].URL, to) })
		cancel()
		if <-ended == nil {
			t.Fatal("the move has ended although the gateway has not heard of it")
		}
	}
	hears.Store(true)
	ctx, cancel := context.WithTimeout(t.Context(), patience/4)
	defer cancel()
	get(d.Move(ctx, d.name, "cluster://"))(t)
	if now := d.record(); len(now.Stores) != 1 || !now.FormerStores[0].Emptied {
		t.Errorf("the volume is in %+v, and was in %+v", now.Stores, now.FormerStores)
	}
	wantFilled(t, v, 1, 0, 4096)
}
