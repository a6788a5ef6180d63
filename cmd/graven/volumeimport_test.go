package main

import (
	"bytes"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/internal/test/await"
	"github.com/gravenio/graven/internal/test/disk"
	"github.com/gravenio/graven/openapi"
)

// imports is a cluster, and a folder for images and exports.
type imports struct {
	*cluster
	t   *testing.T
	dir string
}

func newImports(t *testing.T) *imports {
	t.Helper()
	skipShort(t)
	return &imports{volumeCluster(t), t, t.TempDir()}
}

func (m *imports) file(name string, data []byte) string {
	m.t.Helper()
	writeFile(m.t, filepath.Join(m.dir, name), string(data))
	return filepath.Join(m.dir, name)
}

// args returns the arguments for a line of `graven volume`.
func (m *imports) args(line string) []string {
	if strings.HasPrefix(line, "create ") {
		line += " --capacity 64MiB --replicas 1"
	}
	return append([]string{"volume", "--api", m.api}, strings.Fields(line)...)
}

// run runs a command with a pipe as its input. It must end with a status and say some things. It returns the output, and the messages.
func (m *imports) run(in []byte, line string, status int, says ...string) ([]byte, string) {
	m.t.Helper()
	out, said, got := graven(m.t, bytes.NewReader(in), m.args(line)...)
	if got != status {
		m.t.Errorf("%s: status %d, want %d: %s", line, got, status, said)
	}
	for _, text := range says {
		if !strings.Contains(said, text) {
			m.t.Errorf("%s: says %q, want %q", line, said, text)
		}
	}
	return []byte(out), said
}

func (m *imports) must(line string) []byte {
	m.t.Helper()
	return []byte(must(m.t, m.args(line)...))
}

// day gives a volume new data, which it returns, and takes a snapshot.
func (m *imports) day(name, snapshot string, seed uint64, size int) []byte {
	m.t.Helper()
	data := randomBytes(seed, size)
	m.must("import " + name + " --yes " + m.file("day", data))
	m.must("snapshot create " + name + "@" + snapshot)
	return data
}

// has checks that a volume is served, and with which data.
func (m *imports) has(name string, want []byte) {
	m.t.Helper()
	s, got := m.serveVolume(m.t, name), filepath.Join(m.dir, "got")
	if out, err := exec.Command("qemu-img", "convert", "-f", "raw", "-O", "raw", s.uri, got).CombinedOutput(); err != nil {
		m.t.Fatalf("%v: %s", err, out)
	}
	s.stop()
	if data, err := os.ReadFile(got); err != nil || !bytes.Equal(data, want) {
		m.t.Errorf("volume %s has other data: %d bytes, want %d; %v", name, len(data), len(want), err)
	}
}

// refuses checks that no gateway serves a volume, and returns what it says.
func (m *imports) refuses(program, name string) string {
	m.t.Helper()
	p := startProgram(m.t, nil, program, m.args("serve "+name+" --socket "+filepath.Join(m.dir, "sock"))...)
	await.Until(m.t, p.stderr, func() bool {
		return strings.Contains(p.stderr(), "error: ") || strings.Contains(p.stdout(), "is ready")
	})
	if !strings.Contains(p.stderr(), "error: ") || p.exit(m.t) != exitFailed || !strings.Contains(p.stderr(), "unfinished import") {
		m.t.Fatalf("volume %s is served: %s%s", name, p.stdout(), p.stderr())
	}
	return p.stderr()
}

// cut gives a command the first part of its input, and then a signal, or for 0 the input's end. It returns what the command has said.
func (m *imports) cut(line string, part []byte, how syscall.Signal) string {
	m.t.Helper()
	r, w, err := os.Pipe()
	if err != nil {
		m.t.Fatal(err)
	}
	defer w.Close()
	p := start(m.t, r, m.args(line)...)
	_ = r.Close()
	if _, err := w.Write(part); err != nil { // more than the command reads before it writes to the disk
		m.t.Fatalf("%v: %s", err, p.stderr())
	}
	if how == 0 {
		_ = w.Close()
	} else {
		p.signal(m.t, how)
	}
	if status := p.exit(m.t); status == exitOK || status != exitFailed && how != syscall.SIGKILL {
		m.t.Errorf("%s after %v: status %d: %s", line, how, status, p.stderr())
	}
	return p.stderr()
}

