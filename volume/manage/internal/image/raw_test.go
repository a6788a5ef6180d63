package image

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/volume/internal/feedback"
)

// memoryDisk is a disk in memory, which counts what is written.
type memoryDisk struct {
	mu      sync.Mutex
	b       []byte // its beginning, where it may be written
	size    uint64
	written int
}

func (d *memoryDisk) Size() uint64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.size
}

func (d *memoryDisk) Write(_ context.Context, p []byte, off uint64) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if off+uint64(len(p)) > d.size {
		return errors.New("beyond the end of the disk")
	}
	d.written += copy(d.b[off:off+uint64(len(p))], p)
	return nil
}

func (d *memoryDisk) Resize(_ context.Context, size uint64) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.size = size
	return nil
}

// A raw image is copied whole, from a file or a pipe, and its zeroes are not written.
func TestCopyRaw(t *testing.T) {
	t.Parallel()
	want := make([]byte, 5<<20+1234)
	rng, data := rand.NewChaCha8([32]byte{1}), 0
	for _, part := range [][2]int{{0, 4096}, {3 * 4096, 5 * 4096}, {2<<20 - 4096, 2<<20 + 4096}, {len(want) - 1234, len(want)}} {
		_, _ = rng.Read(want[part[0]:part[1]])
		data += int(roundUp(uint64(part[1] - part[0])))
	}
	path := filepath.Join(t.TempDir(), "image")
	sparse, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer sparse.Close()
	for at := 0; at < len(want); at += 4096 {
		if p := want[at:min(at+4096, len(want))]; !isZero(p) {
			if _, err := sparse.WriteAt(p, int64(at)); err != nil {
				t.Fatal(err)
			}
		}
	}
	for name, from := range map[string]io.Reader{"a sparse file": sparse, "a pipe": struct{ io.Reader }{bytes.NewReader(want)}} {
		disk, copied := &memoryDisk{b: make([]byte, 6<<20), size: 4096}, atomic.Uint64{}
		n, err := copyRaw(context.Background(), disk, from, &copied)
		if err != nil || n != uint64(len(want)) || copied.Load() != n || !bytes.Equal(disk.b[:n], want) || !isZero(disk.b[n:]) {
			t.Errorf("%s: %d bytes, %v", name, n, err)
		}
		if disk.written != data {
			t.Errorf("%s: %d bytes are written, want %d", name, disk.written, data)
		}
	}
}

// A device has no holes that can be skipped.
func TestCopyDevice(t *testing.T) {
	path := filepath.Join(t.TempDir(), "image")
	device := disk.Loop(t, path, 4<<20)
	want := append(make([]byte, 2<<20), bytes.Repeat([]byte("a device"), 2<<20/8)...)
	if err := os.WriteFile(device, want, 0); err != nil {
		t.Fatal(err)
	}
	im, err := Open(t.Context(), Source{Path: device}, &feedback.Sink{})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = im.Close() }()
	to, copied := &memoryDisk{b: make([]byte, 4<<20), size: 4 << 20}, atomic.Uint64{}
	if n, err := copyRaw(t.Context(), to, im.in, &copied); err != nil || n != 4<<20 || im.Size != 4<<20 || !bytes.Equal(to.b, want) {
		t.Errorf("%d bytes of %+v, %v", n, im, err)
	}
}
