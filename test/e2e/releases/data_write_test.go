package releases

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/test/nbdload"
)

// writeReleased is for a new release. Never replace the data of an earlier one.
var writeReleased = flag.String("write-released", "", "let TestWriteReleased and TestWriteReleasedVolumes write the data of the release with this `VERSION` to testdata/released")

// releaseWriter uses a cluster of a released program and notes what it has stored.
type releaseWriter struct {
	released
	logs map[string]*releasedLog
}

// releasedLog is what was sent to a log.
type releasedLog struct {
	capacity, tail uint64
	records        []string // as compareRecords expects them
}

// TestWriteReleased makes the data that TestReleasedData opens, crash included.
func TestWriteReleased(t *testing.T) {
	archive := newArchive(t, "testdata/released")
	w := &releaseWriter{
		released: released{t: t, dir: t.TempDir(), program: e2e.ReleasedProgram(t, *writeReleased)}, logs: map[string]*releasedLog{},
	}
	for _, dir := range []string{"expect", "files", "store"} {
		w.ok(os.Mkdir(filepath.Join(w.dir, dir), 0o700))
	}
	w.Dev = e2e.StartDevOf(t, w.program, filepath.Join(w.dir, "data"), "--daemons", "5", "--ttl", "3s", "--pool-size", "512MiB")
	w.writeLogs()
	w.writeControl()
	w.writeVolumes()
	w.writeHistory()
	w.writeLarge()
	w.writeFiles()
	w.writeWithout4()
	w.crash()
	for name, l := range w.logs {
		w.expect(name, []byte(strings.Join(append(l.records, ""), "\n")))
	}
	w.pack(archive, "raw")
}

// newArchive returns the path in a folder for the data that -write-released asks for.
func newArchive(t *testing.T, dir string) string {
	t.Helper()
	if *writeReleased == "" {
		t.Skip("it adds the data of a release: see testdata/released/README.md")
	}
	archive := repository(t, filepath.Join("test/e2e/releases", dir, *writeReleased+".tar.gz"))
	if _, err := os.Stat(archive); !errors.Is(err, fs.ErrNotExist) {
		t.Fatalf("%s is there, and later releases must open it: %v", archive, err)
	}
	return archive
}

// pack writes the archive. holes says how tar finds them: raw reads all bytes, and seek asks the file system.
func (r *released) pack(archive, holes string) {
	r.t.Helper()
	out, err := exec.Command("tar", "-C", r.dir, "--sparse", "--hole-detection="+holes, "--owner=0", "--group=0", "--sort=name", "--exclude=./data/logs/*",
		"-I", "gzip -9n", "-cf", archive, ".").CombinedOutput()
	if err != nil {
		r.t.Fatalf("tar: %v\n%s", err, out)
	}
}

func (w *releaseWriter) expect(name string, content []byte) {
	w.t.Helper()
	w.ok(os.WriteFile(filepath.Join(w.dir, "expect", name), content, 0o600))
}

// can says whether the released program has a command.
func (w *releaseWriter) can(command ...string) bool {
	out, err := exec.Command(w.program, append(command, "--help")...).Output()
	return err == nil && strings.Contains(string(out), "graven "+strings.Join(command, " ")+" ")
}

// create creates a log on some of the daemons.
func (w *releaseWriter) create(name string, mib uint64, exclude string, flags ...string) {
	w.t.Helper()
	w.run(append([]string{"log", "create", name, "--capacity", fmt.Sprint(mib, "MiB"), "--exclude", exclude}, flags...)...)
	w.logs[name] = &releasedLog{capacity: mib << 20}
}

// recordSizes are those at which records begin to need more space, and some large ones. Read-only.
var recordSizes = []int{1, 63, 64, 65, 4095, 4096, 4097, 30_000, 200_000}

// append appends some records of each size.
func (w *releaseWriter) append(name string, some int, flags ...string) {
	w.t.Helper()
	for _, size := range recordSizes {
		w.appendBlocks(name, size, some, flags...)
	}
}

// appendBlocks appends records of one size, as many as the log has room for.
func (w *releaseWriter) appendBlocks(name string, size, some int, flags ...string) {
	w.t.Helper()
	l := w.logs[name]
	data := l.payloads(name, size, some)
	p := e2e.StartProgram(w.t, bytes.NewReader(data), w.program,
		append([]string{"log", "append", name, "-", "--block", fmt.Sprint(size), "-o", "json", "--api", w.API}, flags...)...)
	p.Exit(w.t)
	s := e2e.SummaryOf(w.t, p)
	l.add(data[:s.Bytes], size, true)
	if l.tail != s.CommitLSN || s.Records == 0 {
		w.t.Fatalf("log %s ends at LSN %d, want %d: %s", name, s.CommitLSN, l.tail, p.Stderr())
	}
}

