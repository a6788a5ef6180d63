package releases

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/volumes/targetfile"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/test/nbdload"
)

// protectionArchives has stages, keys, policies, backups and standbys; see testdata/released/README.md.
const protectionArchives = "testdata/released/protection"

func (r *released) targets() string { return filepath.Join(r.dir, "data", "targets") }
func (r *released) nas() string     { return filepath.Join(r.dir, "nas") }

// openProtection starts the cluster of an archive, whose target and folder were at other paths.
func openProtection(t *testing.T, archive string) *releasedVolumes {
	t.Helper()
	r := &releasedVolumes{released: released{t: t, dir: t.TempDir(), program: "graven"}}
	e2e.Output(t, disk.Tool(t, "tar"), "-C", r.dir, "-xzf", archive)
	r.disks = expected[map[string]string](&r.released, "disks.json")
	files := targetfile.Folder(r.targets())
	target, err := files.Read("nas")
	r.ok(err)
	target.URL = "file://" + r.nas()
	r.ok(files.Write(target))

	r.start(3)
	r.run("volume", "set", "filed", "--store", r.folder())
	r.awaitOnlyPublishedServed()
	r.awaitTarget()
	return r
}

func (r *released) awaitTarget() {
	r.t.Helper()
	await.Until(r.t, "all agents offer the target", func() bool {
		all := asked[struct{ Items []struct{ Daemons []string } }](r, "target", "ls", "--targets", r.targets()).Items
		return len(all) == 1 && len(all[0].Daemons) == 3
	})
}

// mappingSecrets finds a host's key and its disk's name in what `volume map` prints.
var mappingSecrets = regexp.MustCompile(`DHHC-1:[\w+/=:]+|nvme-uuid\.[\w-]+`)

// settings returns what the cluster must keep of keys, policies, roles, limits and mappings.
func (r *released) settings() (lines []string) {
	r.t.Helper()
	for _, v := range asked[openapi.VolumeList](r, "volume", "ls").Items {
		line := fmt.Sprint(v.Name, " format ", v.InitialFormat, " keys ", v.Encryption, " limits ",
			"{", v.Limits.BurstSeconds, v.Limits.BytesPerSecond, v.Limits.IOPS, "}")
		if p := v.Protection; p != nil {
			line += fmt.Sprint(" policies ", p.Policies, " together ", p.Together, " standby ", p.Standby)
		}
		if v.Limits.Locked { // only the volume with a changed log
			line += fmt.Sprint(" locked, log ", len(v.Log.Replicas), v.Log.AckQuorum, v.Log.CapacityBytes)
		}
		if v.Spec.Compress != nil && *v.Spec.Compress {
			line += " compressed"
		}
		if v.Publication != nil { // only the mapped volume
			line += fmt.Sprint(" mapping ", mappingSecrets.FindAllString(r.run("volume", "map", v.Name, "h7"), 2))
		}
		lines = append(lines, line)
	}
	for _, p := range asked[openapi.PolicyList](r, "policy", "ls").Items {
		lines = append(lines, fmt.Sprintln(p.Name, p.EverySeconds, p.At, p.Zone, p.KeepLast, p.KeepDaily, p.Backup))
	}
	for _, q := range asked[openapi.QuotaList](r, "quota", "ls").Items {
		lines = append(lines, fmt.Sprintln(q.Kind, q.Name, q.SizeBytes, q.UsedSizeBytes))
	}
	return lines
}

// TestReleasedProtection opens stages, encrypted volumes, a policy, a standby and a target. It compares every disk,
// snapshot and backup, and goes on using them.
func TestReleasedProtection(t *testing.T) {
	e2e.Long(t)
	for _, archive := range releasedArchives(t, protectionArchives) {
		t.Run(strings.TrimSuffix(filepath.Base(archive), ".tar.gz"), func(t *testing.T) {
			t.Parallel()
			r := openProtection(t, archive)
			if got, want := r.settings(), expected[[]string](&r.released, "settings.json"); !slices.Equal(got, want) {
				t.Errorf("the settings are\n%q, want\n%q", got, want)
			}
			for _, name := range slices.Sorted(maps.Keys(r.disks)) {
				if name == "mapped" { // only its NVMe host may connect
					r.run("volume", "snapshot", "create", "mapped@now")
					r.has("mapped@now", name)
					continue
				}
				r.has(name, name)
			}
			for name, want := range expected[map[string]string](&r.released, "backups.json") {
				image := r.run("backup", "restore", name, "--out=-", "--targets", r.targets())
				if got := content([]byte(image)); got != want {
					t.Errorf("backup %s has the content %s, want %s", name, got, want)
				}
			}
			r.useProtection()
		})
	}
}

