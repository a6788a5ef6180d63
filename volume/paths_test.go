package volume

import (
	"context"
	"math/rand/v2"
	"net"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/files/aio/aiotest"
	filesystem "github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/nbdload"
	"github.com/gravenio/graven/test/testseed"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/frontend/nbd"
	"github.com/gravenio/graven/volume/internal/fastread"
	"github.com/gravenio/graven/volume/internal/readcache"
	"github.com/gravenio/graven/volume/objects"
	"github.com/gravenio/graven/volume/objects/direct"
	"github.com/gravenio/graven/volume/objects/gather"
)

// TestEveryReadPath sends random requests through the NBD server, and compares each answer with a model. The caches of
// map and checksums hold two entries, and whatever fails leaves poison in its buffer. So a path that answers with bytes
// that it has not read, verified or decrypted is wrong at once.
func TestEveryReadPath(t *testing.T) {
	t.Parallel()
	seed := testseed.New(t)
	common := []string{"at once", "waiting", "lent", "get"}
	for place, own := range map[string][]string{
		"local":  {"page cache", "queued", "queued in part", "scattered"},
		"remote": {"gathered", "one trip"},
		"cached": {"gathered", "read cache"},
	} {
		for name, keys := range map[string]Encryption{"plain": {}, "encrypted": keysOf("k", 1), "compressed": {}} {
			t.Run(place+"-"+name, func(t *testing.T) {
				t.Parallel()
				w := newPathWorld(t, place, keys, seed)
				if name == "compressed" {
					w.compress()
				}
				w.playUntil(slices.Concat(common, own))
			})
		}
	}
}

// pathCounts counts how often each path has delivered bytes.
type pathCounts struct {
	mu     sync.Mutex
	counts map[string]int
}

func (c *pathCounts) note(path string, ran bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if ran {
		c.counts[path]++
	}
}

// rare returns the paths that have hardly run.
func (c *pathCounts) rare(paths []string) []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(paths), func(path string) bool { return c.counts[path] >= 3 })
}

func poison(p []byte) { copy(p, fill(0xee, len(p))) }

// countedDisk counts the ways from the NBD server to a volume.
type countedDisk struct {
	*Volume
	paths *pathCounts
}

func (d countedDisk) Read(ctx context.Context, p []byte, off uint64) error {
	poison(p)
	d.paths.note("waiting", true)
	return d.Volume.Read(ctx, p, off)
}

func (d countedDisk) Lend(ctx context.Context, p []byte, off uint64) (*fastread.Loan, error) {
	poison(p)
	loan, err := d.Volume.Lend(ctx, p, off)
	d.paths.note("lent", loan != nil)
	return loan, err
}

func (d countedDisk) TryReads(ctx context.Context, reads []fastread.Read, m fastread.Means) {
	for _, r := range reads {
		poison(r.P)
	}
	then, isPart := m.Then, !isWholeBlocks(reads[0].P, reads[0].Off)
	m.Then = func(ok bool) {
		d.paths.note("queued", ok && !isPart)
		d.paths.note("queued in part", ok && isPart)
		then(ok)
	}
	d.Volume.TryReads(ctx, reads, m)
	d.paths.note("at once", !m.Trip && reads[0].State == fastread.Done)
	d.paths.note("one trip", m.Trip && len(reads) > 1 && reads[0].State == fastread.Done)
}

// farStore counts the ways to a store on another host. Its gathers leave some ranges out, and get others wrong.
type farStore struct {
	objects.Store
	paths *pathCounts
	parts atomic.Int64
}

func (s *farStore) Get(ctx context.Context, name string, off int64, p []byte) error {
	poison(p)
	s.paths.note("get", !objects.IsInBackground(ctx))
	return s.Store.Get(ctx, name, off, p)
}

func (*farStore) GathersAll() bool { return true }

func (s *farStore) Gather(ctx context.Context, parts []*gather.Part) {
	for _, p := range parts {
		p.Done = s.Store.Get(ctx, p.Name.String(), p.Off, p.P) == nil
		if n := s.parts.Add(1); n%50 == 0 || !p.Done {
			poison(p.P)
			p.Done = n%100 == 0
		}
		s.paths.note("gathered", p.Done)
	}
}

type cachedFarStore struct {
	*farStore
	cache *readcache.Cache
}

func (s cachedFarStore) ReadCache() *readcache.Cache { return s.cache }
func (cachedFarStore) IsRemote(format.ID) bool       { return true }

// nearStore counts the ways to a store on this host.
type nearStore struct {
	objects.Store
	folder *objects.Folder
	paths  *pathCounts
}

func (s nearStore) Get(ctx context.Context, name string, off int64, p []byte) error {
	poison(p)
	s.paths.note("get", !objects.IsInBackground(ctx))
	return s.folder.Get(ctx, name, off, p)
}

func (s nearStore) Fetch(name string, off int64, p []byte) objects.Fetched {
	got := s.folder.Fetch(name, off, p)
	if got != objects.Done {
		poison(p)
	}
	s.paths.note("page cache", got == objects.Done)
	return got
}

func (s nearStore) Direct(name string, off int64, n int) *direct.File {
	return s.folder.Direct(name, off, n)
}

func (nearStore) GathersAll() bool { return false }

func (s nearStore) Gather(ctx context.Context, parts []*gather.Part) {
	spreadReads(ctx, s.folder, parts[0].Name.String())
	s.folder.Gather(ctx, parts)
	for _, p := range parts {
		s.paths.note("scattered", p.Done)
		if !p.Done {
			poison(p.P)
		}
	}
}

