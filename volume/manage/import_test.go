package manage_test

import (
	"archive/tar"
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	testdisk "github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/volume/manage"
)

// single returns options for a volume whose log has one replica, which is quicker to open.
func single(size int64) manage.CreateOptions {
	o := small(size)
	o.Replicas = 1
	return o
}

// copyOf returns options for a volume that begins as an image.
func copyOf(from manage.Image) manage.CreateOptions {
	o := single(0)
	o.Image = &from
	return o
}

func (d *disk) load(from manage.Image, o manage.ImportOptions) (*manage.ImportResult, error) {
	return d.Import(d.t.Context(), d.name, from, o)
}

// day gives the volume new data, takes a snapshot, and returns the data.
func (d *disk) day(snapshot string, seed byte, size int) []byte {
	d.t.Helper()
	data := randomBytes(seed, size)
	get(d.load(file(d.t, data), manage.ImportOptions{Replace: true}))(d.t)
	d.snapshot(snapshot)
	return data
}

func (d *disk) export(snapshot string, o manage.ExportOptions) []byte {
	d.t.Helper()
	var out bytes.Buffer
	get(d.Export(d.t.Context(), d.at(snapshot), &out, o))(d.t)
	return out.Bytes()
}

// checked returns options for a checked export, which is incremental unless from is "".
func checked(from string) manage.ExportOptions {
	return manage.ExportOptions{From: from}
}

// A checked increment is applied only to its own base, and only as it was written.
func TestImportChecksBaseAndData(t *testing.T) {
	long(t)
	const size = 2 << 20
	rollback, ownBase := manage.ImportOptions{Rollback: true}, manage.ImportOptions{OwnBase: true}
	web, db := newDisk(t, single(size)), newDisk(t, single(size))
	web.day("mon", 1, size)
	web.day("tue", 2, size)
	mon, tue := db.day("mon", 3, size), db.day("tue", 4, size)
	backup := newDisk(t, copyOf(pipe(db.export("mon", checked("")))))
	other, right := web.export("tue", checked("mon")), db.export("tue", checked("mon"))
	changed := bytes.Clone(right)
	changed[1<<20]++
	backup.fill(9, 0, 4096)
	copy(mon, filled(9, 4096))
	for says, export := range map[string][]byte{"snapshot mon that differs": other, "checksum": changed} {
		wantRefusal(t, errorOf(backup.load(pipe(export), rollback)), nil, says, "the disk is as before")
		wantRefusal(t, errorOf(backup.load(file(t, export), manage.ImportOptions{Rollback: true, OwnBase: true})), nil, says)
	}
	backup.wantContents(mon)
	if r := get(backup.load(pipe(right), rollback))(t); len(r.Warnings) > 0 || !r.Changed {
		t.Errorf("a checked increment: %+v", r)
	}
	if r := get(backup.load(pipe(right), manage.ImportOptions{}))(t); r.Changed {
		t.Errorf("the same increment again: %+v", r)
	}
	backup.wantContents(tue)

	// A snapshot keeps its identity in the backup, so an increment can return to the source.
	wed := backup.day("wed", 5, size)
	back := backup.export("wed", checked("tue"))
	wantRefusal(t, errorOf(web.load(pipe(back), ownBase)), nil, "snapshot tue that differs")
	get(db.load(pipe(back), ownBase))(t)
	db.wantContents(wed)

	plain := newDisk(t, copyOf(pipe(web.export("mon", manage.ExportOptions{Unchecked: true}))))
	unchecked := web.export("tue", manage.ExportOptions{From: "mon", Unchecked: true})
	r := get(plain.load(pipe(unchecked), manage.ImportOptions{}))(t)
	wantTexts(t, strings.Join(r.Warnings, "\n"), "has no checksum")
	plain.deleteSnapshots("tue")
	wantRefusal(t, errorOf(plain.load(pipe(other), rollback)), nil, "was imported without", "--own-base")
	r = get(plain.load(pipe(other), manage.ImportOptions{Rollback: true, OwnBase: true}))(t)
	wantTexts(t, strings.Join(r.Warnings, "\n"), "was imported without")
	backup.deleteSnapshots("tue", "wed")
	wantRefusal(t, errorOf(backup.load(pipe(unchecked), rollback)), nil, "has no checksum", "--own-base")
}

func TestImportSucceedsOnlyIfTheDiskEqualsTheExport(t *testing.T) {
	t.Parallel()
	d := newDisk(t, single(64<<10))
	d.day("mon", 1, 64<<10)
	export := d.export("mon", manage.ExportOptions{})
	d.fill(9, 0, 4096)
	wantRefusal(t, errorOf(d.load(pipe(export), manage.ImportOptions{})), manage.ErrLosesData, "nothing was imported")
	export[8192]++
	other := newDisk(t, single(64<<10))
	wantRefusal(t, errorOf(other.load(pipe(export), manage.ImportOptions{})), nil, "checksum")
}

