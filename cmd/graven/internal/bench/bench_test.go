package bench

import (
	"math"
	"testing"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestHistogram(t *testing.T) {
	t.Parallel()
	var h Histogram
	if got := h.Quantile(0.5); got != 0 {
		t.Errorf("quantile of nothing = %v", got)
	}
	for i := 1; i <= 1000; i++ {
		h.Add(time.Duration(i) * time.Microsecond)
	}
	if got := h.Quantile(1); got != time.Millisecond || h.Max() != time.Millisecond {
		t.Errorf("the longest is %v, quantile(1) = %v, want 1ms", h.Max(), got)
	}
	h.Add(-1)
	h.Add(math.MaxInt64)
	if h.Max() != math.MaxInt64 {
		t.Errorf("the longest is %v", h.Max())
	}
	for q, want := range map[float64]time.Duration{0.5: 500 * time.Microsecond, 0.99: 990 * time.Microsecond} {
		if got := h.Quantile(q); got < want*97/100 || got > want*104/100 {
			t.Errorf("quantile(%v) = %v, want about %v", q, got, want)
		}
	}
	for _, n := range []uint64{0, 1, 31, 32, 33, 1000, 1 << 40, math.MaxUint64} {
		b := bucketOf(n)
		if top := bucketTop(b); top < n || b > 0 && bucketTop(b-1) >= n {
			t.Errorf("%d is in bucket %d, which ends at %d", n, b, top)
		}
	}
}

func TestMedian(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		values []float64
		want   float64
	}{{[]float64{3}, 3}, {[]float64{5, 1}, 3}, {[]float64{9, 1, 2}, 2}, {[]float64{4, 1, 9, 2}, 3}} {
		if got := median(len(tt.values), func(i int) float64 { return tt.values[i] }); got != tt.want {
			t.Errorf("median of %v is %v, want %v", tt.values, got, tt.want)
		}
	}
}

// A disk that takes longer for a write than --duration is measured all the same.
