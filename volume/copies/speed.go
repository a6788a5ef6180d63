package copies

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"os"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/reserve"
)

const (
	// slowRate is below how many bytes a second a disk is slow, and seekTime what a request may take besides.
	slowRate = 2_500_000
	seekTime = 200 * time.Millisecond

	testBytes = 2 << 20
	testName  = markerName + "-speed"
	// slowTests is how many tests in a row have to be slow: one stall is no slow disk.
	slowTests = 3

	// The pauses between tests: while the result is open, after a slow request or on a slow disk, and otherwise.
	testSoon   = 2 * time.Second
	testAgain  = 20 * time.Second
	testAnyway = 5 * time.Minute
)

// speed finds out whether a disk is slow. A slow request proves nothing, since its client may be slow, so it only has the disk tested.
type speed struct {
	busy    atomic.Int64 // requests
	doubted atomic.Bool
	slow    atomic.Uint64 // see Status.SlowRate
}

func isSlow(bytes int64, took time.Duration) bool {
	return took > seekTime+time.Duration(bytes)*time.Second/slowRate
}

// request notes a request for so many bytes, which ends when the result is called.
func (s *speed) request(bytes int64) (done func()) {
	begun := time.Now()
	s.busy.Add(1)
	return func() {
		if s.busy.Add(-1); isSlow(bytes, time.Since(begun)) {
			s.doubted.Store(true)
		}
	}
}

// watch runs test, which returns how long testBytes have taken, when it is due, until ctx ends.
func (s *speed) watch(ctx context.Context, test func() (time.Duration, error)) {
	every := time.NewTicker(testSoon)
	defer every.Stop()
	slow, last := 0, time.Now().Add(-testAgain)
	for {
		select {
		case <-every.C:
		case <-ctx.Done():
			return
		}
		since, open := time.Since(last), slow > 0 && slow < slowTests
		if !open && since < testAnyway && (since < testAgain || slow == 0 && !s.doubted.Load()) {
			continue
		}
		s.doubted.Store(false)
		others := s.busy.Load()
		took, err := test()
		took /= time.Duration(1 + max(others, s.busy.Load())) // they have had their share of the disk
		switch last = time.Now(); {
		case err != nil || !isSlow(testBytes, took): // a disk that fails or is full is reported as that
			slow = 0
			s.slow.Store(0)
		case slow+1 >= slowTests:
			s.slow.Store(max(1, uint64(testBytes/took.Seconds())))
			fallthrough
		default:
			slow++
		}
	}
}

// WatchSpeed tests the disk after slow requests, and every few minutes, until ctx ends. [Status] has the result.
func (d *Disk) WatchSpeed(ctx context.Context) { d.speed.watch(ctx, d.testSpeed) }

// testSpeed writes a file and reads it from the medium, and returns the longer of the two times.
func (d *Disk) testSpeed() (took time.Duration, err error) {
	release, err := d.reserve(format.KindSegment, testBytes, reserve.Guests)
	if err != nil {
		return 0, err
	}
	defer release()
	f, err := d.root.OpenFile(testName, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, f.Close(), d.root.Remove(testName)) }()
	b := make([]byte, testBytes)
	_, _ = rand.Read(b) // never fails; the file system may compress zeroes
	begun := time.Now()
	if _, err = f.Write(b); err == nil {
		err = f.Sync()
	}
	if took = time.Since(begun); err != nil {
		return 0, err
	}
	_ = unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED) // else the read is fast
	begun = time.Now()
	_, err = io.ReadFull(io.NewSectionReader(f, 0, testBytes), b)
	return max(took, time.Since(begun)), err
}
