package image

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/volume/internal/feedback"
)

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
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	open := func(path, stdin string, raw bool) (*Image, error) {
		im, err := Open(t.Context(), Source{
			Path: strings.TrimPrefix(path, "-"), Reader: strings.NewReader(stdin), Name: "the standard input",
			Format: map[bool]string{true: FormatRaw}[raw], Pipe: "graven volume import v1",
		}, &feedback.Sink{})
		if err == nil {
			err = im.Close()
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
		size        uint64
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
		if im, err := open(c.path, c.stdin, c.raw); err != nil || im.Format != c.format || im.Size != c.size && c.path != whole || im.DiskSize() != c.disk && c.path != whole {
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
		if _, err := open(c.path, c.stdin, false); err == nil || !strings.Contains(err.Error(), c.want) || !strings.Contains(hintOf(err), c.hint) {
			t.Errorf("%s, %q: %v, hint %q, want %s, %s", c.path, c.stdin, err, hintOf(err), c.want, c.hint)
		}
	}
	t.Setenv("PATH", "")
	if _, err := open(whole, "", false); err == nil || !strings.Contains(err.Error(), "qcow2 image, which needs qemu-img") {
		t.Errorf("without qemu-img: %v", err)
	}
	if im, err := open(filepath.Join(dir, "raw"), "", false); err != nil || im.Size != 5000 {
		t.Errorf("%+v, %v", im, err)
	}
}

func hintOf(err error) string { return fault.Hint(err, func(error) string { return "" }) }
