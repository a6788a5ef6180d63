package aio

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/disk"
)

func TestMain(m *testing.M) {
	disk.Temp()
	goleak.VerifyTestMain(m)
}

type result struct {
	n   int
	err error
}

// awaited returns an operation whose result arrives on a channel.
func awaited(op Op) (*Op, <-chan result) {
	done := make(chan result, 1)
	op.Done = func(n int, err error) { done <- result{n, err} }
	return &op, done
}

func begin(t *testing.T, q *queue, op Op) <-chan result {
	t.Helper()
	o, done := awaited(op)
	if n, err := q.submit([]*Op{o}); n != 1 || err != nil {
		t.Fatalf("%d operations have begun: %v", n, err)
	}
	return done
}

const blocks = 8

// numbered returns a file with O_DIRECT in which each byte is the number of its block, and a queue that can read it.
func numbered(t *testing.T) (*os.File, *queue) {
	t.Helper()
	f, err := os.OpenFile(filepath.Join(t.TempDir(), "f"), os.O_RDWR|os.O_CREATE|syscall.O_DIRECT, 0o600)
	if err != nil {
		disk.Lacks(t, "O_DIRECT: %v", err)
	}
	t.Cleanup(func() { f.Close() })
	b := Aligned(blocks * Unit)
	for i := range b {
		b[i] = byte(i / Unit)
	}
	if _, err := f.Write(b); err != nil {
		t.Fatal(err)
	}
	q := &queue{create: newContext}
	op, done := awaited(Op{File: f, Buf: b})
	if _, err := q.submit([]*Op{op}); err != nil {
		disk.Lacks(t, "%v", err)
	}
	<-done
	return f, q
}

// stall keeps the completing goroutine in a callback, until the returned function is called.
func stall(t *testing.T, q *queue, f *os.File) (resume func()) {
	t.Helper()
	entered, resumed := make(chan struct{}), make(chan struct{})
	if _, err := q.submit([]*Op{{Kind: Sync, File: f, Done: func(int, error) { close(entered); <-resumed }}}); err != nil {
		t.Fatal(err)
	}
	<-entered
	return func() { close(resumed) }
}

func TestSyncAndRead(t *testing.T) {
	t.Parallel()
	f, q := numbered(t)
	written, read := Aligned(2*Unit), Aligned(2*Unit)
	copy(written[Unit-2:], "across")
	if _, err := f.WriteAt(written, Unit); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		op   Op
		want result
	}{
		{Op{Kind: Sync}, result{}},
		{Op{Kind: Read, Buf: read, Off: Unit, Prompt: true}, result{n: 2 * Unit}},
		{Op{Kind: Read, Buf: Aligned(2 * Unit), Off: (blocks - 1) * Unit}, result{n: Unit}},
		{Op{Kind: Read, Buf: Aligned(Unit), Off: 1}, result{err: syscall.EINVAL}},
	} {
		c.op.File = f
		if got := <-begin(t, q, c.op); got != c.want {
			t.Errorf("kind %d at %d: %v, want %v", c.op.Kind, c.op.Off, got, c.want)
		}
	}
	if !bytes.Equal(read, written) {
		t.Error("the read lacks what was written")
	}
}

func TestConcurrentReadsGetTheirOwnBlocks(t *testing.T) {
	t.Parallel()
	f, q := numbered(t)
	var wg sync.WaitGroup
	for i := range blocks {
		wg.Go(func() {
			op, done := awaited(Op{File: f, Buf: Aligned(Unit), Off: int64(i) * Unit})
			for range maxInFlight { // several laps of the ring
				clear(op.Buf)
				if _, err := q.submit([]*Op{op}); err != nil {
					t.Error(err)
					return
				}
				if got := <-done; got != (result{n: Unit}) || op.Buf[Unit-1] != byte(i) {
					t.Errorf("block %d: %v, with the bytes of block %d", i, got, op.Buf[Unit-1])
				}
			}
		})
	}
	wg.Wait()
}

func TestFileMayBeClosedAndRemovedAfterSubmit(t *testing.T) {
	t.Parallel()
	f, q := numbered(t)
	b := Aligned(Unit)
	done := begin(t, q, Op{File: f, Buf: b, Off: 3 * Unit})
	if err := errors.Join(f.Close(), os.Remove(f.Name())); err != nil {
		t.Fatal(err)
	}
	if got := <-done; got != (result{n: Unit}) || b[0] != 3 {
		t.Errorf("%v, with the bytes of block %d", got, b[0])
	}
}

func TestBatchEndsAtARefusedOperation(t *testing.T) {
	t.Parallel()
	f, q := numbered(t)
	closed, _ := numbered(t)
	writeOnly, err := os.OpenFile(f.Name(), os.O_WRONLY, 0)
	if err = errors.Join(err, closed.Close()); err != nil {
		t.Fatal(err)
	}
	defer writeOnly.Close()
	never := func(int, error) { t.Error("an operation that has not begun has completed") }
	for _, bad := range []*os.File{closed, writeOnly, nil} {
		first, done := awaited(Op{File: f, Buf: Aligned(Unit)})
		n, err := q.submit([]*Op{first, {File: bad, Buf: Aligned(Unit), Done: never}, {Kind: Sync, File: f, Done: never}})
		if n != 1 || !errors.Is(err, ErrRefused) {
			t.Fatalf("%d operations have begun: %v", n, err)
		}
		<-done
	}
	awaitRetired(t, q)
}

