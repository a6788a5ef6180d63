package restores

import (
	"context"
	"errors"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/volumes/description"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/manage"
)

// family is volumes of each kind in one store, with what each has at its beginning.
type family struct {
	e2e.IdleSite
	store   string
	content map[string][]byte
	ids     map[string]string
}

func (f *family) write(volume string, n int) {
	f.T.Helper()
	image := filepath.Join(f.T.TempDir(), "image")
	f.content[volume] = e2e.RandomBytes(uint64(n), n)
	f.OK(os.WriteFile(image, f.content[volume], 0o600))
	f.OK(os.Truncate(image, 32<<20))
	f.Graven("volume", "import", volume, image, "--yes")
}

func (f *family) add(volume string, flags ...string) {
	f.T.Helper()
	f.Graven(append([]string{"volume", "create", volume, "--capacity", "64MiB", "--replicas", "1"}, flags...)...)
	f.ids[volume] = f.Show().Volume(volume).VolumeID
}

// newFamily makes plain, and the chain base, gone, leaf, of which gone is deleted. base has a second clone, twin, whose snapshot is deleted.
func newFamily(h e2e.IdleSite, store string) *family {
	h.T.Helper()
	f := &family{IdleSite: h, store: store, content: map[string][]byte{}, ids: map[string]string{}}
	for i, name := range []string{"plain", "base"} {
		f.add(name, "--size", "32MiB", "--store", store)
		f.write(name, (i+1)<<20)
	}
	for _, pair := range [][2]string{{"base@old", "twin"}, {"base@monday", "gone"}, {"gone@s", "leaf"}} {
		from, _, _ := strings.Cut(pair[0], "@")
		f.Graven("volume", "snapshot", "create", pair[0])
		f.add(pair[1], "--from", pair[0])
		f.content[pair[1]] = f.content[from]
		if pair[1] == "gone" {
			f.write("gone", 3<<20)
		}
	}
	f.Graven("volume", "snapshot", "rm", "base@old")
	f.write("gone", 4<<20)
	f.Graven("volume", "snapshot", "create", "gone@unused")
	f.Graven("volume", "rm", "gone", "--snapshots", "--yes")
	delete(f.content, "gone")
	f.write("base", 5<<20)
	return f
}

// removeDescriptions restarts the agents without the descriptions in the store.
func (f *family) removeDescriptions() {
	f.T.Helper()
	folders := []string{f.store}
	for _, a := range f.Agents() {
		f.OK(a.Stop())
		folders = append(folders, f.Disk(a.Name))
	}
	for _, folder := range folders {
		_ = filepath.WalkDir(folder, func(path string, _ fs.DirEntry, _ error) error { // not each folder exists
			if filepath.Base(path) == "graven-volume" {
				f.OK(os.Remove(path))
			}
			return nil
		})
	}
	for _, a := range f.Agents() {
		f.OK(a.Start())
	}
	f.Up()
}

// loseEtcd starts the site with an empty etcd, and its agents as they advise.
func loseEtcd(h e2e.IdleSite) {
	h.T.Helper()
	for _, a := range h.Agents() {
		h.OK(a.Kill())
	}
	for _, s := range h.Servers() {
		h.OK(s.Kill())
	}
	h.PutEtcdBack(h.T.TempDir())
	h.OK(h.StartEtcd(h.Ctx()))
	for _, s := range h.Servers() {
		h.OK(s.Start())
		h.OK(s.Ready(h.Ctx()))
	}
	for _, a := range h.Agents() {
		_, errs, status := e2e.Run(h.T, nil, a.Args()...)
		if status == e2e.ExitOK || strings.Contains(errs, "empty") || !strings.Contains(errs, "move the file pool") || !strings.Contains(errs, "graven volume adopt") {
			h.T.Fatalf("the agent of a lost cluster ends with %d: %s", status, errs)
		}
		h.OK(os.Rename(a.Pool, a.Pool+".old"))
		h.OK(a.Start())
	}
	h.Up()
	h.Until("the disks are known", func() bool { return len(h.Disks()) == 2 })
}

