package volume

import (
	"context"
	"time"
)

// What the next open has to read while a volume is lightened.
const (
	lightRing     = 64 << 20    // writes are slowed down as in a log of this size: from half of it on
	lightEvery    = time.Second // how long a change waits at most before it is stored
	lightSegments = 64          // since the last checkpoint
)

// Lighten keeps what the next open has to read small, until ctx or the volume ends. The guest of a live migration waits for that open.
func (v *Volume) Lighten(ctx context.Context) {
	v.pace.light.Store(true)
	defer v.pace.light.Store(false)
	for {
		if _, err := v.packer.requestFlush(ctx); err != nil {
			return
		}
		v.checkpoints.startEarly()
		select {
		case <-time.After(lightEvery):
		case <-ctx.Done():
			return
		}
	}
}
