package media

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/test/disk"
)

// A child process that is being started has a copy of a device's descriptor, and so keeps the
// device busy after Close. The next open waits for that to end, but not forever.
func TestOpenWaitsForACopyOfTheDescriptor(t *testing.T) {
	device := disk.Loop(t, filepath.Join(t.TempDir(), "disk"), 1<<20)
	synctest.Test(t, func(t *testing.T) {
		m, err := OpenFile(device)
		if err != nil {
			t.Fatal(err)
		}
		fd, err := unix.Dup(int(m.f.Fd()))
		if err = errors.Join(err, m.Close()); err != nil {
			t.Fatal(err)
		}
		inherited := os.NewFile(uintptr(fd), device)
		defer inherited.Close()
		if _, err := OpenFile(device); !errors.Is(err, ErrLocked) {
			t.Fatalf("open of a device that stays busy: %v, want %v", err, ErrLocked)
		}
		time.AfterFunc(100*time.Millisecond, func() { _ = inherited.Close() })
		if m, err = OpenFile(device); err != nil {
			t.Fatalf("open of a device that is busy for a moment: %v", err)
		}
		if err := m.Close(); err != nil {
			t.Error(err)
		}
	})
}
