package readcache

import (
	"bytes"
	"errors"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"
	"golang.org/x/sys/unix"
	"golang.org/x/time/rate"

	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/volume/format"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// open returns a cache on a file system with plenty of room. Each cache has its own descriptor, like a process.
func open(t *testing.T, dir string, changes ...func(*writer)) *Cache {
	t.Helper()
	c := newCache()
	c.patience, c.limit = time.Minute, rate.NewLimiter(rate.Inf, 0)
	w := &writer{Options: Options{dir, MinSize, slog.New(slog.DiscardHandler)}, cache: c, retry: time.Millisecond}
	w.space = func(*file) (free, total uint64, err error) { return 1 << 40, 1 << 40, nil }
	for _, change := range changes {
		change(w)
	}
	c.start(w)
	t.Cleanup(func() { c.Close(); <-c.ended })
	await.Until(t, "the cache is open", func() bool { return c.table.Load() != nil || c.Err() != nil })
	return c
}

// runOf returns blocks of a segment. Their content depends on the segment and the block.
func runOf(segment uint64, first, blocks int) Run {
	r := Run{Ref: format.SegmentRef(segment, first), P: make([]byte, blocks*block)}
	r.Name = format.Name{Volume: format.ID{1}, Kind: format.KindSegment, Number: format.Number{Number: segment, Term: format.Term{Epoch: 1, Nonce: 7}}}
	for i := range blocks {
		_, _ = rand.NewChaCha8([32]byte{byte(segment), byte(segment >> 8), byte(first + i), byte((first + i) >> 8)}).Read(r.P[i*block:][:64])
	}
	return r
}

// keep returns when the writer has handled a run.
func keep(t *testing.T, c *Cache, r Run) {
	t.Helper()
	c.Keep(r)
	await.Until(t, "the run is written", func() bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		return c.queued == 0
	})
}

// found returns how many blocks of a run the cache returns, and checks their bytes.
func found(t *testing.T, c *Cache, want Run) int {
	t.Helper()
	p := make([]byte, len(want.P))
	runs := []Run{{want.Name, want.Ref, p}}
	c.Read(runs, true)
	n := len(p) - len(runs[0].P)
	if !bytes.Equal(p[:n], want.P[:n]) || runs[0].Ref != want.Ref.Plus(uint64(n/block)) {
		t.Errorf("the cache has returned wrong blocks for %v", want.Ref)
	}
	return n / block
}

func wantFound(t *testing.T, c *Cache, r Run, want int) {
	t.Helper()
	if got := found(t, c, r); got != want {
		t.Errorf("the cache has %d blocks from %v on, want %d", got, r.Ref, want)
	}
}

func sizeIn(t *testing.T, dir string) int64 {
	t.Helper()
	info, err := os.Stat(pathIn(dir))
	must(t, err)
	return info.Size()
}

func TestBlocksAreShared(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "new")
	a, b := open(t, dir), open(t, dir)
	keep(t, a, runOf(1, 1900, 100))
	keep(t, a, runOf(2, 0, 1))
	keep(t, b, runOf(1, 2000, 48))
	wantFound(t, b, runOf(1, 1950, 98), 98)
	wantFound(t, b, runOf(2, 0, 5), 1)
	wantFound(t, b, runOf(1, 1899, 1), 0)
	before := sizeIn(t, dir)
	if keep(t, b, runOf(1, 1900, 100)); sizeIn(t, dir) != before {
		t.Error("blocks were stored twice")
	}
	a.Close()
	b.Close()
	wantFound(t, open(t, dir), runOf(1, 1900, 148), 148)
	for _, path := range []string{dir, pathIn(dir)} {
		if info, err := os.Stat(path); err != nil || info.Mode().Perm()&0o077 != 0 {
			t.Errorf("%s is open to other users: %v", path, err)
		}
	}
}

func TestTheWholeNameCounts(t *testing.T) {
	t.Parallel()
	c := open(t, t.TempDir())
	keep(t, c, runOf(1, 0, 1))
	for _, change := range []func(*Run){
		func(r *Run) { r.Name.Volume[15]++ },
		func(r *Run) { r.Name.Kind = format.KindMerged },
		func(r *Run) { r.Name.Number.Number++ },
		func(r *Run) { r.Name.Epoch++ },
		func(r *Run) { r.Name.Nonce++ },
		func(r *Run) { r.Ref = format.SegmentRef(2, 0) },
		func(r *Run) { r.Ref = format.PageRef(1, 0) },
	} {
		r := runOf(1, 0, 1)
		change(&r)
		wantFound(t, c, r, 0)
	}
}

