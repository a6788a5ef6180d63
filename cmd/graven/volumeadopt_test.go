package main

import (
	"context"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/manage"
)

// family is volumes of each kind in one store, with what each has at its beginning.
type family struct {
	idleSite
	store   string
	program string // that creates them
	content map[string][]byte
	ids     map[string]string
}

func (f *family) run(args ...string) {
	f.t.Helper()
	runOf(f.t, f.program, append(args, "--api", f.api)...)
}

func (f *family) write(volume string, n int) {
	f.t.Helper()
	image := filepath.Join(f.t.TempDir(), "image")
	f.content[volume] = randomBytes(uint64(n), n)
	f.ok(os.WriteFile(image, f.content[volume], 0o600))
	f.ok(os.Truncate(image, 32<<20))
	f.run("volume", "import", volume, image, "--yes")
}

func (f *family) add(volume string, flags ...string) {
	f.t.Helper()
	f.run(append([]string{"volume", "create", volume, "--capacity", "64MiB", "--replicas", "1"}, flags...)...)
	f.ids[volume] = f.show().volume(volume).VolumeID
}

// newFamily makes plain, and the chain base, gone, leaf, of which gone is deleted. base has a second clone, twin, whose snapshot is deleted.
func newFamily(h idleSite, store, program string) *family {
	h.t.Helper()
	f := &family{idleSite: h, store: store, program: program, content: map[string][]byte{}, ids: map[string]string{}}
	for i, name := range []string{"plain", "base"} {
		f.add(name, "--size", "32MiB", "--store", store)
		f.write(name, (i+1)<<20)
	}
	for _, pair := range [][2]string{{"base@old", "twin"}, {"base@monday", "gone"}, {"gone@s", "leaf"}} {
		from, _, _ := strings.Cut(pair[0], "@")
		f.run("volume", "snapshot", "create", pair[0])
		f.add(pair[1], "--from", pair[0])
		f.content[pair[1]] = f.content[from]
		if pair[1] == "gone" {
			f.write("gone", 3<<20)
		}
	}
	f.run("volume", "snapshot", "rm", "base@old")
	f.write("gone", 4<<20)
	f.run("volume", "snapshot", "create", "gone@unused")
	f.run("volume", "rm", "gone", "--snapshots", "--yes")
	delete(f.content, "gone")
	f.write("base", 5<<20)
	return f
}

// loseEtcd starts the site with an empty etcd, and its agents as they advise.
func (h idleSite) loseEtcd() {
	h.t.Helper()
	for _, a := range h.Agents() {
		h.ok(a.Kill())
	}
	for _, s := range h.Servers() {
		h.ok(s.Kill())
	}
	h.putEtcdBack(h.t.TempDir())
	h.ok(h.StartEtcd(h.ctx()))
	for _, s := range h.Servers() {
		h.ok(s.Start())
		h.ok(s.Ready(h.ctx()))
	}
	for _, a := range h.Agents() {
		_, errs, status := graven(h.t, nil, a.Args()...)
		if status == exitOK || strings.Contains(errs, "empty") || !strings.Contains(errs, "move the file pool") || !strings.Contains(errs, "graven volume adopt") {
			h.t.Fatalf("the agent of a lost cluster ends with %d: %s", status, errs)
		}
		h.ok(os.Rename(a.Pool, a.Pool+".old"))
		h.ok(a.Start())
	}
	h.up()
	h.until("the disks are known", func() bool { return len(h.disks()) == 2 })
}

// awaitNames restarts an agent, so that it reports now, and waits until its disk has the names of these volumes.
func (h idleSite) awaitNames(daemon string, want ...string) {
	h.t.Helper()
	h.ok(h.agentOf(daemon).Stop())
	h.ok(h.agentOf(daemon).Start())
	h.until("the disk has the names", func() bool {
		found := shown[struct{ Items []manage.StoredVolume }](h.site, "store", "ls", h.disk(daemon)).Items
		return slices.EqualFunc(found, want, func(v manage.StoredVolume, name string) bool { return v.Name == name })
	})
}