// awaitNames restarts an agent, so that it reports now, and waits until its disk has the names of these volumes.
func awaitNames(h e2e.IdleSite, daemon string, want ...string) {
	h.T.Helper()
	h.OK(h.Agent(daemon).Stop())
	h.OK(h.Agent(daemon).Start())
	h.Until("the disk has the names", func() bool {
		found := e2e.Shown[struct{ Items []manage.StoredVolume }](h.Site, "store", "ls", h.Disk(daemon)).Items
		return slices.EqualFunc(found, want, func(v manage.StoredVolume, name string) bool { return v.Name == name }) &&
			slices.Equal(namesOnDisk(h, daemon), want)
	})
}

// namesOnDisk returns the sorted names in the descriptions on a disk. `store ls` can't tell them,
// because it prefers the names that the cluster knows.
func namesOnDisk(h e2e.IdleSite, daemon string) (names []string) {
	h.T.Helper()
	stored, err := copies.Browse(h.Disk(daemon))
	h.OK(err)
	for _, one := range stored {
		h.OK(one.Objects.Close())
		if text := one.Description.Text; text != "" {
			names = append(names, e2e.Decoded[description.Description](h.T, text).Name)
		}
	}
	slices.Sort(names)
	return names
}

// storedIn returns what `store ls` lists, by ID.
func storedIn(h e2e.IdleSite, place string) map[string]manage.StoredVolume {
	h.T.Helper()
	all := map[string]manage.StoredVolume{}
	for _, v := range e2e.Shown[struct{ Items []manage.StoredVolume }](h.Site, "store", "ls", place).Items {
		all[v.VolumeID] = v
	}
	return all
}

// check compares all volumes, and then deletes them: nothing may be left.
func (f *family) check(names map[string]string) {
	f.T.Helper()
	for was, name := range names {
		f.Has(name, f.content[was])
		f.Graven("volume", "check", name)
	}
	leaf := f.Show().Volume(names["leaf"])
	if from := leaf.ClonedFrom; from == nil || from.VolumeID != f.ids["gone"] || from.Retired == nil {
		f.T.Errorf("the origin of the clone of a deleted volume: %+v", from)
	}
	snapshots := map[string]bool{}
	for _, s := range e2e.Decoded[openapi.SnapshotList](f.T, f.Graven("volume", "snapshot", "ls", names["base"], "-o", "json")).Items {
		snapshots[s.Name] = true
	}
	if !snapshots["monday"] || snapshots["old"] {
		f.T.Errorf("the snapshots: %v", snapshots)
	}
	for _, was := range []string{"plain", "base", "twin", "leaf"} {
		f.Graven("volume", "snapshot", "rm", names[was]+"@now")
		f.Has(names[was], f.content[was]) // after its relatives have gone
		f.Graven("volume", "rm", names[was], "--snapshots", "--yes")
	}
	if f.store != apicall.ClusterStore && len(storedIn(f.IdleSite, f.store)) > 0 {
		f.T.Errorf("left in the store: %+v", storedIn(f.IdleSite, f.store))
	}
	f.Until("no copy is listed", func() bool {
		return f.Show().Daemon("d1").Store.VolumeCount == 0 && len(storedIn(f.IdleSite, apicall.ClusterStore)) == 0
	})
}

// With etcd lost, the stores have names, sizes, snapshots and origins as they were last.
func TestAdoptAfterEtcdIsLost(t *testing.T) {
	e2e.Long(t)
	for name, store := range map[string]string{"disks": apicall.ClusterStore, "folder": t.TempDir()} {
		t.Run(name, func(t *testing.T) {
			f := newFamily(e2e.NewIdleSite(t, e2e.ShortLease), store)
			f.Graven("volume", "resize", "plain", "48MiB")
			f.Graven("volume", "rename", "plain", "db")
			for _, id := range []string{"d1", "d2"} {
				if store == apicall.ClusterStore {
					awaitNames(f.IdleSite, id, "base", "db", "gone", "leaf", "twin")
				}
			}
			loseEtcd(f.IdleSite)

			all := storedIn(f.IdleSite, store)
			db, leaf, gone := all[f.ids["plain"]], all[f.ids["leaf"]], all[f.ids["gone"]]
			if len(all) != 5 || db.Name != "db" || db.SizeBytes != 48<<20 || db.State != "unknown" || leaf.ClonedFrom != "gone@s" || gone.State != "deleted" || gone.ClonedFrom != "base@monday" {
				t.Fatalf("the list: %+v", all)
			}
			f.Graven("volume", "create", "db", "--size", "4MiB", "--capacity", "64MiB", "--replicas", "1", "--store", t.TempDir())
			if store == apicall.ClusterStore && storedIn(f.IdleSite, f.Disk("d1"))[f.ids["plain"]].Name != "db" {
				t.Errorf("the list of one disk: %+v", storedIn(f.IdleSite, f.Disk("d1")))
			}
			f.Fails("has the name db", "volume", "adopt", f.ids["plain"], "--store", store, "--yes")
			f.Graven("volume", "adopt", "leaf", "--store", store, "--yes")
			f.Fails("1 volume not adopted", "volume", "adopt", "--all", "--store", store, "--yes")
			for range 2 {
				f.Graven("volume", "adopt", "--all", f.ids["plain"][:8]+"=db2", "--store", store, "--yes")
			}
			if v := f.Show().Volume("db2"); v.SizeBytes != 48<<20 || v.BlockSizeBytes != 512 || len(v.Log.Replicas) != 1 || v.Log.CapacityBytes != 64<<20 || v.Adopting {
				t.Errorf("the adopted volume: %+v", v)
			}
			f.check(map[string]string{"plain": "db2", "base": "base", "twin": "twin", "leaf": "leaf"})
		})
	}
}

