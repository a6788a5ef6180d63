package volume

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// Requests that together are larger than the log go on, because what is committed of each is stored.
func TestWritesLargerThanTheLog(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const n = 32 << 20
		d, _ := newSpace(t, 4*n, func(*Options) {})
		v := d.open()
		defer kill(v)
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		var all sync.WaitGroup
		for i := range 4 {
			all.Go(func() {
				if err := v.Write(ctx, fill(byte(i+1), n), uint64(i)*n); err != nil {
					t.Errorf("write %d: %v", i, err)
				}
			})
		}
		all.Wait()
	})
}
