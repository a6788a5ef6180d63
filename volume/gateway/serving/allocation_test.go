package serving

import (
	"context"
	"fmt"
	"testing"
)

// Allocation says that the disk has data in its first KiB, in two parts.
func (v *fakeVolume) Allocation(_ context.Context, _, n uint64, f func(n uint64, hole bool) bool) error {
	_ = f(256, false) && f(768, false) && f(n-1024, true)
	return nil
}

func TestTargetKnowsHoles(t *testing.T) {
	t.Parallel()
	w, _, b := migration(t)
	var data, holes uint64
	err := b.Allocation(b.ctx(), 0, 4096, func(n uint64, hole bool) bool {
		if hole {
			holes += n
		} else {
			data += n
		}
		return true
	})
	if got := fmt.Sprint(data, holes, err); got != "1024 3072 <nil>" {
		t.Errorf("data, holes and error are %s", got)
	}
	w.has("ab", 1)
}