// useProtection runs the commands that build on stored keys, backups and roles.
func (r *releasedVolumes) useProtection() {
	r.t.Helper()
	r.run("volume", "snapshot", "rollback", "secret@first", "--yes")
	r.has("secret", "secret@first")
	r.run("master-key", "rotate", "team", "default")
	r.run("volume", "flatten", "child")
	r.has("child", "child")
	r.run("backup", "restore", "secret@second", "--to", "again", "--replicas", "1")
	r.has("again", "secret@second")

	r.run("backup", "rm", "chain@a")
	r.run("volume", "demote", "chain", "--target", "nas")
	r.run("volume", "promote", "standby")
	r.has("standby", "chain")
	r.run("backup", "verify", "--targets", r.targets())
}

// TestWriteReleasedProtection makes the data that TestReleasedProtection opens.
func TestWriteReleasedProtection(t *testing.T) {
	archive := newArchive(t, protectionArchives)
	w := &volumesWriter{
		released: released{t: t, dir: t.TempDir(), program: e2e.ReleasedProgram(t, *writeReleased)},
		disks:    map[string][]byte{},
	}
	for _, dir := range []string{"expect", "store", "nas"} {
		w.ok(os.Mkdir(filepath.Join(w.dir, dir), 0o700))
	}
	w.start(3)
	w.run("target", "init", "nas", w.nas(), "--targets", w.targets())
	w.awaitTarget()
	w.writeEncrypted()
	w.writeBackups()
	w.writePolicy()
	w.writeChangedLog()
	w.writeCompressed()
	w.writeMapped()

	backups, hashes := map[string]string{}, map[string]string{}
	for _, b := range asked[openapi.BackupList](&w.released, "backup", "ls").Items {
		name := b.Volume + "@" + b.Snapshot
		backups[name] = content(w.disks[name])
	}
	w.run("volume", "rm", "gone", "--snapshots", "--yes")
	maps.DeleteFunc(w.disks, func(name string, _ []byte) bool { return strings.HasPrefix(name, "gone") })
	w.write("child", 200, syscall.SIGKILL)
	w.writeStaged()
	for name, disk := range w.disks {
		hashes[name] = content(disk)
	}
	for name, value := range map[string]any{"disks": hashes, "backups": backups, "settings": w.settings()} {
		text, err := json.Marshal(value)
		w.ok(err)
		e2e.WriteFile(t, filepath.Join(w.dir, "expect", name+".json"), string(text))
	}
	w.KillAll("d1", "d2", "d3")
	if stages, _ := filepath.Glob(w.dir + "/data/d?/store/copies/*/*/t/*"); len(stages) == 0 {
		t.Fatal("no stage is left: repeat this on a quieter machine")
	}
	w.ok(os.MkdirAll(filepath.Dir(archive), 0o755))
	w.pack(archive, "raw")
}

func (w *volumesWriter) clone(name, from string, flags ...string) {
	w.t.Helper()
	w.createSmall(name, append(flags, "--from", from)...)
	w.disks[name] = slices.Clone(w.disks[from])
	w.snapshot(name, "own", 64)
}

// writeEncrypted leaves a snapshot from before a rotation, a clone under another master key, a volume in a folder,
// and encrypted clones of a plain volume.
func (w *volumesWriter) writeEncrypted() {
	keys := filepath.Join(w.dir, "data", "master-keys")
	w.run("master-key", "create", "old", "--dir", keys)
	w.run("master-key", "create", "team", "--dir", keys)
	for name, store := range map[string]string{"secret": apicall.ClusterStore, "filed": w.folder()} {
		w.createSmall(name, "--size", fmt.Sprint(smallDisk), "--store", store, "--master-key", "old")
		w.disks[name] = make([]byte, smallDisk)
		w.snapshot(name, "first", 0)
	}
	w.run("master-key", "rotate", "old", "default")
	w.run("master-key", "destroy", "old", "--dir", keys, "--yes")
	w.snapshot("secret", "second", 100)
	w.run("backup", "create", "secret@second")
	w.clone("child", "secret@first", "--master-key", "team")

	w.create("template", apicall.ClusterStore)
	w.snapshot("template", "base", 0)
	w.clone("mixed", "template@base", "--encrypt")
	w.clone("flat", "template@base", "--encrypt")
	w.run("volume", "flatten", "flat")
}

