package main

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/disk"
)

// memoryDisk is a disk in memory, which counts what is written.
type memoryDisk struct {
	mu      sync.Mutex
	b       []byte // its beginning, where it may be written
	size    uint64
	written int
}

func (d *memoryDisk) Size() uint64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.size
}

func (d *memoryDisk) Write(_ context.Context, p []byte, off uint64) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if off+uint64(len(p)) > d.size {
		return errors.New("beyond the end of the disk")
	}
	d.written += copy(d.b[off:off+uint64(len(p))], p)
	return nil
}

func (d *memoryDisk) Resize(_ context.Context, size uint64) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.size = size
	return nil
}

// A raw image is copied whole, from a file or a pipe, and its zeroes are not written.
func TestCopyRaw(t *testing.T) {
	t.Parallel()
	want := make([]byte, 5<<20+1234)
	rng, data := rand.NewChaCha8([32]byte{1}), 0
	for _, part := range [][2]int{{0, 4096}, {3 * 4096, 5 * 4096}, {2<<20 - 4096, 2<<20 + 4096}, {len(want) - 1234, len(want)}} {
		_, _ = rng.Read(want[part[0]:part[1]])
		data += int(roundUp(uint64(part[1] - part[0])))
	}
	path := filepath.Join(t.TempDir(), "image")
	sparse, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer sparse.Close()
	for at := 0; at < len(want); at += 4096 {
		if p := want[at:min(at+4096, len(want))]; !isZero(p) {
			if _, err := sparse.WriteAt(p, int64(at)); err != nil {
				t.Fatal(err)
			}
		}
	}
	for name, from := range map[string]io.Reader{"a sparse file": sparse, "a pipe": struct{ io.Reader }{bytes.NewReader(want)}} {
		disk, copied := &memoryDisk{b: make([]byte, 6<<20), size: 4096}, atomic.Uint64{}
		n, err := copyRaw(context.Background(), disk, from, &copied)
		if err != nil || n != uint64(len(want)) || copied.Load() != n || !bytes.Equal(disk.b[:n], want) || !isZero(disk.b[n:]) {
			t.Errorf("%s: %d bytes, %v", name, n, err)
		}
		if disk.written != data {
			t.Errorf("%s: %d bytes are written, want %d", name, disk.written, data)
		}
	}
}

// A device has no holes that can be skipped.
func TestCopyDevice(t *testing.T) {
	path := filepath.Join(t.TempDir(), "image")
	device := disk.Loop(t, path, 4<<20)
	want := append(make([]byte, 2<<20), randomBytes(1, 2<<20)...)
	if err := os.WriteFile(device, want, 0); err != nil {
		t.Fatal(err)
	}
	im, err := bridge(&ui.App{Streams: ui.Streams{Err: io.Discard}}).openImage(t.Context(), device, "", "")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = im.close() }()
	to, copied := &memoryDisk{b: make([]byte, 4<<20), size: 4 << 20}, atomic.Uint64{}
	if n, err := copyRaw(t.Context(), to, im.in, &copied); err != nil || n != 4<<20 || im.size != 4<<20 || !bytes.Equal(to.b, want) {
		t.Errorf("%d bytes of %+v, %v", n, im, err)
	}
}