// payloads returns the content of some records, which compresses well.
func (l *releasedLog) payloads(name string, size, some int) []byte {
	text := fmt.Appendf(nil, "%s behind %d\n", name, l.tail)
	return bytes.Repeat(text, size*some/len(text)+1)[:size*some]
}

// add notes records that were sent.
func (l *releasedLog) add(data []byte, size int, acknowledged bool) {
	for payload := range slices.Chunk(data, size) {
		if !acknowledged {
			l.records = append(l.records, "- "+content(payload))
			continue
		}
		n := format.RecordSize(len(payload))
		lsn := l.tail + format.PadBefore(l.tail, n, l.capacity)
		l.records = append(l.records, fmt.Sprint(lsn, " ", content(payload)))
		l.tail = lsn + n
	}
}

func (w *releaseWriter) writeLogs() {
	w.t.Helper()
	w.create("empty", 1, "d5")
	w.create("half", 4, "d5")
	w.append("half", 2)
	w.create("full", 1, "d4,d5", "--ack", "3")
	w.appendBlocks("full", 4096, 300)
	w.create("wrapped", 1, "d1,d5")
	w.append("wrapped", 6, "--trim")
	w.create("epochs", 1, "d5", "--failure-domain", "zone")
	for i := range 40 { // more than a replica has seals
		w.appendBlocks("epochs", recordSizes[i%7], 1)
	}
	w.create("behind", 4, "d1,d5")
	w.append("behind", 1)
	w.create("moved", 1, "d4,d5")
	w.append("moved", 1)
	w.run("log", "replace", "moved", "--from", "d1", "--to", "d4")
	w.create("torn", 16, "d4,d5")
	w.create("deleted", 1, "d1,d5")
	w.append("deleted", 1)
	if w.can("log", "trim") {
		w.create("trimmed", 1, "d5", "--replicas", "4", "--ack", "3")
		w.append("trimmed", 1)
		l := w.logs["trimmed"]
		l.records = l.records[5:]
		lsn, _, _ := strings.Cut(l.records[0], " ")
		w.run("log", "trim", "trimmed", "--to", lsn)
		w.create("emptied", 1, "d1,d5")
		w.append("emptied", 1)
		w.run("log", "trim", "emptied", "--all")
		w.logs["emptied"].records = nil
	}
}

// writeControl changes what only etcd holds, and gives up d5 as lost.
func (w *releaseWriter) writeControl() {
	w.t.Helper()
	w.run("key", "rotate")
	w.run("operator", "limits", "--grace", "7m", "--max-down", "40")
	w.Kill("d5")
	w.AwaitState("d5", openapi.DaemonDown)
	w.run("daemon", "rm", "d5", "--lost")
}

// writeVolumes leaves a volume that is all in its store, one with newer writes in its log, and one that was never served.
func (w *releaseWriter) writeVolumes() {
	w.t.Helper()
	if !w.can("volume") {
		return
	}
	for _, name := range []string{"clean", "disk", "unused"} {
		disk := w.createVolume(name, filepath.Join(w.dir, "store"))
		if name != "unused" {
			w.writeDisk(name, disk, syscall.SIGTERM)
		}
		if name == "disk" {
			w.writeDisk(name, disk, syscall.SIGKILL)
		}
		w.expectDisk(name, disk)
	}
}

func (w *releaseWriter) createVolume(name, store string) *nbdload.Model {
	w.t.Helper()
	w.run("volume", "create", name, "--size", fmt.Sprint(releasedBytes), "--capacity", "64MiB", "--store", store, "--exclude", "d4")
	return nbdload.NewModel(releasedBytes / nbdload.Sector)
}

// expectDisk notes what a volume or a snapshot has.
func (w *releaseWriter) expectDisk(name string, disk *nbdload.Model) {
	w.t.Helper()
	w.expect(name+".disk", fmt.Appendf(nil, "%x\n", sha256.Sum256(nbdload.AppendContent(nil, disk.Wrote, 0))))
}

// writeHistory leaves a volume on the daemons' disks with snapshots, of which one is deleted and has a clone.
func (w *releaseWriter) writeHistory() {
	w.t.Helper()
	if !w.can("store", "format") {
		return
	}
	disk := w.createVolume("history", apicall.ClusterStore)
	for _, day := range []string{"monday", "tuesday", "wednesday"} {
		w.writeDisk("history", disk, syscall.SIGTERM)
		w.run("volume", "snapshot", "create", "history@"+day)
		if day == "tuesday" {
			w.run("volume", "create", "twin", "--from", "history@"+day, "--capacity", "64MiB", "--exclude", "d4")
			w.run("volume", "snapshot", "rm", "history@"+day)
			w.expectDisk("twin", disk)
		} else {
			w.expectDisk("history@"+day, disk)
		}
	}
	w.writeDisk("history", disk, syscall.SIGKILL)
	w.expectDisk("history", disk)
}

