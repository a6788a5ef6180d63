package copies

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

func write(t *testing.T, path, text string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
		t.Fatal(err)
	}
}

// refuses checks that an error has its kind, is one line, and names the folder and a remedy.
func refuses(t *testing.T, what string, err, want error, dir, remedy string) {
	t.Helper()
	if !errors.Is(err, want) || strings.Contains(err.Error(), "\n") || !strings.Contains(err.Error(), dir) || !strings.Contains(err.Error(), remedy) {
		t.Errorf("%s: %v; want %v, %s and %q", what, err, want, dir, remedy)
	}
}

func TestFormat(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	_, err := Format(dir + "/missing")
	refuses(t, "a missing folder", err, ErrNoDisk, dir, "create it")
	write(t, dir+"/lost+found/x", "")
	id, err := Format(dir)
	if err != nil {
		t.Fatal(err)
	}
	if again, err := Format(dir); err != nil || again != id {
		t.Errorf("repeated: %s, %v; want %s", again, err, id)
	}
	d := opened(t, dir, Options{})
	_, err = Format(dir)
	refuses(t, "an open disk", err, ErrInUse, dir, "stop it")
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	_, err = Format(dir)
	refuses(t, "a disk in use", err, ErrIsDisk, dir, "keep them")
	full := t.TempDir()
	write(t, full+"/photo.jpg", "x")
	_, err = Format(full)
	refuses(t, "a folder with a file", err, ErrNotEmpty, full, "photo.jpg")
	write(t, dir+"/graven-disk", "graven 1\n{}\n00000000\n")
	_, err = Format(dir)
	refuses(t, "a damaged disk", err, errSealed, dir, "keep them")
}