func TestConcurrentWritersKeepTheBound(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	c := open(t, dir)
	keep(t, c, runOf(1000, 0, 256))
	var wg sync.WaitGroup
	for i := range uint64(3) {
		other := open(t, dir)
		wg.Go(func() {
			for k := range uint64(24) {
				keep(t, other, runOf(1+i*24+k, 0, 256))
				found(t, other, runOf(1000, 0, 256))
			}
		})
	}
	wg.Wait()
	kept := 0
	for i := range uint64(72) {
		kept += found(t, c, runOf(1+i, 0, 256))
	}
	if size := sizeIn(t, dir); size > MinSize || kept*block < MinSize*8/10 {
		t.Errorf("the file has %d bytes, and %d blocks", size, kept)
	}
	wantFound(t, c, runOf(1000, 0, 256), 0)
}

func TestDamageIsAMiss(t *testing.T) {
	t.Parallel()
	overwrite := func(b []byte, off int64, f *file) error { _, err := f.WriteAt(b, off); return err }
	r := runOf(1, 0, 8)
	for name, tc := range map[string]struct {
		damage func(dir string, tb *table) error
		left   int
	}{
		"a bit":     {func(_ string, tb *table) error { return overwrite([]byte{1}, tb.slotOffset(3)+999, tb.file) }, 3},
		"moved":     {func(_ string, tb *table) error { return overwrite(r.P[:block], tb.slotOffset(1), tb.file) }, 1},
		"truncated": {func(_ string, tb *table) error { return tb.file.Truncate(100) }, 0},
		"header":    {func(_ string, tb *table) error { return overwrite([]byte("junk"), 0, tb.file) }, 8},
		"removed":   {func(dir string, _ *table) error { return os.RemoveAll(dir) }, 8},
		"extended":  {func(_ string, tb *table) error { return tb.file.Truncate(2 * MinSize) }, 8},
		"another block's entry": {func(_ string, tb *table) error {
			b, at := make([]byte, bucketSize), tb.addressOf(&r).buckets
			return errors.Join(tb.file.read(b, at), overwrite(b, at+2*bucketSize, tb.file))
		}, 2},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := filepath.Join(t.TempDir(), "cache")
			c := open(t, dir)
			keep(t, c, r)
			must(t, tc.damage(dir, c.table.Load()))
			wantFound(t, c, r, tc.left)
			keep(t, c, r)
			wantFound(t, open(t, dir), r, 8)
			if sizeIn(t, dir) > MinSize {
				t.Error("the file is too large")
			}
		})
	}
}

func TestTheLastSizeCounts(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	first := open(t, dir, func(w *writer) { w.Size = 2 * MinSize })
	keep(t, first, runOf(1, 0, 1))
	second := open(t, dir)
	keep(t, first, runOf(2, 0, 1))
	if wantFound(t, second, runOf(2, 0, 1), 1); first.table.Load().slots != slotsFor(MinSize) {
		t.Error("the first gateway has kept its size")
	}
}

func TestOnlyAPrivateFileIsUsed(t *testing.T) {
	t.Parallel()
	for name, prepare := range map[string]func(other, path string) error{
		"readable":  func(other, path string) error { return errors.Join(os.Chmod(other, 0o644), os.Rename(other, path)) },
		"a symlink": os.Symlink,
		"a link":    os.Link,
	} {
		dir := t.TempDir()
		other := filepath.Join(dir, "other")
		must(t, os.WriteFile(other, []byte("text"), 0o600))
		must(t, prepare(other, pathIn(dir)))
		c := open(t, dir)
		if keep(t, c, runOf(1, 0, 1)); c.Err() == nil || sizeIn(t, dir) != 4 {
			t.Errorf("%s: the file was used: %v", name, c.Err())
		}
		must(t, os.Remove(pathIn(dir)))
		if keep(t, c, runOf(1, 0, 1)); c.Err() != nil || found(t, c, runOf(1, 0, 1)) != 1 {
			t.Errorf("%s: the cache has not recovered: %v", name, c.Err())
		}
	}
}

func TestRoomIsLeft(t *testing.T) {
	t.Parallel()
	const total = 1000 << 20
	var free atomic.Uint64
	free.Store(total)
	dir := t.TempDir()
	c := open(t, dir, func(w *writer) {
		w.space = func(*file) (_, _ uint64, _ error) { return free.Load(), total, nil }
	})
	keep(t, c, runOf(1, 0, 16))
	before := sizeIn(t, dir)
	free.Store(total/10 - 1)
	if keep(t, c, runOf(2, 0, 16)); sizeIn(t, dir) != before || found(t, c, runOf(2, 0, 16)) != 16 {
		t.Error("the file has grown into the reserve, or has not reused its slots")
	}
	free.Store(total/20 - 1)
	if keep(t, c, runOf(3, 0, 16)); sizeIn(t, dir) != 0 || !errors.Is(c.Err(), errNoRoom) {
		t.Errorf("the file was not emptied: %v", c.Err())
	}
	free.Store(total)
	keep(t, c, runOf(3, 0, 16))
	wantFound(t, c, runOf(3, 0, 16), 16)
}

