package manage_test

import (
	"strings"
	"testing"

	"github.com/gravenio/graven/replog"
	"github.com/gravenio/graven/test/await"
	filesystem "github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/miniotest"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/copies/mirror"
	"github.com/gravenio/graven/volume/manage"
)

// statsMonitor keeps the function that returns a volume's state.
type statsMonitor struct{ stats func() volume.Stats }

func (*statsMonitor) Observe(*volume.Request) {}
func (*statsMonitor) Closed()                 {}

func (m *statsMonitor) Opened(stats func() volume.Stats, _ func() mirror.Progress, _ *replog.Writer) {
	m.stats = stats
}

// readCached reads the volume's first MiB, which is full of sevens, by a gateway with a read cache.
func (d *disk) readCached(dir string) volume.ReadCacheStats {
	d.t.Helper()
	m := &statsMonitor{}
	v := d.open(manage.GatewayOptions{ReadCache: dir, Monitor: func(string) manage.Monitor { return m }})
	wantFilled(d.t, v, 7, 0, 1<<20)
	s := m.stats().ReadCache
	must(d.t, v.Close())
	return s
}

// The test is not parallel, because it sets the keys in the environment.
func TestReadCacheForS3(t *testing.T) {
	s3 := miniotest.Start(t)
	s3.MakeBucket(t, "volumes")
	for _, v := range s3.Env() {
		name, value, _ := strings.Cut(v, "=")
		t.Setenv(name, value)
	}
	o, dir := small(8<<20), filesystem.Roomy(t)
	o.Store = "s3://volumes/a?endpoint=" + s3.Endpoint
	d := newDisk(t, o)
	d.fill(7, 0, 1<<20)
	if s := d.readCached(dir); s.Err != nil {
		t.Skipf("the temporary folder can't have a cache: %v", s.Err)
	} else if s.Missed < 1<<20 {
		t.Errorf("the first gateway: %+v", s)
	}
	await.Until(t, "later gateways read from the cache", func() bool { return d.readCached(dir).Hit >= 1<<20 }) // a busy machine delays the cache
}

func TestReadCacheOptions(t *testing.T) {
	t.Parallel()
	d := newDisk(t, small(8<<20))
	for _, o := range []manage.GatewayOptions{{ReadCache: "cache"}, {ReadCacheSize: 1 << 20}, {ReadCacheSize: -1}, {ReadCacheSize: 2 << 40}} {
		wantKind(t, "open", errorOf(d.Open(t.Context(), d.name, o)), manage.ErrInvalid)
	}
	d.fill(7, 0, 1<<20)
	if s := d.readCached(t.TempDir() + "/no/parent"); s.Err == nil || s.Hit+s.Missed > 0 {
		t.Errorf("with a local copy, and without a folder: %+v", s)
	}
}