func TestOpenRefuses(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	open := func(o Options) error {
		o.Daemon = daemon
		d, err := Open(dir, o)
		if err == nil {
			err = d.Close()
		}
		return err
	}
	refuses(t, "an unmounted disk", open(Options{}), ErrNoDisk, dir, "mount")
	refuses(t, "an examined one", Examine(dir, Options{Daemon: daemon}), ErrNoDisk, dir, "mount")
	formatted(t, dir)
	refuses(t, "a size above the file system's", open(Options{Size: 1 << 60}), ErrSize, dir, "smaller")
	if err := Examine(dir, Options{Daemon: daemon}); err != nil {
		t.Error(err)
	}
	d := opened(t, dir, Options{Size: 1 << 20})
	if s := d.Status(); s.Opens != 1 || s.Size != 1<<20 || s.Free != 1<<20 || s.Err != nil {
		t.Errorf("the status is %+v", s)
	}
	refuses(t, "an open disk", open(Options{}), ErrInUse, dir, "stop it")
	old, err := os.ReadFile(dir + "/graven-disk")
	if err == nil {
		err = errors.Join(d.Close(), d.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
	d = opened(t, dir, Options{Known: d.marker.Incarnation})
	known := d.Status().Incarnation
	if err := d.Close(); err != nil || known.Opens != 2 {
		t.Fatalf("it was opened %d times, %v", known.Opens, err)
	}
	write(t, dir+"/graven-disk", string(old))
	refuses(t, "an older image", open(Options{Known: known}), ErrOldImage, dir, "newest image")
	before := Options{Known: Incarnation{Disk: newID(), Opens: 9}}
	refuses(t, "the disk before the known one", open(before), ErrNoDisk, dir, "mount")
	fresh := formatted(t, t.TempDir())
	before.Daemon = daemon
	if err := opened(t, fresh, before).Close(); err != nil {
		t.Errorf("a new disk in place of another: %v", err)
	}
	_, err = Open(dir, Options{Daemon: newID()})
	refuses(t, "another daemon's disk", err, ErrOtherDaemon, dir, "mount this daemon's")
	if _, err = Open(dir, Options{}); err == nil {
		t.Error("a disk without a daemon was opened")
	}
	if id, err := Release(dir); err != nil || id != known.Disk {
		t.Errorf("released disk %s: %v", id, err)
	}
	heir, err := Open(dir, Options{Daemon: newID(), Known: before.Known}) // which had another disk
	if err != nil {
		t.Fatal(err)
	}
	if err := heir.Close(); err != nil {
		t.Error(err)
	}
	_, err = Open(dir, Options{Daemon: daemon})
	refuses(t, "the lost daemon returns", err, ErrOtherDaemon, dir, "store release")
	_, err = Release(t.TempDir())
	refuses(t, "release a folder", err, fs.ErrNotExist, "", "mount")
	write(t, dir+"/graven-disk", strings.Replace(string(old), `"opens":1`, `"opens":9`, 1))
	refuses(t, "a damaged marker", open(Options{}), errSealed, dir, "store format")
}

func TestReadOnlyDisk(t *testing.T) {
	t.Parallel()
	dir := formatted(t, disk.Ext4(t, 8<<20))
	disk.ReadOnly(t, dir)
	_, err := Open(dir, Options{Daemon: daemon})
	refuses(t, "a read-only disk", err, unix.EROFS, dir, "for reading and writing")
	other := formatted(t, disk.Ext4(t, 8<<20))
	d := opened(t, other, Options{})
	if err := d.Probe(); err != nil {
		t.Error(err)
	}
	disk.ReadOnly(t, other)
	refuses(t, "a probe", d.Probe(), unix.EROFS, other, "for reading and writing")
	empty := disk.Tmpfs(t, 1<<20)
	disk.ReadOnly(t, empty)
	_, err = Format(empty)
	refuses(t, "a read-only folder", err, unix.EROFS, empty, "for reading and writing")
}

func TestVolatileDisk(t *testing.T) {
	t.Parallel()
	for _, dir := range []string{disk.Tmpfs(t, 8<<20), disk.Ramfs(t)} {
		d := opened(t, formatted(t, dir), Options{})
		if s := d.Status(); !s.Volatile() || s.Err != nil {
			t.Errorf("the status is %+v", s)
		}
	}
	if s := withCopy(t).Status(); s.Volatile() {
		t.Errorf("a disk: %+v", s)
	}
}

// A disk that is covered by another file system, or was moved away, is noticed, and nothing is written to what is there instead.
func TestUnmountedWhileOpen(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "disk")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	d := opened(t, formatted(t, dir), Options{})
	if err := d.Create(copyID, ownerID); err != nil {
		t.Fatal(err)
	}
	c := serve(t, d, Handler(d))
	name, _ := put(t, c, format.KindSegment, 1, 3)
	if err := errors.Join(os.Rename(dir, dir+"-moved"), os.Mkdir(dir, 0o700)); err != nil {
		t.Fatal(err)
	}
	refuses(t, "a probe", d.Probe(), ErrNoDisk, dir, "again")
	refuses(t, "the status", d.Status().Err, ErrNoDisk, dir, "again")
	refuses(t, "a new copy", d.Create(newID(), ownerID), ErrNoDisk, dir, "again")
	other, b := object(t, format.KindSegment, 2, 3)
	if err := c.Put(t.Context(), other, b); err == nil || errors.Is(err, objects.ErrNotExist) || errors.Is(err, ErrNoCopy) {
		t.Errorf("a PUT: %v", err)
	}
	if err := c.Get(t.Context(), name, 0, make([]byte, 1)); err != nil {
		t.Errorf("a GET: %v", err)
	}
	if files, err := os.ReadDir(dir); err != nil || len(files) > 0 {
		t.Errorf("written were %v, %v", files, err)
	}
}

// A disk is full at its configured size, and when its file system is. Then it still gives back what it has, and frees space.
func TestFullDisk(t *testing.T) {
	t.Parallel()
	const mib = 1 << 20
	for what, open := range map[string]func() *Disk{
		"by its size": func() *Disk { return opened(t, formatted(t, t.TempDir()), Options{Size: 10 * mib}) },
		"by what else needs the file system": func() *Disk {
			dir := formatted(t, disk.Ext4(t, 64*mib))
			var fs unix.Statfs_t
			if err := unix.Statfs(dir, &fs); err != nil {
				t.Fatal(err)
			}
			return opened(t, dir, Options{Spare: func() uint64 { return fs.Bavail*uint64(fs.Bsize) - 13*mib }})
		},
		"by its file system": func() *Disk { return opened(t, formatted(t, disk.Ext4(t, 14*mib)), Options{}) },
	} {
		d := open()
		if err := d.Create(copyID, ownerID); err != nil {
			t.Fatal(err)
		}
		c := serve(t, d, Handler(d))
		name, b := put(t, c, format.KindSegment, 1, 2048)
		other, more := object(t, format.KindSegment, 2, 2048)
		if err := c.Put(t.Context(), other, more); !errors.Is(err, objects.ErrFull) {
			t.Errorf("%s: %v", what, err)
		}
		if left, size, err := c.Room(); err != nil || left > 6*mib || size < 8*mib {
			t.Errorf("%s: free are %d of %d, %v", what, left, size, err)
		}
		if err := errors.Join(c.Get(t.Context(), name, 0, make([]byte, len(b))), c.Delete(t.Context(), name), c.Put(t.Context(), other, more)); err != nil {
			t.Errorf("%s: %v", what, err)
		}
	}
}

func TestCopies(t *testing.T) {
	t.Parallel()
	dir := formatted(t, t.TempDir())
	d := opened(t, dir, Options{})
	second := newID()
	for range 2 {
		if err := errors.Join(d.Create(copyID, ownerID), d.Create(second, newID())); err != nil && len(d.Copies()) != 2 {
			t.Fatal(err)
		}
	}
	if d.Create(copyID, newID()) == nil || d.Create("../x", ownerID) == nil || d.Create(newID(), "v1") == nil {
		t.Error("a wrong copy was created")
	}
	name, b := put(t, serve(t, d, Handler(d)), format.KindSegment, 1, 3)
	f, err := objects.OpenFolder(Folder(dir, copyID), copyID) // as a gateway on this host does
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(f.Get(t.Context(), name, 0, make([]byte, len(b))), f.Close(), d.Close()); err != nil {
		t.Error(err)
	}
	write(t, filepath.Join(Folder(dir, second), recordName), "x")
	d = opened(t, dir, Options{})
	all := d.Copies()
	i, j := 0, 1
	if all[0].ID != copyID {
		i, j = 1, 0
	}
	if len(all) != 2 || all[i].Objects != 1 || all[i].Bytes != uint64(len(b)) || all[i].Volume != ownerID || all[i].Err != nil || !errors.Is(all[j].Err, errSealed) {
		t.Fatalf("opened again, the disk has %+v", all)
	}
	for _, id := range []string{copyID, second, newID()} {
		if more, err := d.Remove(id); more || err != nil {
			t.Errorf("remove %s: %v, %v", id, more, err)
		}
	}
	if left, err := os.ReadDir(dir + "/copies"); err != nil || len(left) > 0 || len(d.Copies()) > 0 || d.Status().Used > 0 {
		t.Errorf("left are %v, %v, %+v", left, err, d.Status())
	}
}

// The disk has a maximum of copies, and a large copy goes in several steps, also over a restart.
func TestLimits(t *testing.T) {
	t.Parallel()
	dir := formatted(t, t.TempDir())
	d := opened(t, dir, Options{})
	for range MaxCopies {
		d.copies[newID()] = &volumeCopy{}
	}
	if err := d.Create(copyID, ownerID); !errors.Is(err, ErrTooMany) {
		t.Errorf("one copy more: %v", err)
	}
	clear(d.copies)
	if err := d.Create(copyID, ownerID); err != nil {
		t.Fatal(err)
	}
	for i := range 2*removals + 5 {
		n := format.Number{Number: uint64(i + 1), Term: format.Term{Epoch: 1, Nonce: 1}}
		write(t, filepath.Join(Folder(dir, copyID), ownerID, "s", n.String()), "")
	}
	if more, err := d.Remove(copyID); !more || err != nil {
		t.Fatalf("after the first step: %v, %v", more, err)
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	d = opened(t, dir, Options{})
	if all := d.Copies(); len(all) != 1 || !all[0].Removing {
		t.Fatalf("after a restart the disk has %+v", all)
	}
	if _, err := d.find(copyID); !errors.Is(err, ErrNoCopy) {
		t.Errorf("a copy that is being removed is served: %v", err)
	}
	steps := 0
	for more := true; more; steps++ {
		var err error
		if more, err = d.Remove(copyID); err != nil {
			t.Fatal(err)
		}
	}
	if left, err := os.ReadDir(dir + "/copies"); err != nil || len(left) > 0 || steps != 2 {
		t.Errorf("after %d steps: %v, %v", steps, left, err)
	}
}

func FuzzUnseal(f *testing.F) {
	good, err := seal(&marker{Incarnation: Incarnation{Disk: copyID, Opens: 7}})
	if err != nil {
		f.Fatal(err)
	}
	f.Add(good)
	f.Add([]byte("graven 2\n{}\n12345678\n"))
	f.Fuzz(func(t *testing.T, b []byte) {
		var m marker
		if err := unseal(b, &m); err == nil {
			if _, err := seal(&m); err != nil {
				t.Fatal(err)
			}
		}
	})
}