func (m *imports) awaitIdle(name string) {
	m.t.Helper()
	await.Until(m.t, func() string { return name + " is not idle" }, func() bool { return m.volume(name).State == openapi.VolumeIdle })
}

// A disk with a part of an import is not served, however the import has ended, until that is repeated or rolled back.
func TestUnfinishedImport(t *testing.T) {
	m := newImports(t) // a killed command is found by the usual socket of its volume, so no other test may have these names
	m.must("create v1 --size 8MiB")
	mon, tue := m.day("v1", "mon", 1, 8<<20), m.day("v1", "tue", 2, 8<<20)
	m.run(m.must("export v1@mon"), "create halved --from -", 0)
	increment := m.must("export v1@tue --from mon")
	for _, how := range []syscall.Signal{0, syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGKILL} {
		said := m.cut("import halved", increment[:6<<20], how)
		if how == syscall.SIGKILL {
			m.awaitIdle("halved")
			said = string(m.must("show halved"))
		}
		if said += m.refuses("graven", "halved"); strings.Count(said, "`graven volume snapshot rollback halved@mon`") != 2 {
			t.Errorf("after %v: %s", how, said)
		}
	}
	elsewhere := m.serveVolume(t, "halved", "--hostname", "elsewhere") // it waits until a client needs the volume
	if out, err := elsewhere.io("read 0 4k"); err == nil || elsewhere.gateway.exit(t) != exitFailed || strings.Count(elsewhere.gateway.stderr(), "rollback halved@mon") != 2 {
		t.Errorf("on another host: %s%s", out, elsewhere.gateway.stderr())
	}
	m.must("release halved --hostname elsewhere")
	m.run(nil, "snapshot create halved@half", 1, "unfinished import")
	m.must("snapshot rollback halved@mon --yes")
	m.has("halved", mon)
	m.cut("import halved", increment[:6<<20], syscall.SIGKILL)
	m.run(increment, "import halved", 0) // at once
	m.has("halved", tue)

	m.cut("import halved --yes", mon[:6<<20], syscall.SIGKILL)
	m.awaitIdle("halved")
	m.must(regexp.MustCompile("`graven volume (snapshot rollback .*?)`").FindStringSubmatch(m.refuses("graven", "halved"))[1] + " --yes")
	m.has("halved", tue)
	if n := m.volume("halved").SnapshotCount; n != 2 {
		t.Errorf("%d snapshots are left, want mon and tue", n)
	}

	m.cut("create unfilled --from -", mon[:6<<20], syscall.SIGHUP)
	m.run(nil, "show unfilled", 1, "unfilled")
	m.cut("create unfilled --from -", mon[:6<<20], syscall.SIGKILL)
	m.awaitIdle("unfilled")
	m.refuses("graven", "unfilled")
	m.cut("create unfilled --from -", mon[:6<<20], syscall.SIGKILL)
	m.run(mon, "create unfilled --from -", 0)
	m.run(tue, "create unfilled --from -", 1, "choose another name")
	m.has("unfilled", mon)
	m.cut("create abandoned --from -", mon[:6<<20], syscall.SIGKILL)
	m.must("rm abandoned --yes")
}

