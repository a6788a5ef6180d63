package socket

import (
	"errors"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
)

// lockAsBefore takes a socket as the previous release does, which does not look whether the file still has its name.
func lockAsBefore(socket string) (release func() error, err error) {
	file, err := os.OpenFile(socket+".lock", os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file.Close, nil
}

func TestLockFileStaysWhileItIsOpened(t *testing.T) {
	t.Parallel()
	socket := filepath.Join(t.TempDir(), "s")
	l, err := Acquire(socket, false)
	if err != nil {
		t.Fatal(err)
	}
	older, err := os.OpenFile(socket+".lock", os.O_RDWR, 0) // and is about to lock it
	if err != nil {
		t.Fatal(err)
	}
	defer older.Close()
	if err := errors.Join(l.remove(), syscall.Flock(int(older.Fd()), syscall.LOCK_EX)); err != nil {
		t.Fatal(err)
	}
	if release, err := lockAsBefore(socket); err == nil {
		t.Error("two have the socket", release())
	}
}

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