// stored returns what `store ls` lists, by ID.
func (h idleSite) stored(place string) map[string]manage.StoredVolume {
	h.t.Helper()
	all := map[string]manage.StoredVolume{}
	for _, v := range shown[struct{ Items []manage.StoredVolume }](h.site, "store", "ls", place).Items {
		all[v.VolumeID] = v
	}
	return all
}

// check compares all volumes, and then deletes them: nothing may be left.
func (f *family) check(names map[string]string) {
	f.t.Helper()
	for was, name := range names {
		f.has(name, f.content[was])
		f.graven("volume", "check", name)
	}
	leaf := f.show().volume(names["leaf"])
	if from := leaf.ClonedFrom; from == nil || from.VolumeID != f.ids["gone"] || from.Retired == nil {
		f.t.Errorf("the origin of the clone of a deleted volume: %+v", from)
	}
	snapshots := map[string]bool{}
	for _, s := range decoded[openapi.SnapshotList](f.t, f.graven("volume", "snapshot", "ls", names["base"], "-o", "json")).Items {
		snapshots[s.Name] = true
	}
	if !snapshots["monday"] || snapshots["old"] {
		f.t.Errorf("the snapshots: %v", snapshots)
	}
	for _, was := range []string{"plain", "base", "twin", "leaf"} {
		f.graven("volume", "snapshot", "rm", names[was]+"@now")
		f.has(names[was], f.content[was]) // after its relatives have gone
		f.graven("volume", "rm", names[was], "--snapshots", "--yes")
	}
	if f.store != apicall.ClusterStore && len(f.stored(f.store)) > 0 {
		f.t.Errorf("left in the store: %+v", f.stored(f.store))
	}
	f.until("no copy is listed", func() bool {
		return f.show().daemon("d1").Store.VolumeCount == 0 && len(f.stored(apicall.ClusterStore)) == 0
	})
}

// With etcd lost, the stores have names, sizes, snapshots and origins as they were last.
func TestAdoptAfterEtcdIsLost(t *testing.T) {
	skipShort(t)
	for name, store := range map[string]string{"disks": apicall.ClusterStore, "folder": t.TempDir()} {
		t.Run(name, func(t *testing.T) {
			f := newFamily(newIdleSite(t), store, "graven")
			f.graven("volume", "resize", "plain", "48MiB")
			f.graven("volume", "rename", "plain", "db")
			for _, id := range []string{"d1", "d2"} {
				if store == apicall.ClusterStore {
					f.awaitNames(id, "base", "db", "gone", "leaf", "twin")
				}
			}
			f.loseEtcd()

			all := f.stored(store)
			db, leaf, gone := all[f.ids["plain"]], all[f.ids["leaf"]], all[f.ids["gone"]]
			if len(all) != 5 || db.Name != "db" || db.SizeBytes != 48<<20 || db.State != "unknown" || leaf.ClonedFrom != "gone@s" || gone.State != "deleted" || gone.ClonedFrom != "base@monday" {
				t.Fatalf("the list: %+v", all)
			}
			f.graven("volume", "create", "db", "--size", "4MiB", "--capacity", "64MiB", "--replicas", "1", "--store", t.TempDir())
			if store == apicall.ClusterStore && f.stored(f.disk("d1"))[f.ids["plain"]].Name != "db" {
				t.Errorf("the list of one disk: %+v", f.stored(f.disk("d1")))
			}
			f.fails("has the name db", "volume", "adopt", f.ids["plain"], "--store", store, "--yes")
			f.graven("volume", "adopt", "leaf", "--store", store, "--yes")
			f.fails("1 volume not adopted", "volume", "adopt", "--all", "--store", store, "--yes")
			for range 2 {
				f.graven("volume", "adopt", "--all", f.ids["plain"][:8]+"=db2", "--store", store, "--yes")
			}
			if v := f.show().volume("db2"); v.SizeBytes != 48<<20 || v.BlockSizeBytes != 512 || len(v.Log.Replicas) != 1 || v.Log.CapacityBytes != 64<<20 || v.Adopting {
				t.Errorf("the adopted volume: %+v", v)
			}
			f.check(map[string]string{"plain": "db2", "base": "base", "twin": "twin", "leaf": "leaf"})
		})
	}
}

