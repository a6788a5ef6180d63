package manage_test

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/gravenio/graven/volume/manage"
)

// Exports restore the volume from which they were made, whichever of their snapshots it still has.
func TestRestoreOverTheSource(t *testing.T) {
	long(t)
	const size = 1 << 20
	replace := manage.ImportOptions{Replace: true}
	for _, deleted := range []string{"none", "mon", "tue"} {
		t.Run(deleted, func(t *testing.T) {
			d := newDisk(t, single(size))
			mon := d.day("mon", 1, size)
			d.fill(2, 8192, 4096)
			d.snapshot("tue")
			tue := slices.Concat(mon[:8192], filled(2, 4096), mon[12288:])
			full, increment := file(t, d.export("mon", checked(""))), file(t, d.export("tue", checked("mon")))
			if deleted != "none" {
				d.deleteSnapshots(deleted)
			}
			load := func(from manage.Image, o manage.ImportOptions, changed bool, want []byte) {
				t.Helper()
				r := get(d.load(from, o))(t)
				if d.wantContents(want); r.Changed != changed {
					t.Errorf("with %+v: %+v", o, r)
				}
			}
			d.fill(9, 0, size)
			load(full, replace, true, mon)
			load(full, replace, false, mon)
			load(increment, manage.ImportOptions{}, true, tue)
			d.fill(9, 0, size)
			wantRefusal(t, errorOf(d.load(increment, manage.ImportOptions{})), manage.ErrLosesData, "--rollback")
			d.wantContents(filled(9, size))
			d.resize(2*size, manage.ResizeOptions{})
			load(increment, manage.ImportOptions{Rollback: true}, true, tue)
		})
	}
}

// A snapshot with the increment's name and changes is not its result if the rest differs from the base.
func TestRestoreComparesWithANewerBase(t *testing.T) {
	t.Parallel()
	d := newDisk(t, single(1<<20))
	d.day("mon", 1, 1<<20)
	d.snapshot("tue")
	increment := d.export("tue", manage.ExportOptions{From: "mon"})
	d.deleteSnapshots("mon")
	d.fill(9, 8192, 4096)
	d.snapshot("mon")
	wantKind(t, "the import", errorOf(d.load(pipe(increment), manage.ImportOptions{Rollback: true})), manage.ErrExists)
}

func TestGarbledInputIsNoRawDisk(t *testing.T) {
	t.Parallel()
	d, login := newDisk(t, single(256<<10)), []byte("Welcome to backup1\n")
	raw := d.day("a", 1, 256<<10)
	export, plain := d.export("a", checked("")), d.export("a", manage.ExportOptions{Unchecked: true})
	for name, data := range map[string][]byte{
		"a line before an export":       slices.Concat(login, export),
		"escape codes before an export": slices.Concat([]byte("\x1b]0;title\a\x00"), plain),
		"a wrong first byte":            slices.Concat([]byte("x"), plain[1:]),
		"a lost first byte":             plain[1:],
		"a terminal's line ends":        bytes.ReplaceAll(plain, []byte("\n"), []byte("\r\n")),
		"a zeroed first block":          slices.Concat(make([]byte, 4096), export[4096:]),
		"a line before a raw image":     slices.Concat(login, raw),
		"a line before gzip":            slices.Concat(login, []byte("\x1f\x8b\x08"), raw),
	} {
		t.Run(name, func(t *testing.T) {
			for _, from := range []manage.Image{file(t, data), pipe(data)} {
				wantRefusal(t, errorOf(d.load(from, manage.ImportOptions{Replace: true})), nil, "--format raw")
			}
		})
	}
	d.wantContents(raw)
	copy(raw[8192:], export) // a guest has stored an export
	get(d.load(pipe(raw), manage.ImportOptions{Replace: true}))(t)
}

