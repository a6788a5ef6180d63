package bench

import (
	"math/bits"
	"time"
)

// Histogram counts durations in buckets that are 1/32 of their value wide, so that quantiles are
// accurate to 3% for any number of durations.
type Histogram struct {
	counts [64 << histogramBits]uint64
	total  uint64
	most   time.Duration
}

const histogramBits = 5

// Add counts a duration.
func (h *Histogram) Add(d time.Duration) {
	h.counts[bucketOf(uint64(max(d, 0)))]++
	h.total++
	h.most = max(h.most, d)
}

// Max returns the longest duration, exactly.
func (h *Histogram) Max() time.Duration { return h.most }

// Quantile returns the duration that the share q (0 to 1) of all does not exceed, or 0 if there
// are none.
func (h *Histogram) Quantile(q float64) time.Duration {
	want := uint64(q*float64(h.total) + 0.5)
	var seen uint64
	for b, n := range h.counts {
		seen += n
		if n > 0 && seen >= max(want, 1) {
			return min(time.Duration(bucketTop(b)), h.most)
		}
	}
	return 0
}

// bucketOf keeps the position of the leading bit and the bits that follow it.
func bucketOf(n uint64) int {
	if n < 1<<histogramBits {
		return int(n)
	}
	shift := bits.Len64(n) - 1 - histogramBits
	return shift<<histogramBits + int(n>>shift)
}

// bucketTop is the largest value of a bucket.
func bucketTop(b int) uint64 {
	if b < 1<<histogramBits {
		return uint64(b)
	}
	shift := b>>histogramBits - 1
	lead := uint64(b - shift<<histogramBits)
	return (lead+1)<<shift - 1
}
