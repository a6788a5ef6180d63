package volume

import (
	"context"
	"time"

	"github.com/gravenio/graven/internal/wait"
)

// These limit the work of the next open while [Volume.Lighten] runs.
const (
	lightRing     = 64 << 20    // writes are throttled as in a log of this size
	lightEvery    = time.Second // the longest time before a change is packed
	lightSegments = 64          // segments after the last checkpoint
)

// Lighten keeps the next open short, until ctx or the volume ends: it packs and checkpoints early,
// and throttles writes earlier. The guest of a live migration waits for that open.
func (v *Volume) Lighten(ctx context.Context) {
	v.throttle.light.Store(true)
	defer v.throttle.light.Store(false)
	for {
		if _, err := v.packer.requestFlush(ctx); err != nil {
			return
		}
		v.checkpoints.startEarly()
		if wait.Sleep(ctx, lightEvery) != nil {
			return
		}
	}
}
