package copies

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

// badDisk is a disk on an ext4 file system whose medium can lose what it has.
type badDisk struct {
	*Disk
	medium string // the file that has the device's bytes
}

func onBadMedium(t *testing.T) *badDisk {
	t.Helper()
	medium := filepath.Join(t.TempDir(), "medium")
	d := opened(t, formatted(t, disk.Ext4On(t, disk.Loop(t, medium, 64<<20))), Options{})
	if err := d.Create(copyID, ownerID); err != nil {
		t.Fatal(err)
	}
	return &badDisk{d, medium}
}

// lose makes the medium unreadable from the place on that has these bytes of an object.
func (d *badDisk) lose(t *testing.T, name string, content []byte) {
	t.Helper()
	b, err := os.ReadFile(d.medium)
	if err != nil {
		t.Fatal(err)
	}
	at := bytes.Index(b, content)
	if at < 0 {
		t.Fatal("the medium does not have the object")
	}
	file, err := os.Open(onDisk(d.Disk, name))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if err := errors.Join(os.Truncate(d.medium, int64(at)), unix.Fadvise(int(file.Fd()), 0, 0, unix.FADV_DONTNEED)); err != nil {
		t.Fatal(err)
	}
}

// A bad sector, a file that can't be opened and a dead disk give the client the errors that a folder gives.
func TestBadSectors(t *testing.T) {
	t.Parallel()
	d := onBadMedium(t)
	c, ctx := serve(t, d.Disk, Handler(d.Disk)), t.Context()
	name, b := put(t, c, format.KindSegment, 1, 2048)
	d.lose(t, name, b[5<<20:][:4096])
	p := make([]byte, len(b))
	if err := c.Get(ctx, name, 4096, p[:4096]); err != nil || !bytes.Equal(p[:4096], b[4096:8192]) {
		t.Errorf("a good block: %v", err)
	}
	if err := c.Get(ctx, name, 6<<20, p[:4096]); !errors.Is(err, objects.ErrUnreadable) {
		t.Errorf("a bad one: %v", err)
	}
	if err := c.Get(ctx, name, 0, p); !errors.Is(err, objects.ErrUnreadable) {
		t.Errorf("all of it: %v", err)
	}
	if _, err := c.Tail(ctx, name, 4<<20); !errors.Is(err, objects.ErrUnreadable) {
		t.Errorf("its end: %v", err)
	}
	if got := d.Copies()[0].Damaged; len(got) != 1 || got[0] != name {
		t.Errorf("damaged are %v", got)
	}
	if err := errors.Join(c.Put(ctx, name, b), c.Get(ctx, name, 0, p)); err != nil || !bytes.Equal(p, b) {
		t.Errorf("stored anew: %v", err)
	}
	if got := d.Copies()[0].Damaged; len(got) != 0 {
		t.Errorf("damaged are still %v", got)
	}
	folder, _ := object(t, format.KindSegment, 2, 1)
	if err := os.Mkdir(onDisk(d.Disk, folder), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := c.Get(ctx, folder, 0, p[:1]); !errors.Is(err, objects.ErrRefused) {
		t.Errorf("a folder in place of an object: %v", err)
	}
	disk.ShutDown(t, d.dir)
	for what, err := range map[string]error{"read": c.Get(ctx, name, 0, p), "write": c.Put(ctx, folder, b)} {
		if err == nil || errors.Is(err, objects.ErrUnreadable) || errors.Is(err, objects.ErrNotExist) || errors.Is(err, ErrNoCopy) {
			t.Errorf("%s on a dead disk: %v", what, err)
		}
	}
}