func awaitRetired(t *testing.T, q *queue) {
	t.Helper()
	await.Until(t, "the completing goroutine ends", func() bool {
		q.mu.Lock()
		defer q.mu.Unlock()
		return !q.completing
	})
}

func TestIdleQueueHasNoGoroutineAndStillWorks(t *testing.T) {
	t.Parallel()
	f, q := numbered(t)
	awaitRetired(t, q)
	if got := <-begin(t, q, Op{Kind: Sync, File: f}); got.err != nil {
		t.Error(got.err)
	}
}

// The other queue begins later, and has no reason to stay: its two timers outlast any that the first might have.
func TestGoroutineThatStaysHasNoTimer(t *testing.T) {
	t.Parallel()
	f, q := numbered(t)
	q.stay(1)
	<-begin(t, q, Op{Kind: Sync, File: f})
	_, other := numbered(t)
	awaitRetired(t, other)
	q.mu.Lock()
	if !q.completing || !q.used {
		t.Error("a timer has woken the goroutine")
	}
	q.mu.Unlock()
	q.stay(-1)
	awaitRetired(t, q)
}

func TestGoroutineStaysWhileAnOperationIsInFlight(t *testing.T) {
	t.Parallel()
	q := &queue{slots: make([]slot, 2), free: []uint64{0}}
	if q.retire() {
		t.Error("it has ended")
	}
}

func TestFullContextRefusesAndRecovers(t *testing.T) {
	t.Parallel()
	f, q := numbered(t)
	resume := stall(t, q, f)
	var left sync.WaitGroup
	ops := make([]*Op, maxInFlight+1)
	for i := range ops {
		ops[i] = &Op{File: f, Buf: Aligned(Unit), Done: func(int, error) { left.Done() }}
	}
	n, err := q.submit(ops)
	if n < share || n > maxInFlight || !errors.Is(err, ErrRefused) || !errors.Is(err, syscall.EAGAIN) {
		t.Errorf("%d operations have begun: %v", n, err)
	}
	left.Add(n)
	resume()
	left.Wait()
	<-begin(t, q, Op{Kind: Sync, File: f})
}

type flushes chan struct{}

func (f flushes) Flush() { f <- struct{}{} }

func TestOperationsThatCompleteTogetherAreFlushedOnce(t *testing.T) {
	t.Parallel()
	f, q := numbered(t)
	resume := stall(t, q, f)
	flushed := make(flushes, 3)
	for range cap(flushed) {
		begin(t, q, Op{Kind: Sync, File: f, Flusher: flushed})
	}
	await.Until(t, "all events are in the ring", func() bool {
		r := q.context.ring
		return int((r.tail.Load()+r.size-r.head.Load())%r.size) == cap(flushed)
	})
	resume()
	awaitRetired(t, q)
	if len(flushed) != 1 {
		t.Errorf("%d flushes", len(flushed))
	}
}

func TestRefusedContextIsTriedAgainOnlyLater(t *testing.T) {
	t.Parallel()
	tries := 0
	q := &queue{create: func() (*kernelContext, error) { tries++; return nil, syscall.ENOSYS }}
	for i, want := range []int{1, 1, 2} {
		if i == 2 {
			q.refused = time.Now().Add(-retryAfter)
		}
		if n, err := q.submit([]*Op{{File: os.Stdin}}); n != 0 || !errors.Is(err, ErrRefused) || !errors.Is(err, syscall.ENOSYS) || tries != want {
			t.Errorf("%d operations have begun after %d tries, want 0 after %d: %v", n, tries, want, err)
		}
	}
}

func TestHalfOfTheHostsLimitIsLeft(t *testing.T) {
	t.Parallel()
	for used, ok := range map[string]bool{"0\n": true, "32704\n": true, "32705\n": false} {
		dir := t.TempDir()
		if err := checkShare(dir); err != nil {
			t.Errorf("without the files: %v", err)
		}
		for name, text := range map[string]string{"aio-nr": used, "aio-max-nr": "65536\n"} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), fs.ModePerm); err != nil {
				t.Fatal(err)
			}
		}
		if err := checkShare(dir); (err == nil) != ok {
			t.Errorf("with %q in use: %v", used, err)
		}
	}
}

func TestBuffersAreAlignedAndApart(t *testing.T) {
	t.Parallel()
	for _, size := range []int{Unit, 5 * Unit, 1<<20 + 64, 1 << 20, 8<<20 + Unit} {
		if b := Aligned(size); len(b) != size || !IsAligned(b[:Unit], 0) {
			t.Errorf("Aligned(%d) has %d bytes at %p", size, len(b), b)
		}
		pool := Pool{Size: size}
		var all [3]*Buffer
		for i := range all {
			all[i] = pool.Get()
			copy(all[i].Bytes, bytes.Repeat([]byte{byte(i)}, size))
		}
		runtime.GC()
		for i, b := range all {
			if !IsAligned(b.Bytes[:Unit], 0) || bytes.Count(b.Bytes, []byte{byte(i)}) != size {
				t.Errorf("buffer %d of %d bytes at %p is unaligned or overwritten", i, size, b.Bytes)
			}
			pool.Put(b)
		}
	}
}

func TestUnusedBuffersAreUnmapped(t *testing.T) { // alone, because another test could map the address again
	pool := Pool{Size: hugePage}
	b := pool.Get()
	at := address(b.Bytes)
	pool.Put(b)
	await.Until(t, "the buffer is unmapped", func() bool {
		runtime.GC()
		_, _, errno := syscall.Syscall(syscall.SYS_MSYNC, at, Unit, syscall.MS_ASYNC)
		return errno == syscall.ENOMEM
	})
}
