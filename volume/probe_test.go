package volume

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// A store that is away stays a failing one when its readers give up, and when the volume ends, until it has answered.
func TestStoreErrorOutlastsItsReaders(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := newDisk(t)
		v := d.open()
		d.write(v, 1, 0, 64<<12)
		if err := v.Close(context.Background()); err != nil {
			t.Fatal(err)
		}
		v = d.open()
		synctest.Wait()
		away := errors.New("away")
		giveUp := func() {
			d.store.fail(away)
			ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
			defer cancel()
			if err := v.Read(ctx, make([]byte, 4096), 20<<12); err == nil {
				t.Error("a read has succeeded")
			}
			for _, pause := range []time.Duration{0, time.Second, time.Minute} {
				time.Sleep(pause)
				if synctest.Wait(); !errors.Is(v.Stats().StoreError, away) {
					t.Errorf("%v after the reader has given up: %v", pause, v.Stats().StoreError)
				}
			}
		}
		giveUp()
		d.store.fail(nil)
		time.Sleep(2 * slowestRetry)
		if err := v.Stats().StoreError; err != nil {
			t.Errorf("when the store is back: %v", err)
		}
		giveUp()
		kill(v)
		if err := v.Stats().StoreError; !errors.Is(err, away) {
			t.Errorf("in the last report: %v", err)
		}
	})
}
