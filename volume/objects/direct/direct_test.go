package direct

import (
	"bytes"
	"errors"
	"os"
	"testing"
	"time"

	"go.uber.org/goleak"
	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/internal/files/aio"
	"github.com/gravenio/graven/internal/files/aio/aiotest"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/disk"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	unit   = aio.Unit
	blocks = 600
)

// open returns an uncached file in which each byte is the number of its block.
func open(t *testing.T, dir string) (*File, error) {
	t.Helper()
	b := make([]byte, blocks*unit)
	for i := range b {
		b[i] = byte(i / unit)
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	if err := root.WriteFile("object", b, 0o600); err != nil {
		t.Fatal(err)
	}
	aiotest.Uncache(t, dir)
	f, err := new(Disk).Open(root, "object")
	if err == nil {
		t.Cleanup(func() { f.Close() })
	}
	return f, err
}

func newFile(t *testing.T) *File {
	t.Helper()
	f, err := open(t, aiotest.Dir(t))
	if err != nil {
		t.Fatal(err)
	}
	return f
}

// add adds the read of a block. The result waits for its end, and reports whether it has succeeded.
func add(t *testing.T, b *Batch, f *File, block int64) (p []byte, wait func() bool) {
	t.Helper()
	p, ended := bytes.Repeat([]byte{0xee}, unit), make(chan bool, 1)
	b.Add(f, block*unit, p, func(ok bool) { ended <- ok })
	return p, func() bool {
		t.Helper()
		ok, want := <-ended, byte(0xee)
		if ok {
			want = byte(block)
		}
		if bytes.Count(p, []byte{want}) != unit {
			t.Errorf("block %d has the byte %#x, and ok is %v", block, p[0], ok)
		}
		return ok
	}
}

func TestFailedReadsDisturbNoOthers(t *testing.T) {
	t.Parallel()
	f, closed := newFile(t), newFile(t)
	if err := os.Truncate(f.Name(), 9*unit+100); err != nil {
		t.Fatal(err)
	}
	var b Batch
	aiotest.Uncache(t, f.Name()) // or else the dirty page fails the read
	_, first := add(t, &b, f, 1)
	_, evicted := add(t, &b, closed, 2)
	_, short := add(t, &b, f, 9)
	_, last := add(t, &b, f, 3)
	_ = closed.Close()
	b.Submit()
	if got := [...]bool{first(), evicted(), short(), last()}; got != [...]bool{true, false, false, true} || !f.CanQueue(0, unit) {
		t.Errorf("the reads have succeeded: %v; further reads are queued: %v", got, f.CanQueue(0, unit))
	}
}

func TestDeletionAndCloseDuringARead(t *testing.T) {
	f := newFile(t)
	resume := aiotest.Stall(t)
	var b Batch
	_, wait := add(t, &b, f, 7)
	b.Submit()
	if err := errors.Join(os.Remove(f.Name()), f.Close()); err != nil {
		t.Fatal(err)
	}
	if resume(); !wait() {
		t.Error("the read has failed")
	}
}

func TestReadThatHangsIsGivenUp(t *testing.T) {
	f, other := newFile(t), newFile(t)
	resume := aiotest.Stall(t)
	var b Batch
	p, wait := add(t, &b, f, 7)
	b.Submit()
	if ok := wait(); ok || !f.disk.Hangs() || f.CanQueue(0, unit) || !other.CanQueue(0, unit) {
		t.Errorf("ok %v, hangs %v; reads are queued: %v, on another disk: %v", ok, f.disk.Hangs(), f.CanQueue(0, unit), other.CanQueue(0, unit))
	}
	resume()
	await.Until(t, "reads are queued again", func() bool { return f.CanQueue(0, unit) })
	if p[0] != 0xee {
		t.Error("the late completion has written to the caller's buffer")
	}
}

// A disk with larger blocks fails an aligned read as this one fails an unaligned read.
func TestRefusalEndsQueueing(t *testing.T) {
	t.Parallel()
	f := newFile(t)
	var b Batch
	ended := make(chan bool, 1)
	b.Add(f, 1, make([]byte, unit), func(ok bool) { ended <- ok })
	if b.Submit(); <-ended || f.CanQueue(0, unit) {
		t.Error("the read has succeeded, or further reads are queued")
	}
}

func TestOnlyColdRangesAreReadDirectly(t *testing.T) {
	t.Parallel()
	f := newFile(t)
	if !f.IsCold(5*unit, unit) || f.IsCold(5*unit, unit) || !f.IsCold(6*unit, unit) {
		t.Error("a first read must be cold, and a repeated read must not")
	}
	if f.recent.since = time.Now().Add(-recentTime); !f.IsCold(5*unit, unit) {
		t.Error("a read is remembered for too long")
	}
	if f.IsCold(blocks*unit, unit) || f.IsCold(-unit, unit) {
		t.Error("a range outside of the file is cold")
	}
	cached, err := os.OpenFile(f.Name(), os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer cached.Close()
	if _, err := cached.Write(make([]byte, 512*unit)); err != nil {
		t.Fatal(err)
	}
	for i := range int64(2 * probeEvery) {
		if f.IsCold((10+i)*unit, unit) && i >= probeEvery {
			t.Errorf("read %d of a cached block is cold", i)
		}
	}
	if f.IsCold(0, 512*unit) || !f.IsCold(unit, 560*unit) {
		t.Error("a range must be cold unless all of it is cached")
	}
}

// Each pass reads all blocks. A read that is not cold puts its block into the cache.
func TestRepeatedReadsFillTheCacheOnlyWhileThatPays(t *testing.T) {
	t.Parallel()
	for _, isEvicted := range []bool{true, false} {
		f := newFile(t)
		cached, err := os.Open(f.Name())
		if err != nil {
			t.Fatal(err)
		}
		defer cached.Close()
		if err := unix.Fadvise(int(cached.Fd()), 0, 0, unix.FADV_RANDOM); err != nil {
			t.Fatal(err)
		}

		var cold int
		for range 12 {
			f.disk.admission.earned, f.recent.since = time.Now().Add(time.Hour), time.Now() // no time passes
			if cold = 0; isEvicted {
				aiotest.Uncache(t, f.Name())
			}
			for block := range int64(blocks) {
				if f.IsCold(block*unit, unit) {
					cold++
				} else if _, err := cached.ReadAt(make([]byte, unit), block*unit); err != nil {
					t.Fatal(err)
				}
			}
		}
		if (isEvicted && cold < blocks*95/100) || (!isEvicted && cold > 0) {
			t.Errorf("%d of %d reads of the last pass are direct; blocks are evicted: %t", cold, blocks, isEvicted)
		}
	}
}

func TestOtherFileSystemsQueueNothing(t *testing.T) {
	t.Parallel()
	for _, dir := range []string{disk.Ramfs(t), disk.Tmpfs(t, 8<<20)} {
		if f, err := open(t, dir); err != nil && !errors.Is(err, unix.EINVAL) || err == nil && f.CanQueue(0, unit) {
			t.Errorf("%s: %v", dir, err)
		}
	}
}

func TestOpenFilesAreCountedOnce(t *testing.T) {
	before := opened.Load()
	f := newFile(t)
	opened.Add(maxOpen)
	full := !HasRoom()
	opened.Add(-maxOpen)
	during := opened.Load()
	_ = f.Close()
	_ = f.Close()
	if !full || during != before+1 || opened.Load() != before {
		t.Errorf("full: %v; %d files, then %d, then %d", full, before, during, opened.Load())
	}
}
