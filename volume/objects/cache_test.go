package objects

import (
	"bytes"
	"context"
	"crypto/rand"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/internal/files/aio/aiotest"
	"github.com/gravenio/graven/test/disk"
)

// streamed stores an object in a stream, in a folder on a file system of its own.
type streamed struct {
	*Folder
	t       *testing.T
	ctx     context.Context //nolint:containedctx // of the stream
	content []byte
	refused atomic.Int32
}

func newStreamed(t *testing.T, dir string) *streamed {
	t.Helper()
	id, err := CreateFolder(dir, "")
	if err != nil {
		t.Fatal(err)
	}
	s := &streamed{t: t, content: make([]byte, 2<<20+100)}
	if s.Folder, err = OpenFolder(dir, id); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	_, _ = rand.Read(s.content) // never fails
	s.ctx = InStream(t.Context(), func(error) { s.refused.Add(1) })
	if err := s.Put(s.ctx, "a", s.content); err != nil {
		t.Fatal(err)
	}
	return s
}

func (s *streamed) want(ctx context.Context, off, n int) {
	s.t.Helper()
	p := make([]byte, n)
	if err := s.Get(ctx, "a", int64(off), p); err != nil || !bytes.Equal(p, s.content[off:off+n]) {
		s.t.Errorf("%d bytes at %d: %v", n, off, err)
	}
}

func (s *streamed) inCache(off int64) bool {
	s.t.Helper()
	return aiotest.IsCached(s.t, filepath.Join(s.path, "a"), off)
}

func TestStreamPassesTheCache(t *testing.T) {
	t.Parallel()
	s := newStreamed(t, disk.Ext4(t, 32<<20))
	s.want(s.ctx, 8192, 1<<20)
	if s.inCache(8192) || s.refused.Load() > 0 {
		t.Errorf("it is in the cache; refused %d times", s.refused.Load())
	}
	s.want(s.ctx, 2<<20, 100)
	s.want(s.ctx, 100, 1<<20)
	s.DropCache("a")
	p := make([]byte, 4096)
	if got := s.Fetch("a", 8192, p); got == NotBegun || s.Fetch("b", 0, p) != NotBegun {
		t.Errorf("fetch: %v", got)
	}
	s.want(t.Context(), 8192, 4096)
	if !s.inCache(8192) {
		t.Error("another read does not fill the cache")
	}
	if err := s.Get(s.ctx, "a", 2<<20-4096, make([]byte, 1<<20)); err == nil {
		t.Error("a read beyond the end succeeds")
	}
}

func TestStreamWithoutDirectIO(t *testing.T) {
	t.Parallel()
	s := newStreamed(t, disk.Ramfs(t))
	s.want(s.ctx, 8192, 1<<20)
	if err := s.Put(s.ctx, "b", s.content); err != nil || s.refused.Load() != 1 {
		t.Errorf("%v; said %d times that it has none", err, s.refused.Load())
	}
}

func TestUncachedWrites(t *testing.T) {
	t.Parallel()
	for what, dir := range map[string]func(*testing.T) string{
		"with direct I/O":    aiotest.Dir,
		"without direct I/O": func(t *testing.T) string { t.Helper(); return disk.Ramfs(t) },
	} {
		t.Run(what, func(t *testing.T) {
			t.Parallel()
			s := newStreamed(t, dir(t))
			u, err := s.Upload("a")
			if err != nil {
				t.Fatal(err)
			}
			_, _ = rand.Read(s.content) // never fails
			for _, piece := range [][]byte{s.content[:1<<20], s.content[1<<20:]} {
				if n, err := u.WriteUncached(piece); n != len(piece) || err != nil {
					t.Fatalf("wrote %d of %d bytes: %v", n, len(piece), err)
				}
			}
			if err := u.Commit(); err != nil {
				t.Fatal(err)
			}
			s.want(t.Context(), 0, len(s.content))
		})
	}
}

// A disk with blocks of 64 KiB opens files for direct reads, and refuses those of 4 KiB.
func TestStreamWithLargeBlocks(t *testing.T) {
	t.Parallel()
	s := newStreamed(t, disk.Ext4(t, 32<<20))
	s.read = func(file *os.File, p []byte, off int64) (int, error) {
		if flags, _ := unix.FcntlInt(file.Fd(), unix.F_GETFL, 0); flags&unix.O_DIRECT != 0 && off%(64<<10) != 0 {
			return 0, unix.EINVAL
		}
		return file.ReadAt(p, off)
	}
	for range 2 {
		s.DropCache("a")
		s.want(s.ctx, 8192, 1<<20)
	}
	if n := s.refused.Load(); n != 1 {
		t.Errorf("said %d times that it refuses them", n)
	}
}