// A file or a pipe that is not one whole disk changes no volume, and creates no volume.
func TestImportRefusesWhatIsNoDisk(t *testing.T) {
	t.Parallel()
	d, never := newDisk(t, single(4096)), futureDisk(t)
	before := d.day("a", 1, 4096)
	var archive bytes.Buffer
	w := tar.NewWriter(&archive)
	must(t, w.WriteHeader(&tar.Header{Name: "vm.ovf"}))
	must(t, w.Close())
	half := randomBytes(2, 3<<20) // with a partition table of a larger disk
	copy(half[446:], append([]byte{0, 0, 0, 0, 0x83, 0, 0, 0, 0, 8, 0, 0, 0, 0x38, 0, 0}, append(make([]byte, 48), 0x55, 0xaa)...))
	for says, data := range map[string][]byte{
		"tar archive":   archive.Bytes(),
		"zip archive":   append([]byte("PK\x03\x04"), make([]byte, 8188)...),
		"404 Not Found": []byte("<html>\r\n<head><title>404 Not Found</title></head>\r\n" + strings.Repeat("<!-- padding -->\n", 300)),
		"was cut off":   half,
	} {
		for _, from := range []manage.Image{pipe(data), file(t, data)} {
			wantRefusal(t, errorOf(d.load(from, manage.ImportOptions{Replace: true})), nil, says, "--format raw")
		}
		for _, from := range []manage.Image{pipe(data), file(t, data)} {
			wantRefusal(t, errorOf(never.Create(t.Context(), never.name, copyOf(from))), nil, says, "--format raw")
		}
	}
	wantRefusal(t, errorOf(never.Create(t.Context(), never.name, copyOf(manage.Image{Path: "https://127.0.0.1/disk.qcow2"}))), nil, "curl -f")
	wantKind(t, "the refused volume", errorOf(never.Find(t.Context(), never.name)), manage.ErrNotFound)
	d.wantContents(before)
}

// A chain of increments continues when its source has shrunk, and has grown again.
func TestImportFollowsSmallerSource(t *testing.T) {
	long(t)
	source := newDisk(t, single(4<<20))
	mon := source.day("mon", 1, 4<<20)
	backup, notices := newDisk(t, copyOf(pipe(source.export("mon", checked(""))))).listening()
	source.resize(2<<20, manage.ResizeOptions{Shrink: true})
	tue := source.day("tue", 2, 2<<20)
	get(backup.load(pipe(source.export("tue", checked("mon"))), manage.ImportOptions{}))(t)
	wantTexts(t, notices.String(), "from 4 MiB to 2 MiB")
	backup.wantContents(tue)
	source.resize(3<<20, manage.ResizeOptions{})
	source.snapshot("wed")
	get(backup.load(pipe(source.export("wed", checked("tue"))), manage.ImportOptions{}))(t)
	backup.wantContents(append(tue, make([]byte, 1<<20)...))
	backup.rollBack("mon")
	backup.wantContents(mon)
}

// oddImage returns an image that begins with zeroes and ends within a sector, and its disk.
func oddImage() (image, contents []byte) {
	contents = make([]byte, 8<<20+4096)
	copy(contents[3<<20:], randomBytes(1, 5<<20+1000))
	return contents[:8<<20+1000], contents
}

// A raw image fills an existing or a new volume, and makes the disk grow.
func TestRawImages(t *testing.T) {
	t.Parallel()
	data, contents := oddImage()
	raw, replace := file(t, data), manage.ImportOptions{Replace: true}
	d := newDisk(t, small(4<<20))
	wantRefusal(t, errorOf(d.load(pipe(data), replace)), nil, "within a sector", "the disk is as before")
	piped := pipe(data)
	piped.Format = "raw"
	get(d.load(piped, manage.ImportOptions{}))(t)
	d.wantContents(contents)
	get(d.load(raw, replace))(t)
	d.wantContents(contents)
	wantRefusal(t, errorOf(d.load(pipe(data[:4<<20]), replace)), nil, "has ended after 4 MiB")
	get(d.load(raw, replace))(t)
	wantRefusal(t, errorOf(d.load(raw, manage.ImportOptions{})), manage.ErrLosesData, "add --yes")

	created, o := futureDisk(t), small(0)
	o.Image = &raw
	r := get(created.Create(t.Context(), created.name, o))(t)
	wantTexts(t, strings.Join(r.Warnings, "\n"), "whole sectors")
	created.wantContents(contents)
}

func qemuImg(t *testing.T, args ...string) {
	t.Helper()
	if out, err := exec.CommandContext(t.Context(), testdisk.Tool(t, "qemu-img"), args...).CombinedOutput(); err != nil {
		t.Fatalf("qemu-img %q: %v: %s", args, err, out)
	}
}

// A compressed qcow2 image replaces all data of a disk.
func TestQcow2Image(t *testing.T) {
	t.Parallel()
	data, contents := oddImage()
	qcow2 := filepath.Join(t.TempDir(), "qcow2")
	qemuImg(t, "convert", "-f", "raw", "-O", "qcow2", "-c", file(t, data).Path, qcow2)
	d := newDisk(t, small(int64(len(contents))))
	d.fill(9, 0, len(contents))
	get(d.load(manage.Image{Path: qcow2}, manage.ImportOptions{Replace: true}))(t)
	d.wantContents(contents)
}

// A file that is much larger than the qcow2 image at its beginning may be a raw disk to which a
// guest has written that image. The caller must name its format.
func TestAmbiguousImage(t *testing.T) {
	t.Parallel()
	header := filepath.Join(t.TempDir(), "header")
	qemuImg(t, "create", "-f", "qcow2", header, "1M")
	d, notices := futureDisk(t).listening()
	get(d.Create(t.Context(), d.name, copyOf(manage.Image{Path: header})))(t)
	wantTexts(t, notices.String(), "qcow2 image of a disk of 1 MiB")

	must(t, os.Truncate(header, 16<<20))
	d, notices = futureDisk(t).listening()
	wantRefusal(t, errorOf(d.Create(t.Context(), d.name, copyOf(manage.Image{Path: header}))), nil, "--format raw", "--format qcow2")
	get(d.Create(t.Context(), d.name, copyOf(manage.Image{Path: header, Format: "raw"})))(t)
	wantTexts(t, notices.String(), "raw image of a disk of 16 MiB")
	if size := d.record().SizeBytes; size != 16<<20 {
		t.Errorf("the volume has %d bytes", size)
	}
}
