package socket

import (
	"errors"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
)

func TestOneHasTheSocketWhileLockFilesAreRemoved(t *testing.T) {
	t.Parallel()
	socket := filepath.Join(t.TempDir(), "s")
	var holders atomic.Int32
	var all sync.WaitGroup
	for range 4 {
		all.Go(func() {
			for range 300 {
				l, err := Acquire(socket, false)
				if errors.Is(err, ErrInUse) {
					continue
				}
				if err != nil {
					t.Error(err)
					return
				}
				alone := holders.Add(1) == 1
				err = l.Update("v", func(*Record) {})
				holders.Add(-1)
				if err := errors.Join(err, l.remove()); err != nil || !alone {
					t.Errorf("alone: %v, %v", alone, err)
				}
			}
		})
	}
	all.Wait()
}
