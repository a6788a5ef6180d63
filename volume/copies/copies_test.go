package copies

import (
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/uuid"
	"go.uber.org/goleak"

	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/volume/format"
)

func TestMain(m *testing.M) {
	disk.Temp()
	goleak.VerifyTestMain(m)
}

const (
	daemon  = "host-7.example"
	copyID  = "c0c0c0c0-0000-4000-8000-000000000001"
	ownerID = "f0010203-0405-4607-8809-0a0b0c0d0e0f"
)

func volumeID() format.ID {
	id, _ := format.ParseID(ownerID)
	return id
}

// object builds an object as a gateway does. A segment of 2048 blocks has 8 MiB.
func object(t testing.TB, kind format.Kind, number uint64, blocks int) (string, []byte) {
	t.Helper()
	name := format.Name{Volume: volumeID(), Kind: kind, Number: format.Number{Number: number, Term: format.Term{Epoch: 3, Nonce: 7}}}
	if kind == format.KindCheckpoint || kind == format.KindCopy {
		sealed := name
		sealed.Kind = format.KindCheckpoint
		size := uint64(blocks) * format.BlockSize
		c := format.Checkpoint{Size: size, Pages: make([]format.Ref, format.PagesOf(size))}
		return name.String(), c.Encode(format.Trailer{Name: sealed})
	}
	b := format.NewBuilder(format.Trailer{Name: name, Version: format.Version2}, nil)
	random := rand.NewChaCha8([32]byte{byte(number), byte(kind)})
	for i := range blocks {
		if _, err := b.Add(uint64(i), func(p []byte) error { _, err := random.Read(p); return err }); err != nil {
			t.Fatal(err)
		}
	}
	content, _ := b.Finish()
	return name.String(), content
}

// formatted returns the folder of a new disk.
func formatted(t testing.TB, dir string) string {
	t.Helper()
	if _, err := Format(dir); err != nil {
		t.Fatal(err)
	}
	return dir
}

func opened(t testing.TB, dir string, o Options) *Disk {
	t.Helper()
	o.Daemon = daemon
	d, err := Open(dir, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = d.Close() })
	return d
}

// withCopy returns a new disk with an empty copy.
func withCopy(t testing.TB) *Disk {
	t.Helper()
	d := opened(t, formatted(t, t.TempDir()), Options{})
	if err := d.Create(copyID, ownerID); err != nil {
		t.Fatal(err)
	}
	return d
}

// serve serves a disk on loopback and returns a client of its copy.
func serve(t testing.TB, d *Disk, h http.Handler) *Client {
	t.Helper()
	s := httptest.NewServer(h)
	c := NewClient(ClientOptions{Disk: d.Status().Disk, Copy: copyID, Address: strings.TrimPrefix(s.URL, "http://")})
	t.Cleanup(func() { _ = c.Close(); s.Close() })
	return c
}

func put(t testing.TB, c *Client, kind format.Kind, number uint64, blocks int) (string, []byte) {
	t.Helper()
	name, b := object(t, kind, number, blocks)
	if err := c.Put(t.Context(), name, b); err != nil {
		t.Fatal(err)
	}
	return name, b
}

// onDisk returns the path of an object's file.
func onDisk(d *Disk, name string) string { return filepath.Join(Folder(d.dir, copyID), name) }

func newID() string { return uuid.NewString() }
