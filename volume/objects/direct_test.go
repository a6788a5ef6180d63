package objects

import (
	"testing"

	"github.com/gravenio/graven/internal/aio/aiotest"
	"github.com/gravenio/graven/volume/internal/direct"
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
