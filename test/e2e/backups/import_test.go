package backups

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/e2e"
)

// refuses checks that no gateway serves a volume, and returns what it says.
func refuses(m *e2e.Imports, name string) string {
	m.T.Helper()
	p := e2e.Start(m.T, nil, m.Args("serve "+name+" --socket "+filepath.Join(m.Dir, "sock"))...)
	await.Until(m.T, p.Stderr, func() bool {
		return strings.Contains(p.Stderr(), "error: ") || strings.Contains(p.Stdout(), "is ready")
	})
	if !strings.Contains(p.Stderr(), "error: ") || p.Exit(m.T) != e2e.ExitFailed || !strings.Contains(p.Stderr(), "unfinished import") {
		m.T.Fatalf("volume %s is served: %s%s", name, p.Stdout(), p.Stderr())
	}
	return p.Stderr()
}

// cutShort gives a command the first part of its input, and then a signal, or for 0 the input's end. It returns what the command has said.
func cutShort(m *e2e.Imports, line string, part []byte, how syscall.Signal) string {
	m.T.Helper()
	r, w, err := os.Pipe()
	if err != nil {
		m.T.Fatal(err)
	}
	defer w.Close()
	p := e2e.Start(m.T, r, m.Args(line)...)
	_ = r.Close()
	if _, err := w.Write(part); err != nil { // more than the command reads before it writes to the disk
		m.T.Fatalf("%v: %s", err, p.Stderr())
	}
	if how == 0 {
		_ = w.Close()
	} else {
		p.Send(m.T, how)
	}
	if status := p.Exit(m.T); status == e2e.ExitOK || status != e2e.ExitFailed && how != syscall.SIGKILL {
		m.T.Errorf("%s after %v: status %d: %s", line, how, status, p.Stderr())
	}
	return p.Stderr()
}

func awaitIdle(m *e2e.Imports, name string) {
	m.T.Helper()
	await.Until(m.T, func() string { return name + " is not idle" }, func() bool { return m.Volume(name).State == openapi.VolumeIdle })
}

// A disk with a part of an import is not served, however the import has ended, until that is repeated or rolled back.
func TestUnfinishedImport(t *testing.T) {
	m := e2e.NewImports(t, e2e.LongLease) // a killed command is found by the usual socket of its volume, so no other test may have these names
	m.Must("create v1 --size 8MiB")
	mon, tue := m.Day("v1", "mon", 1, 8<<20), m.Day("v1", "tue", 2, 8<<20)
	m.Run(m.Must("export v1@mon"), "create halved --from -", 0)
	increment := m.Must("export v1@tue --from mon")
	for _, how := range []syscall.Signal{0, syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGKILL} {
		said := cutShort(m, "import halved", increment[:6<<20], how)
		if how == syscall.SIGKILL {
			awaitIdle(m, "halved")
			said = string(m.Must("show halved"))
		}
		if said += refuses(m, "halved"); strings.Count(said, "`graven volume snapshot rollback halved@mon`") != 2 {
			t.Errorf("after %v: %s", how, said)
		}
	}
	elsewhere := m.ServeVolume(t, "halved", "--hostname", "elsewhere") // it waits until a client needs the volume
	if out, err := elsewhere.IO("read 0 4k"); err == nil || elsewhere.Process.Exit(t) != e2e.ExitFailed || strings.Count(elsewhere.Process.Stderr(), "rollback halved@mon") != 2 {
		t.Errorf("on another host: %s%s", out, elsewhere.Process.Stderr())
	}
	m.Must("release halved --hostname elsewhere")
	m.Run(nil, "snapshot create halved@half", 1, "unfinished import")
	m.Must("snapshot rollback halved@mon --yes")
	m.Has("halved", mon)
	cutShort(m, "import halved", increment[:6<<20], syscall.SIGKILL)
	m.Run(increment, "import halved", 0) // at once
	m.Has("halved", tue)

	cutShort(m, "import halved --yes", mon[:6<<20], syscall.SIGKILL)
	awaitIdle(m, "halved")
	hint := regexp.MustCompile("`graven volume (snapshot rollback .*?)`")
	m.Must(hint.FindStringSubmatch(refuses(m, "halved"))[1] + " --yes")
	m.Has("halved", tue)
	if n := m.Volume("halved").SnapshotCount; n != 2 {
		t.Errorf("%d snapshots are left, want mon and tue", n)
	}

	cutShort(m, "create unfilled --from -", mon[:6<<20], syscall.SIGHUP)
	m.Run(nil, "show unfilled", 1, "unfilled")
	cutShort(m, "create unfilled --from -", mon[:6<<20], syscall.SIGKILL)
	awaitIdle(m, "unfilled")
	refuses(m, "unfilled")
	cutShort(m, "create unfilled --from -", mon[:6<<20], syscall.SIGKILL)
	m.Run(mon, "create unfilled --from -", 0)
	m.Run(tue, "create unfilled --from -", 1, "choose another name")
	m.Has("unfilled", mon)
	cutShort(m, "create abandoned --from -", mon[:6<<20], syscall.SIGKILL)
	m.Must("rm abandoned --yes")
}

