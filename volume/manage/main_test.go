package manage_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven"
	"github.com/gravenio/graven/test/testcluster"
	"github.com/gravenio/graven/volume/manage"
)

// The cluster that all tests share, and the address of its API; read-only once they run.
var (
	sharedCluster *testcluster.Cluster
	api           string
)

func TestMain(m *testing.M) {
	os.Exit(testcluster.Main(m, func(c *testcluster.Cluster) error { sharedCluster, api = c, c.URL; return nil }))
}

// patience is how long a test waits for an event.
const patience = 2 * time.Minute

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// get returns a function that returns its value, and ends the test after an error.
func get[T any](v T, err error) func(testing.TB) T {
	return func(t testing.TB) T {
		t.Helper()
		must(t, err)
		return v
	}
}

// errorOf drops the result of a call.
func errorOf[T any](_ T, err error) error { return err }

func wantKind(t *testing.T, what string, err, kind error) {
	t.Helper()
	if !errors.Is(err, kind) {
		t.Errorf("%s: %v, want the kind %q", what, err, kind)
	}
}

// managerAt returns a manager for a host of this name, with the API at an address.
func managerAt(t testing.TB, url, host string) *manage.Manager {
	t.Helper()
	c := get(graven.Connect(graven.Config{API: url, Via: "tcp", NoEnvironment: true}))(t)
	t.Cleanup(c.Close)
	return get(manage.New(manage.Options{API: c.API(), Daemons: c.Daemons, Hostname: host}))(t)
}

// disk is a volume of a test.
type disk struct {
	*manage.Manager
	t    testing.TB
	name string
}

// newName returns a name that no other test has, also in another process: the usual sockets carry it.
func newName() string { return "t" + uuid.NewString()[:13] }

// small returns options for a volume that takes little memory.
func small(size int64) manage.CreateOptions {
	return manage.CreateOptions{Size: size, LogCapacity: 64 << 20}
}

// newDisk creates a volume, which is deleted when the test ends.
func newDisk(t testing.TB, o manage.CreateOptions) *disk {
	t.Helper()
	d := futureDisk(t)
	get(d.Create(t.Context(), d.name, o))(t)
	return d
}

// futureDisk names a volume that the test may create. The volume is deleted when the test ends.
func futureDisk(t testing.TB) *disk {
	t.Helper()
	d := &disk{managerAt(t, api, "h1"), t, newName()}
	t.Cleanup(func() {
		ctx := context.WithoutCancel(t.Context())
		for _, host := range []string{"h1", "h2"} {
			_, _ = d.RemoveHost(ctx, d.name, host, "") // if that fails, so does the deletion
		}
		if _, err := d.Delete(ctx, d.name, manage.DeleteOptions{Snapshots: true}); err != nil && !errors.Is(err, manage.ErrNotFound) {
			t.Errorf("delete volume %s: %v", d.name, err)
		}
	})
	return d
}

// on returns the volume as another host sees it.
func (d *disk) on(host string) *disk { return &disk{managerAt(d.t, api, host), d.t, d.name} }

func (d *disk) at(snapshot string) manage.SnapshotName {
	return manage.SnapshotName{Volume: d.name, Snapshot: snapshot}
}

// open opens the volume until the test ends, unless the test closes it.
func (d *disk) open(o manage.GatewayOptions) *manage.Volume {
	d.t.Helper()
	v := get(d.Open(d.t.Context(), d.name, o))(d.t)
	d.t.Cleanup(func() { must(d.t, v.Close()) })
	return v
}

// socketIn returns options with a socket of the test's own, as another host would have.
func socketIn(t testing.TB) manage.GatewayOptions {
	dir := get(os.MkdirTemp("", "s"))(t) // the name of a test can be too long for a socket
	t.Cleanup(func() { must(t, os.RemoveAll(dir)) })
	return manage.GatewayOptions{Socket: filepath.Join(dir, "s"), MigrationListen: "127.0.0.1:0"}
}

// fill writes a byte to a range of the idle volume.
func (d *disk) fill(b byte, off int64, n int) {
	d.t.Helper()
	v := d.open(manage.GatewayOptions{})
	get(v.WriteAt(filled(b, n), off))(d.t)
	must(d.t, v.Close())
}

// want reads a range of the idle volume.
func (d *disk) want(b byte, off int64, n int) {
	d.t.Helper()
	v := d.open(manage.GatewayOptions{})
	wantFilled(d.t, v, b, off, n)
	must(d.t, v.Close())
}

func filled(b byte, n int) []byte { return bytes.Repeat([]byte{b}, n) }

func wantFilled(t testing.TB, r io.ReaderAt, b byte, off int64, n int) {
	t.Helper()
	p := make([]byte, n)
	if got := get(r.ReadAt(p, off))(t); got != n || !bytes.Equal(p, filled(b, n)) {
		t.Errorf("%d of %d bytes at %d were read, and begin with %d; want %d throughout", got, n, off, p[0], b)
	}
}
