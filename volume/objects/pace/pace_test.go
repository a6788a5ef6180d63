package pace

import (
	"bytes"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"
)

func TestReaderKeepsToItsRate(t *testing.T) {
	t.Parallel()
	data := bytes.Repeat([]byte("graven."), 2*piece/7+1) // three pieces
	for rate, want := range map[int64]time.Duration{0: 0, 1: time.Second / 64, 64 << 20: time.Second / 256} {
		synctest.Test(t, func(t *testing.T) {
			ctx, begun := t.Context(), time.Now()
			if rate > 0 {
				ctx = With(ctx, rate)
			}
			if err := iotest.TestReader(iotest.HalfReader(Reader(ctx, data)), data); err != nil || time.Since(begun) != want {
				t.Errorf("at %d bytes a second: %v of simulated time, want %v: %v", rate, time.Since(begun), want, err)
			}
		})
	}
}
