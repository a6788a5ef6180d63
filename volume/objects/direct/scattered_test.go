package direct

import (
	"bytes"
	"context"
	"errors"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/files/aio/aiotest"
	"github.com/gravenio/graven/test/await"
)

// scatter reads every second block of a file. It returns how many reads were done, and a check of the bytes.
func scatter(ctx context.Context, t *testing.T, f *File) (done int, check func()) {
	ranges, isDone := make([]Range, blocks/2), make([]bool, blocks/2)
	for i := range ranges {
		p := bytes.Repeat([]byte{0xef}, unit)
		ranges[i] = Range{File: f, Off: int64(2 * i * unit), P: p, Done: func() { isDone[i], done = true, done+1 }}
	}
	ReadScattered(ctx, ranges)
	return done, func() {
		for i, r := range ranges {
			want := map[bool]byte{true: byte(2 * i), false: 0xef}[isDone[i]]
			if bytes.Count(r.P, []byte{want}) != unit {
				t.Errorf("range %d has the byte %#x, and done is %v", i, r.P[0], isDone[i])
			}
		}
	}
}

func TestScatteredReadLeavesOutWhatFails(t *testing.T) {
	f := newFile(t)
	if err := os.Truncate(f.Name(), 200*unit+100); err != nil {
		t.Fatal(err)
	}
	aiotest.Uncache(t, f.Name())
	done, check := scatter(t.Context(), t, f)
	check()
	if done == 0 || done > 100 { // a full queue of the disk refuses some
		t.Errorf("%d ranges were read", done)
	}
}

func TestDeletionUnderAScatteredRead(t *testing.T) {
	f := newFile(t)
	resume := aiotest.Stall(t)
	var reading sync.WaitGroup
	reading.Go(func() {
		done, check := scatter(t.Context(), t, f)
		check()
		if done > callReads {
			t.Errorf("%d ranges were read", done)
		}
	})
	await.Until(t, "the first call has its place", func() bool { return len(calls) == 1 })
	if err := errors.Join(os.Remove(f.Name()), f.Close()); err != nil {
		t.Error(err)
	}
	resume()
	reading.Wait()
}

func TestScatteredReadsThatHangLeaveRoom(t *testing.T) {
	f, other := newFile(t), newFile(t)
	resume := aiotest.Stall(t)
	checks := make([]func(), 3*maxCalls)
	var reading sync.WaitGroup
	for i := range checks {
		reading.Go(func() { _, checks[i] = scatter(t.Context(), t, f) })
	}
	reading.Wait()
	if !f.disk.Hangs() || f.CanScatter(0, unit) || !other.CanScatter(0, unit) || len(calls) > 0 {
		t.Errorf("hangs: %v; %d calls keep their places", f.disk.Hangs(), len(calls))
	}

	var b Batch
	_, wait := add(t, &b, other, 7)
	b.Submit()
	if resume(); !wait() {
		t.Error("a small read was refused beside the calls")
	}
	await.Until(t, "the disk answers again", func() bool { return f.CanScatter(0, unit) })
	for _, check := range checks {
		check()
	}
}

func TestCancelledScatteredReadLeavesTheBuffersAlone(t *testing.T) {
	f := newFile(t)
	resume := aiotest.Stall(t)
	ctx, cancel := context.WithCancel(t.Context())
	var check func()
	var reading sync.WaitGroup
	reading.Go(func() { _, check = scatter(ctx, t, f) })
	await.Until(t, "the first call has its place", func() bool { return len(calls) == 1 })
	cancel()
	reading.Wait()
	resume()
	await.Until(t, "the call ends", func() bool { return len(calls) == 0 })
	check()
}

func TestDiskThatSeeksGetsNoScatteredReads(t *testing.T) {
	t.Parallel()
	f := newFile(t)
	for i := range 2 * seekCalls {
		if !f.CanScatter(0, unit) {
			t.Fatalf("the disk seeks after %d calls", i)
		}
		f.disk.seeks.note(i != seekCalls-1)
	}
	if f.CanScatter(0, unit) || !f.CanQueue(0, unit) {
		t.Error("the disk gets scattered reads, or no small ones")
	}
}

// delay lets calls for these ranges begin, and holds them for at least a time, or until they are given up.
func delay(t *testing.T, f *File, ranges, size int, d time.Duration) {
	t.Helper()
	resume := aiotest.Stall(t)
	var reading sync.WaitGroup
	for range maxCalls {
		all := make([]Range, ranges)
		for i := range all {
			all[i] = Range{File: f, Off: int64(i * size), P: make([]byte, size), Done: func() {}}
		}
		reading.Go(func() { ReadScattered(t.Context(), all) })
	}
	await.Until(t, "the calls have begun", func() bool { return len(calls) == maxCalls || f.disk.Hangs() })
	time.Sleep(d)
	resume()
	reading.Wait()
	await.Until(t, "the disk has answered", func() bool { return !f.disk.Hangs() })
}

func TestWhichCallsShowThatADiskSeeks(t *testing.T) {
	const slow = 4 * callReads * seekTime
	for what, c := range map[string]struct {
		ranges, size int
		takes        time.Duration
		seeks        bool
	}{
		"full of reads": {callReads, unit, slow, true},
		"full of bytes": {callBytes/(4*unit) + 1, 4 * unit, slow, true},
		"given up":      {callReads, unit, patience + slow, true},
		"short":         {2, unit, slow, false},
	} {
		if c.takes > patience && testing.Short() {
			continue
		}
		f := newFile(t)
		for range seekCalls / maxCalls {
			delay(t, f, c.ranges, c.size, c.takes)
		}
		if seeks := !f.CanScatter(0, unit); seeks != c.seeks {
			t.Errorf("after calls that are %s, the disk seeks: %v", what, seeks)
		}
	}
}