func TestAdoptFromABucket(t *testing.T) { // not in parallel: it sets keys in the environment
	store := "s3://volumes/site?endpoint=" + e2e.StartS3(t).Endpoint
	f := newFamily(e2e.NewIdleSite(t, e2e.LongLease), store)
	loseEtcd(f.IdleSite)
	if all := storedIn(f.IdleSite, store); len(all) != 5 || all[f.ids["leaf"]].ClonedFrom != "gone@s" {
		t.Fatalf("the list: %+v", all)
	}
	f.Graven("volume", "adopt", "--all", "--store", store, "--yes")
	f.check(map[string]string{"plain": "plain", "base": "base", "twin": "twin", "leaf": "leaf"})
}

// Stored volumes may have no descriptions.
func TestAdoptVolumesWithoutDescriptions(t *testing.T) {
	e2e.Long(t)
	for name, store := range map[string]string{"disks": apicall.ClusterStore, "folder": t.TempDir()} {
		t.Run(name, func(t *testing.T) {
			h := e2e.NewIdleSite(t, e2e.ShortLease)
			f := newFamily(h, store)
			loseEtcd(f.IdleSite)
			f.removeDescriptions()
			all := storedIn(f.IdleSite, store)
			if len(all) != 5 || all[f.ids["base"]].Name != "" || all[f.ids["base"]].SizeBytes != 32<<20 || all[f.ids["gone"]].State != "deleted" {
				t.Fatalf("the list: %+v", all)
			}
			f.Fails("=NAME", "volume", "adopt", f.ids["base"], "--store", store, "--yes")
			f.Graven("volume", "adopt", f.ids["base"]+"=base", f.ids["leaf"]+"=leaf", "--store", store, "--capacity", "64MiB", "--replicas", "1", "--yes")
			plain := []string{"volume", "adopt", f.ids["plain"] + "=plain", "--store", store, "--capacity", "64MiB", "--yes"}
			if all[f.ids["plain"]].SizeBytes == 0 {
				f.Fails("--size", plain...)
				f.Fails("has data up to", append(plain, "--size", "4KiB")...)
			}
			f.Graven(append(plain, "--size", "32MiB")...)
			if v := f.Show().Volume("plain"); v.BlockSizeBytes != 4096 {
				t.Errorf("the block size is %d", v.BlockSizeBytes)
			}
			f.check(map[string]string{"plain": "plain", "base": "base", "twin": "volume-" + f.ids["twin"][:8], "leaf": "leaf"})
		})
	}
}