// An image that a guest writes to, and a damaged export, are refused before the volume is changed.
func TestImportChecksSourceFirst(t *testing.T) {
	m := e2e.NewImports(t, e2e.LongLease)
	m.Must("create v1 --size 1MiB")
	before := m.Day("v1", "a", 1, 1<<20)
	for _, format := range []string{"qcow2", "raw"} {
		image := filepath.Join(m.Dir, format)
		e2e.Output(t, "qemu-img", "create", "-f", format, image, "1M")
		r, w := io.Pipe()
		guest := e2e.StartProgram(t, r, "qemu-io", "-f", format, image)
		await.Until(t, guest.Stderr, func() bool { return strings.Contains(guest.Stdout(), "qemu-io>") })
		m.Run(nil, "import v1 --yes "+image, 1, "is in use")
		_ = w.Close()
		guest.Exit(t)
	}
	export := m.Must("export v1@a")
	m.Must("snapshot rm v1@a")
	m.Run(nil, "import v1 --yes "+m.File("cut", export[:len(export)/2]), 1, "damaged at byte")
	m.Has("v1", before)
}

// An image for which the store has no room is refused: a file before anything is written, and a pipe before the store is full.
func TestImageMustFit(t *testing.T) {
	m := e2e.NewImports(t, e2e.LongLease)
	folder := disk.Ext4(t, 100<<20)
	data := bytes.Repeat(e2e.RandomBytes(1, 1<<20), 100)
	raw, qcow2 := m.File("raw", data), filepath.Join(m.Dir, "qcow2")
	e2e.Output(t, "qemu-img", "convert", "-O", "qcow2", raw, qcow2)
	m.Must("create v1 --size 4KiB --store " + folder)
	before := m.Day("v1", "a", 1, 4096)
	for _, from := range []string{raw, qcow2, "-"} {
		m.Run(data, "create v2 --store "+folder+" --from "+from, 1, "does not fit")
		m.Run(data, "import v1 --yes "+from, 1, "does not fit")
	}
	m.Has("v1", before)
	m.Must("rm v1 --yes --snapshots")

	// Zeroes take no room, and neither do the data that are replaced.
	clear(data[40<<20:])
	m.Must("create v2 --store " + folder + " --from " + m.File("raw", data))
	data[0]++
	m.Run(nil, "import v2 --yes "+m.File("raw", data), 0, "little room for both")
	m.Has("v2", data)
}

// On the daemons' disks, an image has to fit on two.
func TestImageMustFitOnDisks(t *testing.T) {
	e2e.Long(t)
	s := e2e.NewSite(t, e2e.LongLease, 0)
	for id, size := range map[string]string{"d1": "64MiB", "d2": "1GiB"} {
		a, err := s.AddAgent(id, 128<<20, true, "--store-dir", filepath.Join(s.Dir(), id, "store"), "--store-size", size, "--store-listen", "127.0.0.1:0")
		s.OK(err)
		s.OK(a.Start())
	}
	s.Until("the disks are known", func() bool {
		all := s.Show().Daemons()
		return len(all) == 2 && all[0].Store != nil && all[1].Store != nil
	})
	m := &e2e.Imports{Dev: &e2e.Dev{T: t, API: s.API}, T: t, Dir: t.TempDir()}
	m.Run(nil, "create v1 --store cluster:// --from "+m.File("raw", bytes.Repeat([]byte{1}, 70<<20)), 1, "does not fit", "was not created")
	m.Must("create v1 --store cluster:// --from " + m.File("raw", bytes.Repeat([]byte{1}, 1<<20)))
}