func TestAdoptFromABucket(t *testing.T) { // not in parallel: it sets keys in the environment
	store := "s3://volumes/site?endpoint=" + startS3(t).Endpoint
	f := newFamily(newIdleSite(t), store, "graven")
	f.loseEtcd()
	if all := f.stored(store); len(all) != 5 || all[f.ids["leaf"]].ClonedFrom != "gone@s" {
		t.Fatalf("the list: %+v", all)
	}
	f.graven("volume", "adopt", "--all", "--store", store, "--yes")
	f.check(map[string]string{"plain": "plain", "base": "base", "twin": "twin", "leaf": "leaf"})
}

// A release without descriptions has written the volumes, and its agents serve the disks.
func TestAdoptVolumesWithoutDescriptions(t *testing.T) {
	skipShort(t)
	old := releasedProgram(t, beforeGuard)
	for name, store := range map[string]string{"disks": apicall.ClusterStore, "folder": t.TempDir()} {
		t.Run(name, func(t *testing.T) {
			h := newIdleSite(t)
			for _, a := range h.Agents() {
				h.ok(a.Stop())
				a.Use(old)
				h.ok(a.Start())
			}
			h.up()
			h.until("the disks are known", func() bool { return len(h.disks()) == 2 })
			f := newFamily(h, store, old)
			f.loseEtcd()
			all := f.stored(store)
			if len(all) != 5 || all[f.ids["base"]].Name != "" || all[f.ids["base"]].SizeBytes != 32<<20 || all[f.ids["gone"]].State != "deleted" {
				t.Fatalf("the list: %+v", all)
			}
			f.fails("=NAME", "volume", "adopt", f.ids["base"], "--store", store, "--yes")
			f.graven("volume", "adopt", f.ids["base"]+"=base", f.ids["leaf"]+"=leaf", "--store", store, "--capacity", "64MiB", "--replicas", "1", "--yes")
			plain := []string{"volume", "adopt", f.ids["plain"] + "=plain", "--store", store, "--capacity", "64MiB", "--yes"}
			if all[f.ids["plain"]].SizeBytes == 0 {
				f.fails("--size", plain...)
				f.fails("has data up to", append(plain, "--size", "4KiB")...)
			}
			f.graven(append(plain, "--size", "32MiB")...)
			if v := f.show().volume("plain"); v.BlockSizeBytes != 4096 {
				t.Errorf("the block size is %d", v.BlockSizeBytes)
			}
			f.check(map[string]string{"plain": "plain", "base": "base", "twin": "volume-" + f.ids["twin"][:8], "leaf": "leaf"})
		})
	}
}