func TestBrokenReaderCreatesNoVolume(t *testing.T) {
	t.Parallel()
	var packed bytes.Buffer
	data, w := randomBytes(1, 4<<20), gzip.NewWriter(&packed)
	get(w.Write(data))(t)
	must(t, w.Close())
	lost := iotest.ErrReader(fmt.Errorf("connection lost: %w", io.EOF))
	for name, in := range map[string]io.Reader{
		"half of gzip":         get(gzip.NewReader(bytes.NewReader(packed.Bytes()[:2<<20])))(t),
		"little of gzip":       get(gzip.NewReader(bytes.NewReader(packed.Bytes()[:50<<10])))(t),
		"a wrapped EOF":        io.MultiReader(bytes.NewReader(data), lost),
		"an early wrapped EOF": io.MultiReader(bytes.NewReader(data[:4096]), lost),
	} {
		if d := futureDisk(t); errorOf(d.Create(t.Context(), d.name, copyOf(manage.Image{Reader: in}))) == nil {
			t.Errorf("%s has become a volume", name)
		}
	}
}

// fromVirtualBox returns a VHD image whose geometry covers less than its disk.
func fromVirtualBox(t *testing.T, data []byte, subformat string) []byte {
	path := filepath.Join(t.TempDir(), "vhd")
	qemuImg(t, "convert", "-f", "raw", "-O", "vpc", "-o", "force_size,subformat="+subformat, file(t, data).Path, path)
	image := get(os.ReadFile(path))(t)
	for _, footer := range [][]byte{image[:512], image[len(image)-512:]} {
		if !bytes.HasPrefix(footer, []byte("conectix")) {
			continue
		}
		copy(footer[28:], "vbox")
		copy(footer[56:], []byte{0, byte(len(data) / (4 * 17 * 512)), 4, 17})
		clear(footer[64:68])
		sum := uint32(0)
		for _, b := range footer {
			sum += uint32(b)
		}
		binary.BigEndian.PutUint32(footer[64:], ^sum)
	}
	return image
}

func TestVHDImages(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	t.Parallel()
	data := randomBytes(1, 4<<20)
	fixed, dynamic := fromVirtualBox(t, data, "fixed"), filepath.Join(t.TempDir(), "a,b=c.vhd")
	must(t, os.WriteFile(dynamic, fromVirtualBox(t, data, "dynamic"), 0o600))
	for name, from := range map[string]manage.Image{
		"dynamic": {Path: dynamic}, "fixed": file(t, fixed), "fixed and piped": pipe(fixed), "fixed and named": {Path: file(t, fixed).Path, Format: "vpc"},
	} {
		t.Run(name, func(t *testing.T) { newDisk(t, copyOf(from)).wantContents(data) })
	}
	uploaded := futureDisk(t)
	get(uploaded.upload(fixed, creating(0)))(t)
	uploaded.wantContents(data)
	d := newDisk(t, copyOf(manage.Image{Path: file(t, fixed).Path, Format: "raw"}))
	d.wantContents(slices.Concat(fixed, make([]byte, 4096-512)))
	wantRefusal(t, errorOf(d.load(file(t, fixed[4096:]), manage.ImportOptions{Replace: true})), nil, "VHD")
}

func TestRestoreKeepsTheBlockSize(t *testing.T) {
	t.Parallel()
	o := single(1 << 20)
	o.BlockSize = 4096
	source := newDisk(t, o)
	partitioned := source.day("a", 1, 1<<20)
	copy(partitioned[4096:], "EFI PART")
	export := source.export("a", checked(""))
	for name, from := range map[string]manage.Image{"a file": file(t, export), "a pipe": pipe(export), "a partition table": pipe(partitioned)} {
		if size := newDisk(t, copyOf(from)).record().BlockSizeBytes; size != 4096 {
			t.Errorf("from %s, the block size is %d", name, size)
		}
	}
	uploaded := futureDisk(t)
	if job := get(uploaded.upload(export, creating(0)))(t); uploaded.record().BlockSizeBytes != 4096 {
		t.Errorf("an upload loses the block size: %+v", job.Result)
	}
	chosen, o := futureDisk(t), copyOf(pipe(export))
	o.BlockSize = 512
	for _, warnings := range [][]string{
		get(chosen.Create(t.Context(), chosen.name, o))(t).Warnings,
		get(newDisk(t, single(1<<20)).load(pipe(export), manage.ImportOptions{}))(t).Warnings,
		get(source.Export(t.Context(), source.at("a"), io.Discard, manage.ExportOptions{Raw: true}))(t).Warnings,
	} {
		wantTexts(t, strings.Join(warnings, "\n"), "--block-size 4096")
	}
}