// spreadReads has a folder take its scattered reads for those of a large disk. It counts a reopened object anew.
func spreadReads(ctx context.Context, f *objects.Folder, name string) {
	for i := 0; i < 300 && f.Scattered(objects.InStream(ctx, nil), name, block, block) == nil; i++ {
		f.Forget(name)
	}
}

// pathWorld is a volume behind an NBD server, with a client.
type pathWorld struct {
	*disk
	v      *Volume
	paths  *pathCounts
	random *rand.Rand
	model  *nbdload.Model
	client *nbdload.Client
	folder string // of a local store

	compresses bool
}

func newPathWorld(t *testing.T, place string, keys Encryption, seed uint64) *pathWorld {
	w := &pathWorld{
		disk: newDisk(t), paths: &pathCounts{counts: map[string]int{}}, random: rand.New(rand.NewPCG(seed, 0)),
		model: nbdload.NewModel(testSize / nbdload.Sector),
	}
	store := w.storeAt(place)
	w.edit = func(o *Options) {
		o.Store, o.Encryption, o.SegmentBlocks = store, keys, 256
		o.AbsentAfter = time.Minute // a window has half of that; with the other tests' value, it ends in spreadReads
	}
	w.v = w.open()
	t.Cleanup(func() { kill(w.v) })
	w.v.reader.resizing.Lock()
	w.v.reader.limits.pages, w.v.reader.limits.fronts = 2, 2
	w.v.reader.resizing.Unlock()

	socket := filepath.Join(t.TempDir(), "s")
	ln, err := net.Listen("unix", socket)
	w.must(err)
	var serving sync.WaitGroup
	t.Cleanup(serving.Wait)
	serving.Go(func() {
		o := nbd.Options{Code: func(error) (nbd.Code, bool) { return nbd.ErrIO, false }, Logger: w.v.opts.Logger}
		if err := nbd.Serve(t.Context(), ln, countedDisk{w.v, w.paths}, o); err != nil {
			t.Error(err)
		}
	})
	w.must(w.model.Fill(socket, w.model.Whole()))
	w.must(w.v.pack(t.Context()))
	w.client, err = nbdload.Dial(socket)
	w.must(err)
	t.Cleanup(func() { _ = w.client.Close() })
	return w
}

func (w *pathWorld) storeAt(place string) objects.Store {
	far := &farStore{Store: &memory{objects: map[string][]byte{}}, paths: w.paths}
	switch place {
	case "remote":
		return far
	case "cached":
		o := readcache.Options{Dir: filesystem.Roomy(w.t), Size: readcache.MinSize, Logger: w.options().Logger}
		cache := readcache.Open(o)
		w.t.Cleanup(cache.Close)
		if err := cache.Err(); err != nil {
			w.t.Skipf("the temporary folder can't have a cache: %v", err)
		}
		return cachedFarStore{far, cache}
	}
	w.folder = aiotest.Dir(w.t)
	id, err := objects.CreateFolder(w.folder, "")
	w.must(err)
	folder, err := objects.OpenFolder(w.folder, id)
	w.must(err)
	w.t.Cleanup(func() { _ = folder.Close() })
	return nearStore{folder, folder, w.paths}
}

// compress has all data compressed now, and new data between some rounds.
func (w *pathWorld) compress() {
	w.compresses = true
	w.v.SetCompress(new(true))
	if left := w.compact(w.v); left.Saved < testSize/4 || left.Waiting > 0 {
		w.t.Fatalf("the data is not compressed: %+v", left)
	}
}

// playUntil plays some rounds, and more until all of these paths have run.
func (w *pathWorld) playUntil(paths []string) {
	const least, most = 150, 5000
	for round := 0; round < least || len(w.paths.rare(paths)) > 0; round++ {
		if round == most {
			w.t.Fatalf("these paths have hardly run: %q", w.paths.rare(paths))
		}
		if w.compresses && round%50 == 49 {
			w.compact(w.v)
		}
		if w.folder != "" && round%10 == 0 {
			aiotest.Uncache(w.t, w.folder)
		}
		w.must(w.model.Do(w.client, w.nextRequests()...))
		w.paths.note("read cache", w.v.Stats().ReadCache.Hit > 0)
	}
}

// nextRequests returns requests that are sent together: a change, a sequence, or small reads that lie close together.
func (w *pathWorld) nextRequests() (all []*nbdload.Request) {
	const near, long = 2048, 256 // sectors
	base := w.random.Uint64N(w.model.Whole().End/near-1) * near
	some := func(most uint64) nbdload.Sectors {
		unit := []uint64{1, nbdload.BlockSectors, nbdload.BlockSectors}[w.random.IntN(3)]
		first := base + w.random.Uint64N(near/unit)*unit
		return nbdload.Sectors{First: first, End: first + (1+w.random.Uint64N(most/unit))*unit}
	}
	switch n := w.random.IntN(20); {
	case n == 0:
		return append(all, w.model.Request(nbdload.Trim, some(long)))
	case n < 6:
		return append(all, w.model.Request(nbdload.Write, some(2*long)))
	case n < 8:
		for first := base; first < base+2*near; first += long {
			read := w.model.Request(nbdload.Read, nbdload.Sectors{First: first, End: first + long})
			w.must(w.model.Do(w.client, read))
		}
	}
	for range 1 + w.random.IntN(8) {
		all = append(all, w.model.Request(nbdload.Read, some(3*nbdload.BlockSectors)))
	}
	return all
}
