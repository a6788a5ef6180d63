package releases

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/test/nbdload"
)

// volumesWriter lets a released program make volumes. Each change also goes to a model, so that
// no expected content is read from a volume.
type volumesWriter struct {
	released
	disks    map[string][]byte // by VOLUME and VOLUME@SNAPSHOT
	requests uint32
}

// TestWriteReleasedVolumes makes the data that TestReleasedVolumes opens.
func TestWriteReleasedVolumes(t *testing.T) {
	archive := newArchive(t, volumeArchives)
	w := &volumesWriter{released: released{t: t, dir: t.TempDir(), program: e2e.ReleasedProgram(t, *writeReleased)}, disks: map[string][]byte{}}
	for _, dir := range []string{"expect", "files", "store"} {
		w.ok(os.Mkdir(filepath.Join(w.dir, dir), 0o700))
	}
	w.start(3)
	w.writeUpgraded()
	w.writeRolledBack()
	w.writeClones("", apicall.ClusterStore)
	w.writeClones("folder-", w.folder())
	w.writeChanged()
	w.writeMerged()
	w.writeExports()
	w.writeSettings()
	w.run("volume", "takeover", "resized", "--hostname", "pinned")

	hashes := map[string]string{}
	w.write("grandchild", 200, syscall.SIGKILL)
	for name, disk := range w.disks {
		hashes[name] = content(disk)
	}
	text, err := json.Marshal(hashes)
	w.ok(err)
	e2e.WriteFile(t, filepath.Join(w.dir, "expect", "disks.json"), string(text))
	e2e.WriteFile(t, filepath.Join(w.dir, "expect", "volumes.json"), w.run("volume", "ls", "-o", "json"))
	w.KillAll("d1", "d2", "d3")
	w.ok(os.MkdirAll(filepath.Dir(archive), 0o755))
	w.pack(archive, "raw")
}

// smallDisk is the size of most of these volumes.
const smallDisk = 2 << 20

func (w *volumesWriter) create(name, store string) {
	w.t.Helper()
	w.createSmall(name, "--size", fmt.Sprint(smallDisk), "--store", store)
	w.disks[name] = make([]byte, smallDisk)
}

// write overwrites some blocks from a sector on, parts of blocks included, zeroes some of them, and ends the gateway.
func (w *volumesWriter) write(name string, first uint64, end syscall.Signal) {
	w.t.Helper()
	gateway, client := w.serve(name)
	defer client.Close()
	w.requests++
	w.change(client, w.disks[name], &nbdload.Request{Command: nbdload.Write, ID: w.requests, Sectors: nbdload.Sectors{First: first + 1, End: first + 130}})
	w.change(client, w.disks[name], &nbdload.Request{Command: nbdload.Zeroes, Sectors: nbdload.Sectors{First: first + 21, End: first + 50}})
	gateway.Send(w.t, end)
	gateway.Exit(w.t)
	if end == syscall.SIGTERM { // the client would count as a guest that waits for a gateway
		w.run("volume", "release", name, "--hostname", "pinned")
	}
}

// snapshot writes to a volume, and takes a snapshot.
func (w *volumesWriter) snapshot(name, snapshot string, first uint64) {
	w.t.Helper()
	w.write(name, first, syscall.SIGTERM)
	w.run("volume", "snapshot", "create", name+"@"+snapshot)
	w.disks[name+"@"+snapshot] = slices.Clone(w.disks[name])
}

// writeUpgraded leaves a volume that `volume upgrade` has opened. In the first archives, that volume has objects of
// format 1 under a later head.
func (w *volumesWriter) writeUpgraded() {
	w.create("upgraded", w.folder())
	gateway, client := w.gateway("upgraded")
	w.change(client, w.disks["upgraded"], &nbdload.Request{Command: nbdload.Write, ID: 1000, Sectors: nbdload.Sectors{First: 0, End: 300}})
	w.ok(client.Close())
	gateway.Send(w.t, syscall.SIGTERM)
	gateway.Exit(w.t)
	w.run("volume", "upgrade", "upgraded")
	w.snapshot("upgraded", "mixed", 100)
}

// writeRolledBack leaves a disk that descends from a deleted snapshot, which a later snapshot keeps hidden.
func (w *volumesWriter) writeRolledBack() {
	w.create("rolled", apicall.ClusterStore)
	w.snapshot("rolled", "first", 0)
	w.snapshot("rolled", "abandoned", 64)
	w.run("volume", "snapshot", "rollback", "rolled@first", "--yes")
	w.disks["rolled"] = w.disks["rolled@first"]
	w.snapshot("rolled", "last", 100)
	w.run("volume", "snapshot", "rm", "rolled@first")
	delete(w.disks, "rolled@first")
	w.write("rolled", 180, syscall.SIGTERM)
}

