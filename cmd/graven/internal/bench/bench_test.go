package bench

import (
	"context"
	"errors"
	"fmt"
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
func TestFioIsGivenTimeForAWrite(t *testing.T) {
	t.Parallel()
	slow := func(write time.Duration) func(context.Context, time.Duration) (work, error) {
		return patiently(func(_ context.Context, d time.Duration) (work, error) {
			if d < write {
				return work{}, fmt.Errorf("%w: none in %v", errNoWrites, d)
			}
			return work{ops: 1, elapsed: d}, nil
		})
	}
	if w, err := slow(5*time.Millisecond)(t.Context(), time.Millisecond); err != nil || w.elapsed != 8*time.Millisecond {
		t.Errorf("a slow disk: %+v, %v", w, err)
	}
	if _, err := slow(time.Hour)(t.Context(), time.Millisecond); !errors.Is(err, errNoWrites) {
		t.Errorf("a stuck disk: %v", err)
	}
}

func TestParseFio(t *testing.T) {
	t.Parallel()
	w, err := parseFio([]byte("note: both iodepth >= 1\n" + `{"jobs":[{"error":0,"write":{"io_bytes":819200,"total_ios":200,"iops":400.0}}]}`))
	if err != nil || w.ops != 200 || w.bytes != 819200 || w.elapsed != 500*time.Millisecond {
		t.Errorf("%+v, %v", w, err)
	}
	for _, text := range []string{"", "fio: failed", "{", `{"jobs":[]}`, `{"jobs":[{"error":28,"write":{"total_ios":1,"iops":1}}]}`, `{"jobs":[{"write":{"total_ios":0,"iops":0}}]}`} {
		if w, err := parseFio([]byte(text)); err == nil {
			t.Errorf("%q was taken for %+v", text, w)
		}
	}
}
