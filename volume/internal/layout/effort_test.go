package layout

import (
	"testing"

	"github.com/gravenio/graven/volume/format"
)

// A smaller ring has more segments for the same writes, but not more checkpoints.
func TestCheckpointsFollowWritesNotSegments(t *testing.T) {
	t.Parallel()
	l := &Layout{o: Options{SegmentBlocks: format.MaxBlocks, CheckpointSegments: 1024}}
	for _, c := range []struct {
		ring, used uint64
		want       int
	}{{512 << 20, 0, 16}, {32 << 20, 0, 16}, {16 << 20, 0, 32}, {512 << 20, 1 << 30, 32}, {16 << 20, 1 << 30, 64}} {
		l.SetRing(c.ring)
		l.sum.used = c.used / format.BlockSize
		if got := l.checkpointAfter(); got != c.want {
			t.Errorf("ring of %d MiB, %d MiB of data: after %d segments, want %d", c.ring>>20, c.used>>20, got, c.want)
		}
	}
}