// writeClones leaves a clone of a clone of a deleted volume.
func (w *volumesWriter) writeClones(prefix, store string) {
	from := prefix + "origin"
	w.create(from, store)
	for i, name := range []string{prefix + "child", prefix + "grandchild"} {
		w.snapshot(from, "base", uint64(i)*80)
		w.createSmall(name, "--from", from+"@base")
		w.disks[name] = slices.Clone(w.disks[from])
		w.write(from, 40, syscall.SIGTERM)
		from = name
	}
	w.write(from, 160, syscall.SIGTERM)
	w.run("volume", "rm", prefix+"origin", "--snapshots", "--yes")
	delete(w.disks, prefix+"origin")
	delete(w.disks, prefix+"origin@base")
}

// writeChanged leaves a volume that was shrunk and has grown again, and another that was renamed and moved.
func (w *volumesWriter) writeChanged() {
	w.create("resized", apicall.ClusterStore)
	w.snapshot("resized", "before", smallDisk/2/nbdload.Sector-64)
	w.run("volume", "resize", "resized", fmt.Sprint(smallDisk/2), "--shrink", "--yes")
	w.run("volume", "resize", "resized", fmt.Sprint(2*smallDisk))
	w.disks["resized"] = append(w.disks["resized"][:smallDisk/2], make([]byte, 3*smallDisk/2)...)
	w.write("resized", smallDisk/nbdload.Sector, syscall.SIGTERM)

	w.create("former", w.folder())
	w.run("volume", "rename", "former", "moved")
	w.disks["moved"] = w.disks["former"]
	delete(w.disks, "former")
	w.snapshot("moved", "before", 0)
	w.run("volume", "move", "moved", "--store", apicall.ClusterStore)
	w.write("moved", 64, syscall.SIGTERM)
}

// writeMerged trims most of a disk, and waits until the gateway has merged the rest into new objects.
func (w *volumesWriter) writeMerged() {
	const mib = 1 << 20 / nbdload.Sector
	var disk []byte
	for block := range 40 * mib / nbdload.BlockSectors {
		disk = append(disk, bytes.Repeat(fmt.Appendf(nil, "%8d", block), nbdload.BlockSectors*nbdload.Sector/8)...) // which compresses well
	}
	image := filepath.Join(w.t.TempDir(), "image")
	e2e.WriteFile(w.t, image, string(disk))
	w.createSmall("merged", "--from", image, "--store", w.folder())
	w.disks["merged"] = disk
	gateway, client := w.serve("merged")
	for at := uint64(0); at < 40*mib; at += mib {
		w.change(client, disk, &nbdload.Request{Command: nbdload.Trim, Sectors: nbdload.Sectors{First: at + mib/16, End: at + mib}})
	}
	w.ok(client.Close())
	merged := filepath.Join(w.folder(), w.Volume("merged").VolumeID, "m", "*")
	await.Within(w.t, 5*e2e.Patience, func() string { return "no " + merged }, func() bool {
		found, _ := filepath.Glob(merged)
		report := w.Volume("merged").Report
		return len(found) > 0 && report != nil && report.StoredBytes < 16<<20 && report.FreeingBytes == 0
	})
	gateway.Send(w.t, syscall.SIGTERM)
	gateway.Exit(w.t)
}

// writeExports leaves a full export, an increment on it, and a volume that has imported the full export.
func (w *volumesWriter) writeExports() {
	w.create("exported", apicall.ClusterStore)
	w.snapshot("exported", "full", 0)
	w.snapshot("exported", "next", 64)
	w.run("volume", "export", "exported@full", "--out", w.file("full.diff"))
	w.run("volume", "export", "exported@next", "--from", "full", "--out", w.file("next.diff"))
	w.createSmall("imported", "--from", w.file("full.diff"), "--store", apicall.ClusterStore)
	w.disks["imported"], w.disks["imported@full"] = w.disks["exported@full"], w.disks["exported@full"]
}

// writeSettings leaves certificates and tokens, which protect nothing, and config files.
func (w *volumesWriter) writeSettings() {
	w.run("ca", "init", "--dir", w.file("ca"), "--validity", "876000h")
	issue := []string{"ca", "issue", "--dir", w.file("ca"), "--out", w.file(""), "--validity", "800000h"}
	w.run(append(issue, "server", "api", "--host", "127.0.0.1")...)
	w.run(append(issue, "admin", "admin")...)
	e2e.WriteFile(w.t, w.file("viewer.token"), w.run("token", "new", "viewer", "--role", "viewer", "--file", w.file("tokens")))
	e2e.WriteFile(w.t, w.file("server.yaml"), "listen: 127.0.0.1:0\nttl: 2s\nrate-limit: 1000\n")
	e2e.WriteFile(w.t, w.file("gateway.yaml"), "replace-after: 3m\ncollect-rate: 8MiB\ncopy-rate: 32MiB\nmigration-listen: 127.0.0.1:0\n")
	e2e.WriteFile(w.t, w.file("client.yaml"), "output: json\n")
}
