package releases

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/test/nbdload"
)

// featureArchives has the formats that a cluster gets only on request; see testdata/released/README.md.
const featureArchives = "testdata/released/features"

func newFeatures(t *testing.T, program string) released {
	t.Helper()
	return released{t: t, dir: t.TempDir(), program: program, flags: []string{"--thin", "--part-size", "8MiB"}}
}

// TestReleasedFeatures opens thin pools, a job's lock, and volumes with parts, three copies, map-only
// snapshots or clients. It compares every disk and snapshot, and goes on using them.
func TestReleasedFeatures(t *testing.T) {
	e2e.Long(t)
	for _, archive := range releasedArchives(t, featureArchives) {
		t.Run(strings.TrimSuffix(filepath.Base(archive), ".tar.gz"), func(t *testing.T) {
			t.Parallel()
			r := &releasedVolumes{released: newFeatures(t, "graven")}
			e2e.Output(t, disk.Tool(t, "tar"), "-C", r.dir, "-xzf", archive) // archive/tar would read 2 TiB of holes
			r.wantThinAndLocked()
			r.disks = expected[map[string]string](&r.released, "disks.json")
			r.start(3)
			for name, want := range expected[map[string]string](&r.released, "records.json") {
				if got := r.describe(name); got != want {
					t.Errorf("volume %s is\n%s, want\n%s", name, got, want)
				}
			}
			r.run("job", "wait", expected[openapi.Job](&r.released, "job.json").JobID)
			r.awaitOnlyPublishedServed()
			for _, name := range slices.Sorted(maps.Keys(r.disks)) {
				r.has(name, name)
			}
			r.useFeatures()
			r.ok(r.Stop())
			for i := range 3 {
				e2e.Must(t, "pool", "check", filepath.Join(r.dir, "data", fmt.Sprint("d", i+1)))
			}
		})
	}
}

// wantThinAndLocked checks that the files of a killed cluster have thin pools, and etcd's schema 3.
func (r *released) wantThinAndLocked() {
	r.t.Helper()
	pool, err := os.Stat(filepath.Join(r.dir, "data", "d1", "pool"))
	r.ok(err)
	logs, err := filepath.Glob(filepath.Join(r.dir, "data", "etcd", "data", "member", "wal", "*.wal"))
	r.ok(err)
	locked := slices.ContainsFunc(logs, func(path string) bool {
		log, err := os.ReadFile(path)
		r.ok(err)
		return bytes.Contains(log, []byte(`{"v":3,`))
	})
	if pool.Size() < 2<<40 || !locked {
		r.t.Fatalf("the pool's file has %d bytes; etcd has a record of schema 3: %v", pool.Size(), locked)
	}
}

// describe returns what etcd must keep of a volume.
func (r *released) describe(name string) string {
	r.t.Helper()
	v := asked[openapi.Volume](r, "volume", "show", name)
	text := fmt.Sprint(v.VolumeID, " copies ", v.WantedCopies, " published ", v.Publication != nil)
	for _, part := range v.Parts {
		text += " part " + part.PartID
	}
	if v.Publication != nil {
		clients := asked[openapi.VolumeClients](r, "volume", "clients", name)
		text += fmt.Sprint(" shared ", clients.Shared)
		for _, c := range clients.Items {
			text += fmt.Sprint(" client ", c.Name, " ", c.State)
		}
	}
	return text
}

func (r *releasedVolumes) awaitOnlyPublishedServed() {
	r.t.Helper()
	await.Until(r.t, func() string { return r.run("volume", "ls") }, func() bool {
		return !slices.ContainsFunc(asked[openapi.VolumeList](&r.released, "volume", "ls").Items, func(v openapi.Volume) bool {
			isPublished := slices.Contains([]string{"shared", "single", "mapped"}, v.Name)
			return (v.State == openapi.VolumeServed) != isPublished
		})
	})
}

// useFeatures writes to the volumes, and runs the commands that depend on their formats.
func (r *releasedVolumes) useFeatures() {
	r.t.Helper()
	for _, name := range []string{"parts", "three", "shared", "single"} {
		want := r.read(name)
		gateway, client := r.serve(name)
		some := nbdload.Sectors{First: 3, End: 90}
		r.change(client, want, &nbdload.Request{Command: nbdload.Write, ID: 7000, Sectors: some})
		r.ok(client.Close())
		gateway.Send(r.t, syscall.SIGTERM)
		gateway.Exit(r.t)
		e2e.Compare(r.t, r.read(name), want)
		r.run("volume", "check", name)
	}
	r.run("volume", "snapshot", "rollback", "maps@first", "--yes")
	r.run("volume", "snapshot", "rm", "maps@second")
	r.has("maps", "maps@first")
	for _, name := range []string{"shared", "single"} {
		r.run("volume", "admit", name, "h8")
		if now := r.describe(name); strings.Contains(now, "client h8") {
			r.t.Errorf("volume %s after the admission: %s", name, now)
		}
		r.run("volume", "unpublish", name, "--force")
	}
}