// writeBackups leaves increments that need the pieces of a deleted backup, and a standby that is behind.
func (w *volumesWriter) writeBackups() {
	w.create("chain", apicall.ClusterStore)
	for i, name := range []string{"a", "b", "c"} {
		w.snapshot("chain", name, uint64(i)*80)
		w.run("backup", "create", "chain@"+name)
	}
	w.run("backup", "restore", "chain", "--to", "standby", "--standby", "--replicas", "1")
	w.disks["standby@c"] = w.disks["chain@c"]
	w.run("backup", "rm", "chain@b")
	w.write("chain", 300, syscall.SIGTERM)

	w.create("gone", apicall.ClusterStore)
	w.snapshot("gone", "last", 0)
	w.run("backup", "create", "gone@last")
}

// writePolicy leaves a volume with limits, a quota, and a policy that keeps its first backup at any date.
func (w *volumesWriter) writePolicy() {
	w.run("policy", "set", "nightly", "--every=1d", "--at=02:30", "--zone=Europe/Berlin", "--keep-last=50",
		"--keep-daily=7", "--backup=nas")
	w.create("tables", apicall.ClusterStore)
	w.write("tables", 0, syscall.SIGTERM)
	w.run("volume", "set", "tables", "--add-group=team", "--iops=5000")
	w.run("quota", "set", "--group=team", "--size=20MiB")
	w.run("volume", "set", "tables", "--together=db", "--policy=nightly")
	await.Until(w.t, "the policy has made a backup", func() bool {
		all := asked[openapi.BackupList](&w.released, "backup", "ls").Items
		i := slices.IndexFunc(all, func(b openapi.Backup) bool { return b.Volume == "tables" })
		if i >= 0 {
			w.disks["tables@"+all[i].Snapshot] = w.disks["tables"]
		}
		return i >= 0
	})
}

// writeChangedLog leaves etcd with schema 4, and a volume with a snapshot from before the change of its log, and with
// writes that only the new log has.
func (w *volumesWriter) writeChangedLog() {
	w.create("changed", apicall.ClusterStore)
	w.snapshot("changed", "before", 0)
	w.run("volume", "set", "changed", "--replicas=2", "--ack=2", "--capacity=65MiB")
	w.run("volume", "set", "changed", "--iops=4000", "--lock-limits")
	w.write("changed", 100, syscall.SIGKILL)
}

// writeCompressed leaves etcd with schema 5, compressed objects under a snapshot and a clone, and writes that only the
// log has.
func (w *volumesWriter) writeCompressed() {
	w.createSmall("packed", "--size", fmt.Sprint(smallDisk), "--store", apicall.ClusterStore, "--compress")
	w.disks["packed"] = make([]byte, smallDisk)
	w.snapshot("packed", "first", 0)
	w.write("packed", 100, syscall.SIGTERM)
	w.run("volume", "compact", "packed")
	if v := asked[openapi.Volume](&w.released, "volume", "show", "packed"); v.Report.Compression.SavedBytes == 0 {
		w.t.Fatalf("nothing is compressed: %+v", v.Report)
	}
	w.clone("packed-clone", "packed@first")
	w.write("packed", 200, syscall.SIGKILL)
}

// writeMapped leaves a volume that an NVMe host may use.
func (w *volumesWriter) writeMapped() {
	w.create("mapped", apicall.ClusterStore)
	w.write("mapped", 0, syscall.SIGTERM)
	w.run("volume", "map", "mapped", "h7", "--host-nqn", "nqn.2014-08.org.nvmexpress:uuid:"+uuid.NewString())
}

// writeStaged leaves segments that were stages, and writes that only a stage has. A gateway stages the large writes
// that follow a run of such writes.
func (w *volumesWriter) writeStaged() {
	const large = 256 << 10 / nbdload.Sector
	w.create("staged", apicall.ClusterStore)
	gateway, client := w.serve("staged")
	defer client.Close()
	for i := range uint64(110) {
		some := nbdload.Sectors{First: i / 20 * large, End: (i/20 + 1) * large}
		request := &nbdload.Request{Command: nbdload.Write, Sectors: some} // of zeroes, which keep the archive small
		if i%20 == 19 || i == 109 {
			request.ID = 3000
		}
		w.change(client, w.disks["staged"], request)
	}
	gateway.Send(w.t, syscall.SIGKILL)
	gateway.Exit(w.t)
}