// Files are recognized, and the error for one that can't be read says what to do.
func TestOpenImage(t *testing.T) {
	qemuImg, dir := disk.Tool(t, "qemu-img"), t.TempDir()
	create := func(name string, args ...string) string {
		t.Helper()
		path := filepath.Join(dir, name)
		if out, err := exec.Command(qemuImg, append(append([]string{"create", "-q"}, args...), path, "5M")...).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		return path
	}
	file := func(name, text string) string {
		t.Helper()
		path := filepath.Join(dir, name)
		writeFile(t, path, text)
		return path
	}
	open := func(path, stdin string, raw bool) (*image, error) {
		a := bridge(&ui.App{Streams: ui.Streams{In: strings.NewReader(stdin), Err: io.Discard}})
		im, err := a.openImage(t.Context(), path, map[bool]string{true: formatRaw}[raw], "graven volume import v1")
		if err == nil {
			err = im.close()
		}
		return im, err
	}
	whole, flat := create("whole", "-f", "qcow2"), create("flat", "-f", "vmdk", "-o", "subformat=monolithicFlat")
	overlay := create("overlay", "-f", "qcow2", "-b", whole, "-F", "qcow2")
	half := create("half", "-f", "qcow2", "-o", "preallocation=full")
	if err := os.Truncate(half, 3<<20); err != nil {
		t.Fatal(err)
	}
	diff := "rbd diff v1\ns\x00\x10\x00\x00\x00\x00\x00\x00e"
	for _, c := range []struct {
		path, stdin string
		raw         bool
		format      string
		size        size
		disk        uint64
	}{
		{whole, "", false, "qcow2", 5 << 20, 5 << 20},
		{whole, "", true, "raw", 196768, 200704},
		{create("vmdk", "-f", "vmdk"), "", false, "vmdk", 5 << 20, 5 << 20},
		{file("raw", strings.Repeat("x", 5000)), "", false, "raw", 5000, 8192},
		{file("encrypted", "LUKS\xba\xbe\x00\x01"+strings.Repeat("x", 5000)), "", false, "raw", 5008, 8192},
		{file("diff", diff), "", false, "diff", 4096, 4096},
		{"-", diff, false, "diff", 4096, 4096},
		{"-", strings.Repeat("anything", 64), false, "raw", 0, 0},
		{"-", "QFI\xfb", true, "raw", 0, 0},
	} {
		if im, err := open(c.path, c.stdin, c.raw); err != nil || im.format != c.format || im.size != c.size && c.path != whole || im.diskSize() != c.disk && c.path != whole {
			t.Errorf("%s, %q: %+v, %v", c.path, c.stdin, im, err)
		}
	}
	for _, c := range []struct{ path, stdin, want, hint string }{
		{overlay, "", "needs another file, " + whole, "qemu-img convert -O qcow2"},
		{create("orphan", "-f", "qcow2", "-u", "-b", "gone", "-F", "qcow2"), "", "needs another file, gone, which does not exist", "put that file there first"},
		{half, "", "is damaged, or was cut off", "qemu-img check"},
		{flat, "", "needs another file, " + dir, "qemu-img convert"},
		{file("xz", "\xfd7zXZ\x00..."), "", "is compressed by xz", "xz -dc FILE | graven volume import v1"},
		{"-", "\x1f\x8b\x08", "the standard input is compressed by gzip", "gzip -dc"},
		{"-", "QFI\xfb", "the standard input is a qcow2 image", "name the file itself"},
		{"-", "rbd diff v2\n", "format 2 of rbd", "rbd export-diff"},
		{"-", "rbd diff v1\n", "byte 12", ""},
		{"-", "", "read the standard input: it is empty", ""},
		{file("empty", ""), "", "it is empty", ""},
		{dir, "", "is a folder", ""},
		{filepath.Join(dir, "missing"), "", "no such file", ""},
	} {
		if _, err := open(c.path, c.stdin, false); err == nil || !strings.Contains(err.Error(), c.want) || !strings.Contains(hintFor("", err), c.hint) {
			t.Errorf("%s, %q: %v, hint %q, want %s, %s", c.path, c.stdin, err, hintFor("", err), c.want, c.hint)
		}
	}
	t.Setenv("PATH", "")
	if _, err := open(whole, "", false); err == nil || !strings.Contains(err.Error(), "qcow2 image, which needs qemu-img") {
		t.Errorf("without qemu-img: %v", err)
	}
	if im, err := open(filepath.Join(dir, "raw"), "", false); err != nil || im.size != 5000 {
		t.Errorf("%+v, %v", im, err)
	}
}