// TestWriteReleasedFeatures makes the data that TestReleasedFeatures opens.
func TestWriteReleasedFeatures(t *testing.T) {
	archive := newArchive(t, featureArchives)
	w := &volumesWriter{released: newFeatures(t, e2e.ReleasedProgram(t, *writeReleased)), disks: map[string][]byte{}}
	w.ok(os.Mkdir(filepath.Join(w.dir, "expect"), 0o700))
	w.start(3)
	w.writeParts()
	w.create("three", apicall.ClusterStore)
	w.run("volume", "set", "three", "--copies", "3")
	w.snapshot("three", "first", 0)
	w.writeMapOnly()
	w.create("locked", apicall.ClusterStore)
	w.snapshot("locked", "first", 0)
	w.write("locked", 64, syscall.SIGTERM)
	w.writePublished("shared", "--shared")
	w.writePublished("single")
	w.run("volume", "takeover", "single", "--hostname", "pinned")
	w.write("parts", 200, syscall.SIGKILL)

	records, hashes := map[string]string{}, map[string]string{}
	w.disks["locked"] = w.disks["locked@first"]
	for name, disk := range w.disks {
		if hashes[name] = content(disk); !strings.Contains(name, "@") {
			records[name] = w.describe(name)
		}
	}
	for _, id := range []string{"d1", "d2", "d3"} { // so that the rollback keeps its lock
		w.Kill(id)
	}
	job := w.run("volume", "snapshot", "rollback", "locked@first", "--yes", "--no-wait", "-o", "json")
	w.KillAll()
	w.wantThinAndLocked()
	for name, value := range map[string]any{"disks": hashes, "records": records, "job": json.RawMessage(job)} {
		text, err := json.Marshal(value)
		w.ok(err)
		e2e.WriteFile(t, filepath.Join(w.dir, "expect", name+".json"), string(text))
	}
	w.ok(os.MkdirAll(filepath.Dir(archive), 0o755))
	w.pack(archive, "seek")
}

// writeParts leaves a volume with several parts, and a clone of it.
func (w *volumesWriter) writeParts() {
	var data []byte
	image := filepath.Join(w.t.TempDir(), "image")
	w.run("volume", "create", "parts", "--size", "48MiB", "--capacity", "64MiB")
	// A gateway adds parts in the background, and one import may be faster than that.
	for len(asked[openapi.Volume](&w.released, "volume", "show", "parts").Parts) < 3 && len(data) < 192<<20 {
		for range 48 << 20 / 4096 {
			data = append(data, bytes.Repeat(fmt.Appendf(nil, "%8d", len(data)/4096), 4096/8)...) // it compresses well
		}
		e2e.WriteFile(w.t, image, string(data))
		w.run("volume", "import", "parts", image, "--yes")
	}
	w.disks["parts"] = data
	w.snapshot("parts", "first", 0)
	w.createSmall("heir", "--from", "parts@first")
	w.disks["heir"] = slices.Clone(data)
	w.write("heir", 64, syscall.SIGTERM)
	if parts := asked[openapi.Volume](&w.released, "volume", "show", "parts").Parts; len(parts) < 3 {
		w.t.Fatalf("the volume has only the parts %+v", parts)
	}
}

// writeMapOnly leaves a volume with map-only snapshots.
func (w *volumesWriter) writeMapOnly() {
	w.create("maps", apicall.ClusterStore)
	gateway, client := w.serve("maps", "--map-only-snapshots")
	for i, name := range []string{"maps@first", "maps@second"} {
		some := nbdload.Sectors{First: uint64(i) * 64, End: 200}
		w.change(client, w.disks["maps"], &nbdload.Request{Command: nbdload.Write, ID: 2000 + uint32(i), Sectors: some})
		w.run("volume", "snapshot", "create", name)
		w.disks[name] = slices.Clone(w.disks["maps"])
	}
	w.ok(client.Close())
	gateway.Send(w.t, syscall.SIGTERM)
	gateway.Exit(w.t)
	w.run("volume", "release", "maps", "--hostname", "pinned")
}

// writePublished leaves a published volume whose client has not disconnected, and an evicted client.
func (w *volumesWriter) writePublished(name string, flags ...string) {
	w.create(name, apicall.ClusterStore)
	w.snapshot(name, "first", 0)
	w.run(append([]string{"volume", "publish", name}, flags...)...)
	w.write(name, 64, syscall.SIGKILL)
	evict := []string{"volume", "evict", name, "h8"}
	if strings.Contains(e2e.Output(w.t, w.program, "volume", "evict", "--help"), "--force") { // from 0.13.0 on
		evict = append(evict, "--force")
	}
	w.run(evict...)
}
