package volume

import (
	"context"
	"flag"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/test/testseed"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

var steadyGiB = flag.Uint64("steady-gib", 0, "run TestSteadyHeap on a disk of this size; it takes about 10 s for each GiB")

// hollow is a store for a disk of zeroes, outside of the heap. It keeps only the front and the
// directory of objects with blocks, in sparse files.
type hollow struct {
	objects.Store
	dir string
}

func (h hollow) Put(ctx context.Context, name string, b []byte) error {
	const front = 3 * frontMemory
	tail := len(b) - format.MaxTail
	if tail < front || !strings.Contains(name, "/s/") && !strings.Contains(name, "/m/") {
		return h.Store.Put(ctx, name, b)
	}
	if err := h.Store.Put(ctx, name, b[:front]); err != nil {
		return err
	}
	f, err := os.OpenFile(filepath.Join(h.dir, name), os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = io.NewOffsetWriter(f, int64(tail)).Write(b[tail:])
	return err
}

func liveHeap() uint64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}

// The heap of a full disk under 5,000 random writes a second, until the disk is overwritten twice, and then under reads.
func TestSteadyHeap(t *testing.T) {
	if *steadyGiB == 0 {
		t.Skip("needs -steady-gib")
	}
	size, dir, rng := *steadyGiB<<30, t.TempDir(), rand.New(rand.NewPCG(testseed.New(t), 0))
	id, err := objects.CreateFolder(dir, "")
	if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		folder, err := objects.OpenFolder(dir, id)
		if err != nil {
			t.Fatal(err)
		}
		defer folder.Close()
		d, _ := newSpace(t, size, func(o *Options) { o.Store = hollow{folder, dir} })
		before, v, zeroes := liveHeap(), d.open(), make([]byte, 1<<20)
		defer kill(v)
		write := func(n, off uint64, pause time.Duration) {
			if err := v.Write(t.Context(), zeroes[:n], off); err != nil {
				t.Fatal(err)
			}
			time.Sleep(pause)
		}
		for off := uint64(0); off < size; off += 1 << 20 {
			write(1<<20, off, 10*time.Millisecond)
		}
		const rounds, sampleEvery = 8, 8 << 10
		for round := range rounds {
			most := uint64(0)
			for i := range 2 * size / block / rounds {
				if write(block, rng.Uint64N(size/block)*block, 200*time.Microsecond); i%sampleEvery == 0 {
					most = max(most, liveHeap()-before)
				}
			}
			t.Logf("round %d: at most %d MiB; now %+v", round, most>>20, v.memory())
			if most > usualMemory {
				t.Error("that is more than a gateway plans with")
			}
		}
		time.Sleep(5 * time.Minute)
		runtime.GC() // the second collection empties the pools
		rested := liveHeap()
		for range size / block / 16 {
			d.want(v, rng.Uint64N(size/block)*block, zeroes[:block])
		}
		t.Logf("reads all over the disk add %d MiB", (max(liveHeap(), rested)-rested)>>20)
	})
}
