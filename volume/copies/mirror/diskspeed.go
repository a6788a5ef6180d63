package mirror

import (
	"sync/atomic"
	"time"
)

const (
	// slowDisk is the time of a short read beside which another goroutine, some 20 µs, costs nothing that counts.
	slowDisk  = 500 * time.Microsecond
	shortRead = 64 << 10 // bytes
)

// diskSpeed tells a slow disk from a fast disk that is busy, or whose readers wait for a CPU.
type diskSpeed struct {
	long    atomic.Int64 // long reads in flight
	average atomic.Int64 // nanoseconds that short reads have taken lately
}

func (d *diskSpeed) isSlow() bool { return d.average.Load() >= int64(slowDisk) }

// measure times a read of n bytes. A short read that queues behind long reads does not count, and a
// single delay changes little. A stall counts in full, because the disk may hang again.
func (d *diskSpeed) measure(n int, read func() error) error {
	const weight, most, stall = 16, 3 * slowDisk / 2, soon / 10
	if n > shortRead {
		d.long.Add(1)
		defer d.long.Add(-1)
		return read()
	}
	alone, begun := d.long.Load() == 0, time.Now()
	err := read()
	if took := time.Since(begun); alone || took >= stall {
		if took < stall {
			took = min(took, most)
		}
		before := d.average.Load()
		d.average.Store(before + (int64(took)-before)/weight) // another read's share may get lost
	}
	return err
}