// writeLarge leaves a volume that is large enough for short checkpoints, with one of them.
func (w *releaseWriter) writeLarge() {
	w.t.Helper()
	if !w.can("csi") { // which came with the same release
		return
	}
	w.run("volume", "create", "large", "--size", "2TiB", "--capacity", "64MiB", "--store", filepath.Join(w.dir, "store"), "--exclude", "d4")
	disk := nbdload.NewModel(releasedBytes / nbdload.Sector)
	w.writeDisk("large", disk, syscall.SIGTERM)
	w.run("volume", "snapshot", "create", "large@monday") // which makes a checkpoint
	w.expectDisk("large", disk)
}

// writeDisk writes to a volume, and ends its gateway.
func (w *releaseWriter) writeDisk(name string, disk *nbdload.Model, end syscall.Signal) {
	w.t.Helper()
	gateway, client := w.gateway(name)
	defer client.Close()
	first := uint64(disk.Requests()) * 100
	for _, r := range []*nbdload.Request{
		disk.Request(nbdload.Write, nbdload.Sectors{First: first, End: first + 600}), disk.Request(nbdload.Trim, nbdload.Sectors{First: first + 101, End: first + 200}),
		disk.Request(nbdload.Write, nbdload.Sectors{First: first + 151, End: first + 153}), disk.Request(nbdload.Zeroes, nbdload.Sectors{First: first + 301, End: first + 401}),
		disk.Request(nbdload.Write, nbdload.Sectors{First: uint64(len(disk.Wrote)) - 1, End: uint64(len(disk.Wrote))}),
	} {
		w.ok(disk.Do(client, r))
	}
	gateway.Send(w.t, end)
	gateway.Exit(w.t)
}

// writeFiles writes files that users keep.
func (w *releaseWriter) writeFiles() {
	w.t.Helper()
	in := func(name string) string { return filepath.Join(w.dir, "files", name) }
	w.run("ca", "init", "--dir", in("ca"), "--validity", "876000h")
	w.run("token", "new", "viewer", "--role", "viewer", "--file", in("tokens"))
	w.run("token", "new", "client", "--role", "client", "--group", "team", "--file", in("tokens"))
	e2e.WriteFile(w.t, in("agent.yaml"), "id: d7\npool-size: 64MiB\nlabel: [zone=z7, rack=r1]\nmedia: file\nttl: 3s\n")
}

// writeWithout4 kills d4 and goes on without it. It then notes what the control plane has.
func (w *releaseWriter) writeWithout4() {
	w.t.Helper()
	w.Kill("d4")
	w.append("behind", 1)
	w.append("half", 1)
	w.run("log", "rm", "deleted") // d4 still has its replica
	delete(w.logs, "deleted")
	w.AwaitState("d4", openapi.DaemonDown)
	w.AwaitLog("behind", openapi.LogDegraded)
	w.expect("logs.json", []byte(w.run("log", "ls", "-o", "json")))
	volumes := `{"items":[]}`
	if w.can("volume") {
		volumes = w.run("volume", "ls", "-o", "json")
	}
	w.expect("volumes.json", []byte(volumes))
	var journal openapi.JournalList
	w.ok(json.Unmarshal([]byte(w.run("events", "ls", "-o", "json")), &journal))
	kinds := map[openapi.JournalKind]int{}
	for _, e := range journal.Items {
		kinds[e.Kind]++
	}
	b, err := json.Marshal(kinds)
	w.ok(err)
	w.expect("events.json", b)
}

// crash kills a writer at work, and then everything else.
func (w *releaseWriter) crash() {
	w.t.Helper()
	const size = 4096
	l := w.logs["torn"]
	data := l.payloads("torn", size, 3500)
	p := e2e.StartProgram(w.t, bytes.NewReader(data), w.program, "log", "append", "torn", "-", "--depth", "8", "--progress", "json", "--api", w.API)
	await.Until(w.t, func() string { return "no progress: " + p.Stderr() }, func() bool { return e2e.Committed(w.t, p).Records > 0 })
	p.Send(w.t, syscall.SIGKILL)
	if status := p.Exit(w.t); status >= 0 {
		w.t.Fatalf("the writer was done before it was killed: %s", p.Stderr())
	}
	w.KillAll("d1", "d2", "d3")
	acked := e2e.Committed(w.t, p).Bytes
	l.add(data[:acked], size, true)
	l.add(data[acked:], size, false)
}
