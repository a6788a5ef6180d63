package volume

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	filesystem "github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/readcache"
)

// distant is a store with a read cache. It counts the bytes that it returns.
type distant struct {
	*memory
	cache  *readcache.Cache
	local  bool
	spoils atomic.Bool // it returns wrong data
	sent   atomic.Int64
}

func (s *distant) ReadCache() *readcache.Cache { return s.cache }
func (s *distant) IsRemote(format.ID) bool     { return !s.local }

func (s *distant) Get(ctx context.Context, name string, off int64, p []byte) error {
	s.sent.Add(int64(len(p)))
	err := s.memory.Get(ctx, name, off, p)
	if n, _ := format.ParseName(name); s.spoils.Load() && n.Kind == format.KindSegment && off > 0 {
		p[0]++
	}
	return err
}

// cachedDisk has a MiB of stored data, and a read cache that stays between its gateways.
type cachedDisk struct {
	*disk
	store *distant
	dir   string
	data  []byte
}

func newCachedDisk(t *testing.T) *cachedDisk {
	t.Helper()
	d := &cachedDisk{store: &distant{}, dir: filesystem.Roomy(t), data: numbered(0, 1<<20)}
	d.disk, d.store.memory = newSpace(t, 64<<20, func(o *Options) { o.Store, o.CheckpointSegments = d.store, 1 })
	d.serve(func(v *Volume) {
		if err := v.Write(t.Context(), d.data, 1<<20); err != nil {
			t.Fatal(err)
		}
		checkpoint(t, v)
	})
	return d
}

// serve runs a gateway, and returns its use of the cache and the bytes that f has taken from the store.
func (d *cachedDisk) serve(f func(*Volume)) (ReadCacheStats, int64) {
	d.store.cache = readcache.Open(readcache.Options{Dir: d.dir, Size: readcache.MinSize, Logger: slog.New(slog.DiscardHandler)})
	defer d.store.cache.Close()
	if err := d.store.cache.Err(); err != nil {
		d.t.Skipf("the temporary folder can't have a cache: %v", err)
	}
	for range 100 { // a slow store makes the cache wait longest for its own disk
		d.store.cache.NoteMiss(time.Hour)
	}
	v := d.open()
	defer kill(v)
	d.store.sent.Store(0)
	f(v)
	return v.Stats().ReadCache, d.store.sent.Load()
}

func (d *cachedDisk) readAll(v *Volume) { d.want(v, 1<<20, d.data) }

// warm runs gateways until one reads everything from the cache. A busy machine delays the cache's
// reads and writes, which then count as misses.
func (d *cachedDisk) warm() {
	d.t.Helper()
	for range 100 {
		if s, sent := d.serve(d.readAll); s.Hit == 1<<20+block && s.Missed == 0 && sent == 0 { // with a page of the map
			return
		}
	}
	d.t.Fatal("the store is still read")
}

func TestReadCacheSparesTheStore(t *testing.T) {
	t.Parallel()
	d := newCachedDisk(t)
	if s, _ := d.serve(func(v *Volume) { d.want(v, 1<<20, d.data[:5*block]) }); s.Missed != 6*block {
		t.Errorf("the first gateway: %+v", s)
	}
	d.warm()
	d.serve(func(v *Volume) {
		d.write(v, 9, 1<<20+7*block, block)
		copy(d.data[7*block:], fill(9, block))
		checkpoint(t, v)
		d.readAll(v)
	})
	d.store.local = true
	if s, sent := d.serve(d.readAll); s.Hit+s.Missed > 0 || sent < 1<<20 {
		t.Errorf("with a local copy: %+v, and %d bytes from the store", s, sent)
	}
}

func TestDamagedReadCacheIsNoDamagedStore(t *testing.T) {
	t.Parallel()
	d := newCachedDisk(t)
	d.warm()
	files, _ := filepath.Glob(filepath.Join(d.dir, "*"))
	b, err := os.ReadFile(files[0])
	if err != nil {
		t.Fatal(err)
	}
	b[len(b)-100*block]++
	if err := os.WriteFile(files[0], b, 0o600); err != nil {
		t.Fatal(err)
	}
	s, _ := d.serve(func(v *Volume) {
		if d.readAll(v); len(v.Stats().Damaged) > 0 {
			t.Errorf("damaged: %v", v.Stats().Damaged)
		}
	})
	if s.Missed == 0 {
		t.Errorf("%+v", s)
	}
}

// The cache neither takes damaged blocks nor hides damage from background reads.
func TestReadCacheIsNoCopy(t *testing.T) {
	t.Parallel()
	d := newCachedDisk(t)
	p := make([]byte, len(d.data))
	d.store.spoils.Store(true)
	d.serve(func(v *Volume) {
		if err := v.Read(t.Context(), p, 1<<20); !errors.Is(err, ErrDamaged) {
			t.Errorf("a client's read: %v", err)
		}
	})
	d.store.spoils.Store(false)
	d.warm()
	d.store.spoils.Store(true)
	d.serve(func(v *Volume) {
		if err := v.readBytes(background(t.Context()), p, 1<<20); !errors.Is(err, ErrDamaged) || bytes.Equal(p, d.data) {
			t.Errorf("a background read: %v", err)
		}
	})
}
