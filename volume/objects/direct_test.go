package objects

import (
	"errors"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/internal/files/aio/aiotest"
	"github.com/gravenio/graven/volume/objects/direct"
)

func TestShortReadsInOrderUseTheCache(t *testing.T) {
	t.Parallel()
	s := newStreamed(t, aiotest.Dir(t))
	if s.Direct("a", 0, 4096) != nil {
		t.Error("an object that is not open is read directly")
	}
	s.want(t.Context(), 2<<20, 100)
	if s.Direct("a", 1<<20, 4096) == nil || s.Direct("a", 100, 4096) != nil {
		t.Error("a random read must be direct if it is aligned")
	}
	if s.want(t.Context(), 512<<10, 4096); s.Direct("a", 512<<10, 4096) != nil {
		t.Error("a block that has just been cached is read directly")
	}
	s.want(t.Context(), 2<<20, 100)
	var last *direct.File
	for i := range int64(inOrder + 2) {
		last = s.Direct("a", i*4096, 4096)
	}
	if last != nil {
		t.Error("a sequence does not get the kernel's read-ahead")
	}
}

func TestMarkedReadFillsTheCacheWhenItIsRepeated(t *testing.T) {
	t.Parallel()
	s := newStreamed(t, aiotest.Dir(t))
	for _, repeated := range []bool{false, true} {
		if s.want(direct.Mark(t.Context()), 8192, 1<<20); s.inCache(8192) != repeated {
			t.Errorf("repeated: %v, cached: %v", repeated, !repeated)
		}
	}
}

func TestExpectAllocatesOnlyOnExt4(t *testing.T) {
	t.Parallel()
	const size = 4 << 20
	u, err := newStreamed(t, aiotest.Dir(t)).Upload("b")
	if err != nil {
		t.Fatal(err)
	}
	u.Expect(size)
	var st unix.Stat_t
	var fs unix.Statfs_t
	fd := int(u.file.Fd())
	if err := errors.Join(unix.Fstat(fd, &st), unix.Fstatfs(fd, &fs), u.Abort()); err != nil {
		t.Fatal(err)
	}
	if st.Size != 0 || (st.Blocks*512 >= size) != (fs.Type == unix.EXT4_SUPER_MAGIC) {
		t.Errorf("%d bytes in %d sectors, on a file system of type %#x", st.Size, st.Blocks, fs.Type)
	}
}

func TestScatteredReadsBypassTheCacheOnlyInManyObjects(t *testing.T) {
	t.Parallel()
	s := newStreamed(t, aiotest.Dir(t))
	for i := range fewObjects { // a reopened object counts anew
		if s.Scattered(s.ctx, "a", 4096, 4096) != nil {
			t.Fatalf("a read in %d objects is direct", i+1)
		}
		s.Forget("a")
	}
	reads := 0
	for ; reads < 3*spreadReads && s.Scattered(s.ctx, "a", 4096, 4096) != nil; reads++ {
	}
	if reads != 2*spreadReads-fewObjects {
		t.Errorf("%d further reads in one object are direct", reads)
	}
}