func TestASlowDiskIsLeftAlone(t *testing.T) {
	t.Parallel()
	var reads atomic.Int64
	var hangs atomic.Bool
	release := make(chan struct{})
	defer close(release)
	c := open(t, t.TempDir(), func(w *writer) {
		w.cache.readNow = func(*file, []byte, int64) error { return errCold }
		w.cache.readLate = func(f *file, p []byte, off int64) error {
			if hangs.Load() {
				reads.Add(1)
				<-release
			}
			return f.read(p, off)
		}
	})
	r := runOf(1, 0, 4)
	keep(t, c, r)
	wantFound(t, c, r, 4)
	hangs.Store(true)
	c.Read([]Run{runOf(1, 0, 4)}, false)
	c.patience = time.Microsecond
	for range 100 {
		wantFound(t, c, r, 0)
	}
	if await.Until(t, "a read has begun", func() bool { return reads.Load() > 0 }); reads.Load() != 1 {
		t.Errorf("%d reads wait for the disk", reads.Load())
	}
}

func TestPatienceFollowsTheStore(t *testing.T) {
	t.Parallel()
	c := newCache()
	for _, tc := range []struct{ store, want time.Duration }{{20 * time.Millisecond, 20 * time.Millisecond}, {time.Hour, maxPatience}, {time.Microsecond, patience}} {
		for range 200 {
			c.NoteMiss(tc.store)
		}
		if got := c.patienceFor(block).Round(time.Millisecond); got != tc.want {
			t.Errorf("with a store that takes %v, a read waits for %v", tc.store, got)
		}
	}
}

// A gateway that is suspended while it writes stops neither readers nor Keep, and the queue stays bounded.
func TestALockedFile(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	c := open(t, dir)
	keep(t, c, runOf(1, 0, 1))
	suspended, err := openFile(dir)
	must(t, err)
	defer suspended.Close()
	must(t, suspended.flock(unix.LOCK_EX))
	for range 3 {
		c.Keep(runOf(2, 0, 1024))
	}
	c.mu.Lock()
	if c.queued > maxQueued {
		t.Errorf("%d bytes are queued", c.queued)
	}
	c.mu.Unlock()
	wantFound(t, c, runOf(1, 0, 1), 1)
	wantFound(t, c, runOf(2, 0, 1), 0)
	must(t, suspended.flock(unix.LOCK_UN))
}

func TestAMissIsFetchedOnce(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	a, b := open(t, dir), open(t, dir)
	b.claimTime = time.Minute
	want := runOf(1, 0, 64)
	missing := func() []Run { return []Run{{want.Name, want.Ref, make([]byte, len(want.P))}} }
	done := a.Claim(t.Context(), missing())
	b.Claim(t.Context(), []Run{runOf(1, 64, 64)})() // other blocks
	runs := missing()
	p := runs[0].P
	var wg sync.WaitGroup
	wg.Go(func() {
		a.Keep(want)
		done()
	})
	b.Claim(t.Context(), runs)()
	if b.claimsFrom.Load() != nil || len(runs[0].P) == 0 && !bytes.Equal(p, want.P) {
		t.Error("a claim was not released, or the blocks are wrong")
	}
	wg.Wait()

	// A gateway that is suspended with a claim delays one read, which then takes what the cache has.
	stuck := []Run{runOf(2, 0, 64)}
	defer a.Claim(t.Context(), stuck)()
	keep(t, a, runOf(2, 0, 10))
	b.claimTime = 0
	if b.Claim(t.Context(), stuck)(); b.claimsFrom.Load() == nil || len(stuck[0].P) != 54*block {
		t.Errorf("the claim was not noticed, or %d bytes are left", len(stuck[0].P))
	}
}

func FuzzHeader(f *testing.F) {
	f.Add((&header{slots: slotsFor(MinSize), next: 5}).encode())
	f.Add((&header{}).encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		if h, ok := decodeHeader(b); ok && (h.slots == 0 || (&table{slots: h.slots}).slotOffset(max(h.slots, h.next)) > MaxSize) {
			t.Errorf("%+v was accepted", h)
		}
	})
}
