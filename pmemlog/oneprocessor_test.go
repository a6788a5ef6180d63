package pmemlog_test

import (
	"errors"
	"path/filepath"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/internal/files/aio/aiotest"
	"github.com/gravenio/graven/pmemlog"
	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/test/disk"
)

// withOneProcessor has files synced by AIO. Its test must not be parallel.
func withOneProcessor(t *testing.T) {
	t.Helper()
	aiotest.Stall(t)()
	before := runtime.GOMAXPROCS(1)
	t.Cleanup(func() { runtime.GOMAXPROCS(before) })
}

func TestSubmittedSyncIsWritten(t *testing.T) {
	withOneProcessor(t)
	syncIsWritten(t)
}

// Nothing is acknowledged before the completion, and writes go on. What was acknowledged survives a power cut.
func TestLateCompletionOfASync(t *testing.T) {
	withOneProcessor(t)
	medium := filepath.Join(t.TempDir(), "disk")
	folder := disk.Ext4On(t, disk.Loop(t, medium, 16<<20))
	p := get[*pmemlog.Pool](t)(pmemlog.CreateFilePool(filepath.Join(folder, "pool"), fileOptions(4<<20)))
	defer p.Close()
	r := get[*pmemlog.Replica](t)(p.Create(spec(1, 64<<10)))
	w := openWriter(t, r, 1)
	w.appendNow(100)
	before := w.chain.LSN

	resume := aiotest.Stall(t)
	defer resume()
	flushed := make(chan uint64, 1)
	w.append(5000)
	first := w.chain.LSN
	go func() {
		durable, _ := w.s.Flush()
		flushed <- durable
	}()
	for range 100 { // the only processor runs the flush until that waits
		runtime.Gosched()
	}
	w.append(5000)
	if durable := r.Info().Durable; durable != before || len(flushed) > 0 {
		t.Fatalf("LSN %d is durable before the sync has completed, want %d", durable, before)
	}
	resume()
	if durable := <-flushed; durable != first {
		t.Fatalf("the flush has acknowledged LSN %d, want %d: it covers no later write", durable, first)
	}

	disk.ShutDown(t, folder)
	after := get[*pmemlog.Pool](t)(pmemlog.OpenFilePool(filepath.Join(disk.Ext4AfterPowerCut(t, medium), "pool")))
	defer after.Close()
	r = get[*pmemlog.Replica](t)(after.Replica(id(1)))
	if rep := get[format.Report](t)(r.Attach(false).Fence(term(2))); rep.Tail < first {
		t.Errorf("after a power cut the log ends at LSN %d, but %d was acknowledged", rep.Tail, first)
	}
}

func TestFailedCompletionPoisonsThePool(t *testing.T) {
	withOneProcessor(t)
	folder := disk.Ext4(t, 16<<20)
	p := get[*pmemlog.Pool](t)(pmemlog.CreateFilePool(filepath.Join(folder, "pool"), fileOptions(4<<20)))
	defer p.Close()
	w := openWriter(t, get[*pmemlog.Replica](t)(p.Create(spec(1, 64<<10))), 1)
	w.append(100)
	disk.ShutDown(t, folder)
	if _, err := w.s.Flush(); !errors.Is(err, pmemlog.ErrPoisoned) || !errors.Is(p.Failure(), unix.EIO) {
		t.Errorf("%v, and the pool says %v; want it to have failed", err, p.Failure())
	}
}
