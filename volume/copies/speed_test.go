package copies

import (
	"context"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestSlowDisk(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var s speed
		var rate, stalls, tests atomic.Int64
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go s.watch(ctx, func() (time.Duration, error) {
			tests.Add(1)
			if stalls.Add(-1) >= 0 {
				return time.Minute, nil
			}
			return testBytes * time.Second / time.Duration(rate.Load()), nil
		})
		after := func(what string, request, pause time.Duration, want uint64) {
			t.Helper()
			done := s.request(8 << 20)
			time.Sleep(request)
			done()
			time.Sleep(pause)
			if synctest.Wait(); s.slow.Load()/1000 != want/1000 {
				t.Errorf("%s: the disk is reported with %d bytes a second, want %d", what, s.slow.Load(), want)
			}
		}
		rate.Store(100e6)
		if after("a fast disk", time.Second, time.Minute, 0); tests.Load() > 0 {
			t.Error("a fast disk is tested after a request")
		}
		after("a slow client", time.Minute, time.Minute, 0)
		stalls.Store(slowTests - 1)
		after("stalls", time.Minute, 2*testSoon+time.Second, 0)
		after("after the stalls", 0, time.Minute, 0)
		rate.Store(1_000_500)
		after("a slow disk", 8*time.Second, 10*time.Second, 1e6)
		rate.Store(100e6)
		after("when it is fast again", 0, testAgain+testSoon, 0)
		rate.Store(1_000_500)
		after("a slow disk without requests", 0, testAnyway+10*time.Second, 1e6)
	})
}

func TestSpeedTestLeavesNothing(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if _, err := Format(dir); err != nil {
		t.Fatal(err)
	}
	d, err := Open(dir, Options{Daemon: "d1"})
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	if took, err := d.testSpeed(); err != nil || took <= 0 {
		t.Errorf("the test has taken %v: %v", took, err)
	}
	if _, err := os.Stat(filepath.Join(dir, testName)); err == nil {
		t.Error("its file is left")
	}
}