// etcd is restored from a backup that has a volume, but not its clone. The first adoption ends after its request, and one copy of the clone is out of date.
func TestAdoptAfterARestore(t *testing.T) {
	skipShort(t)
	h := newIdleSite(t)
	f := &family{idleSite: h, program: "graven", content: map[string][]byte{}, ids: map[string]string{}}
	f.add("base", "--size", "32MiB", "--store", apicall.ClusterStore)
	f.write("base", 1<<20)
	backup := filepath.Join(h.Dir(), "yesterday")
	restarted := func() {
		for _, srv := range h.Servers() {
			h.ok(srv.Ready(h.ctx()))
		}
		h.up()
	}
	h.copyEtcd(backup)
	restarted()
	f.run("volume", "snapshot", "create", "base@s")
	f.add("clone", "--from", "base@s")
	f.write("clone", 30<<20)
	at := h.copies("clone")[0]
	objects, older := filepath.Join(copies.Folder(h.disk(at.DaemonID), at.CopyID), at.VolumeID), filepath.Join(t.TempDir(), "older")
	h.tool("cp", "-a", objects, older)
	f.write("clone", 2<<20)
	h.ok(h.agentOf(at.DaemonID).Kill())
	h.removeAll(objects)
	h.tool("cp", "-a", older, objects)
	h.putEtcdBack(backup)
	h.ok(h.StartEtcd(h.ctx()))
	other := h.agentOf(h.others(at.DaemonID, "d3")[0])
	h.ok(other.Stop())
	h.ok(other.Start())
	h.ok(h.agentOf(at.DaemonID).Start())
	restarted()
	h.until("both copies are reported", func() bool { return len(h.stored(apicall.ClusterStore)[at.VolumeID].Daemons) == 2 })
	if texts := strings.Join(h.alarmTexts(), "\n"); !strings.Contains(texts, "graven volume adopt") {
		t.Errorf("the alarms: %s", texts)
	}
	h.fails("the records of 1 volume are not up to date", "volume", "reconcile")
	h.fails("graven volume adopt "+at.VolumeID, "volume", "rm", "base", "--snapshots", "--yes")

	// The adoption is cut off when the clone has its record.
	var created atomic.Bool
	cutOff := errors.New("cut off")
	api, err := openapi.NewClientWithResponses(strings.Split(h.api, ",")[0], openapi.WithRequestEditorFn(func(_ context.Context, r *http.Request) error {
		if created.Load() {
			return cutOff
		}
		created.Store(r.Method == http.MethodPost && r.URL.Path == "/v1/volumes")
		return nil
	}))
	h.ok(err)
	m, err := manage.New(manage.Options{API: api, Daemons: h.show().client().Daemons, Dedicated: true, OpenTimeout: -1})
	h.ok(err)
	_, err = m.Adopt(h.ctx(), apicall.ClusterStore, manage.AdoptOptions{Volumes: []manage.Pick{{Volume: at.VolumeID, Name: "clone"}}, LogCapacity: 64 << 20})
	if !errors.Is(err, cutOff) {
		t.Fatalf("the adoption that is cut off: %v", err)
	}
	h.until("both servers know the volume", func() bool { return strings.Contains(h.graven("volume", "ls"), "clone") })
	h.fails("repeat `graven volume adopt clone`", "volume", "serve", "clone", "--socket", filepath.Join(t.TempDir(), "s"))
	h.graven("volume", "adopt", "clone", "base", "--yes")
	h.graven("volume", "reconcile", "base", "clone")
	if v := h.show().volume("base"); !slices.ContainsFunc(v.Clones, func(c openapi.Clone) bool { return c.Held }) {
		t.Errorf("the clones of the origin: %+v", v.Clones)
	}
	h.has("base", f.content["base"])
	h.has("clone", f.content["clone"])
}

// A move can leave a volume's objects in two stores. If the older ones were adopted first, the command must not pass over the newer ones in silence.
func TestAdoptVolumeOfAnotherStore(t *testing.T) {
	m := newImports(t)
	here, there := t.TempDir(), t.TempDir()
	m.must("create v1 --store " + here + " --from " + m.file("image", randomBytes(1, 4096)))
	m.must("create v2 --size 4MiB --store " + there)
	id := m.volume("v1").VolumeID
	if err := os.CopyFS(filepath.Join(there, id), os.DirFS(filepath.Join(here, id))); err != nil {
		t.Fatal(err)
	}
	m.run(nil, "adopt --all --yes --store "+there, exitOK, "warning: ", "volume v1", here)
	if _, said := m.run(nil, "adopt --all --yes --store "+here, exitOK); strings.Contains(said, "warning") {
		t.Errorf("the volume's own store: %s", said)
	}
}