// The last release reads exports without --checked, and this one reads its exports. Its gateways don't get a disk with a part of an import.
func TestImportBesideReleased(t *testing.T) {
	m := newImports(t)
	old := releasedProgram(t, beforeGuard)
	m.must("create v1 --size 8MiB")
	m.day("v1", "mon", 1, 8<<20)
	tue := m.day("v1", "tue", 2, 8<<20)
	runOf(t, old, m.args("create copy --from "+m.file("mon", m.must("export v1@mon")))...)
	increment := []byte(runOf(t, old, m.args("export v1@tue --from mon")...))
	if !bytes.Equal(increment, m.must("export v1@tue --from mon")) {
		t.Error("the releases write different exports")
	}
	m.cut("import copy", increment[:6<<20], 0)
	m.refuses(old, "copy")
	m.run(increment, "import copy", 0, "warning")
	m.must("snapshot rm copy@tue")
	m.cut("import copy --rollback", increment[:6<<20], 0)
	runOf(t, old, m.args("import copy --rollback "+m.file("tue", increment))...)
	m.has("copy", tue)
}

// An image that a guest writes to, and a damaged export, are refused before the volume is changed.
func TestImportChecksSourceFirst(t *testing.T) {
	m := newImports(t)
	m.must("create v1 --size 1MiB")
	before := m.day("v1", "a", 1, 1<<20)
	for _, format := range []string{"qcow2", "raw"} {
		image := filepath.Join(m.dir, format)
		runOf(t, "qemu-img", "create", "-f", format, image, "1M")
		r, w := io.Pipe()
		guest := startProgram(t, r, "qemu-io", "-f", format, image)
		await.Until(t, guest.stderr, func() bool { return strings.Contains(guest.stdout(), "qemu-io>") })
		m.run(nil, "import v1 --yes "+image, 1, "is in use")
		_ = w.Close()
		guest.exit(t)
	}
	export := m.must("export v1@a")
	m.must("snapshot rm v1@a")
	m.run(nil, "import v1 --yes "+m.file("cut", export[:len(export)/2]), 1, "damaged at byte")
	m.has("v1", before)
}

// An image for which the store has no room is refused: a file before anything is written, and a pipe before the store is full.
func TestImageMustFit(t *testing.T) {
	m := newImports(t)
	folder := disk.Ext4(t, 100<<20)
	data := bytes.Repeat(randomBytes(1, 1<<20), 100)
	raw, qcow2 := m.file("raw", data), filepath.Join(m.dir, "qcow2")
	runOf(t, "qemu-img", "convert", "-O", "qcow2", raw, qcow2)
	m.must("create v1 --size 4KiB --store " + folder)
	before := m.day("v1", "a", 1, 4096)
	for _, from := range []string{raw, qcow2, "-"} {
		m.run(data, "create v2 --store "+folder+" --from "+from, 1, "does not fit")
		m.run(data, "import v1 --yes "+from, 1, "does not fit")
	}
	m.has("v1", before)
	m.must("rm v1 --yes --snapshots")

	// Zeroes take no room, and neither do the data that are replaced.
	clear(data[40<<20:])
	m.must("create v2 --store " + folder + " --from " + m.file("raw", data))
	data[0]++
	m.run(nil, "import v2 --yes "+m.file("raw", data), 0, "little room for both")
	m.has("v2", data)
}

// On the daemons' disks, an image has to fit on two.
func TestImageMustFitOnDisks(t *testing.T) {
	skipShort(t)
	s := newSite(t, 0)
	for id, size := range map[string]string{"d1": "64MiB", "d2": "1GiB"} {
		a, err := s.AddAgent(id, 128<<20, true, "--store-dir", filepath.Join(s.Dir(), id, "store"), "--store-size", size, "--store-listen", "127.0.0.1:0")
		s.ok(err)
		s.ok(a.Start())
	}
	s.until("the disks are known", func() bool {
		all := s.show().daemons()
		return len(all) == 2 && all[0].Store != nil && all[1].Store != nil
	})
	m := &imports{&cluster{t: t, api: s.api}, t, t.TempDir()}
	m.run(nil, "create v1 --store cluster:// --from "+m.file("raw", bytes.Repeat([]byte{1}, 70<<20)), 1, "does not fit", "was not created")
	m.must("create v1 --store cluster:// --from " + m.file("raw", bytes.Repeat([]byte{1}, 1<<20)))
}