// etcd is restored from a backup that has a volume, but not its clone. The first adoption ends after its request, and one copy of the clone is out of date.
func TestAdoptAfterARestore(t *testing.T) {
	e2e.Long(t)
	h := e2e.NewIdleSite(t, e2e.ShortLease)
	f := &family{IdleSite: h, content: map[string][]byte{}, ids: map[string]string{}}
	f.add("base", "--size", "32MiB", "--store", apicall.ClusterStore)
	f.write("base", 1<<20)
	backup := filepath.Join(h.Dir(), "yesterday")
	restarted := func() {
		for _, srv := range h.Servers() {
			h.OK(srv.Ready(h.Ctx()))
		}
		h.Up()
	}
	h.CopyEtcd(backup)
	restarted()
	f.Graven("volume", "snapshot", "create", "base@s")
	f.add("clone", "--from", "base@s")
	f.write("clone", 30<<20)
	at := h.Copies("clone")[0]
	objects, older := filepath.Join(copies.Folder(h.Disk(at.DaemonID), at.CopyID), at.VolumeID), filepath.Join(t.TempDir(), "older")
	h.Tool("cp", "-a", objects, older)
	f.write("clone", 2<<20)
	h.OK(h.Agent(at.DaemonID).Kill())
	h.RemoveAll(objects)
	h.Tool("cp", "-a", older, objects)
	h.PutEtcdBack(backup)
	h.OK(h.StartEtcd(h.Ctx()))
	other := h.Agent(h.Others(at.DaemonID, "d3")[0])
	h.OK(other.Stop())
	h.OK(other.Start())
	h.OK(h.Agent(at.DaemonID).Start())
	restarted()
	h.Until("both copies are reported", func() bool { return len(storedIn(h, apicall.ClusterStore)[at.VolumeID].Daemons) == 2 })
	if texts := strings.Join(h.AlarmTexts(), "\n"); !strings.Contains(texts, "graven volume adopt") {
		t.Errorf("the alarms: %s", texts)
	}
	h.Fails("the records of 1 volume are not up to date", "volume", "reconcile")
	h.Fails("graven volume adopt "+at.VolumeID, "volume", "rm", "base", "--snapshots", "--yes")

	// The adoption is cut off when the clone has its record.
	var created atomic.Bool
	cutOff := errors.New("cut off")
	api, err := openapi.NewClientWithResponses(strings.Split(h.API, ",")[0], openapi.WithRequestEditorFn(func(_ context.Context, r *http.Request) error {
		if created.Load() {
			return cutOff
		}
		created.Store(r.Method == http.MethodPost && r.URL.Path == "/v1/volumes")
		return nil
	}))
	h.OK(err)
	m, err := manage.New(manage.Options{API: api, Daemons: h.Show().Client().Daemons, Dedicated: true, OpenTimeout: -1})
	h.OK(err)
	_, err = m.Adopt(h.Ctx(), apicall.ClusterStore, manage.AdoptOptions{Volumes: []manage.Pick{{Volume: at.VolumeID, Name: "clone"}}, LogCapacity: 64 << 20})
	if !errors.Is(err, cutOff) {
		t.Fatalf("the adoption that is cut off: %v", err)
	}
	h.Until("both servers know the volume", func() bool { return strings.Contains(h.Graven("volume", "ls"), "clone") })
	h.Fails("repeat `graven volume adopt clone`", "volume", "serve", "clone", "--socket", filepath.Join(t.TempDir(), "s"))
	h.Graven("volume", "adopt", "clone", "base", "--yes")
	h.Graven("volume", "reconcile", "base", "clone")
	if v := h.Show().Volume("base"); !slices.ContainsFunc(v.Clones, func(c openapi.Clone) bool { return c.Held }) {
		t.Errorf("the clones of the origin: %+v", v.Clones)
	}
	h.Has("base", f.content["base"])
	h.Has("clone", f.content["clone"])
}

// A move can leave a volume's objects in two stores. If the older ones were adopted first, the command must not pass over the newer ones in silence.
func TestAdoptVolumeOfAnotherStore(t *testing.T) {
	m := e2e.NewImports(t, e2e.LongLease)
	here, there := t.TempDir(), t.TempDir()
	m.Must("create v1 --store " + here + " --from " + m.File("image", e2e.RandomBytes(1, 4096)))
	m.Must("create v2 --size 4MiB --store " + there)
	id := m.Volume("v1").VolumeID
	if err := os.CopyFS(filepath.Join(there, id), os.DirFS(filepath.Join(here, id))); err != nil {
		t.Fatal(err)
	}
	m.Run(nil, "adopt --all --yes --store "+there, e2e.ExitOK, "warning: ", "volume v1", here)
	if _, said := m.Run(nil, "adopt --all --yes --store "+here, e2e.ExitOK); strings.Contains(said, "warning") {
		t.Errorf("the volume's own store: %s", said)
	}
}
