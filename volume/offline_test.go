package volume

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/volume/objects"
)

// outage is a store whose reads fail once it is down.
type outage struct {
	objects.Store
	down atomic.Bool
}

var errOutage = errors.New("the store is down")

func (o *outage) Get(ctx context.Context, name string, off int64, p []byte) error {
	if o.down.Load() {
		return errOutage
	}
	return o.Store.Get(ctx, name, off, p)
}

func (o *outage) Tail(ctx context.Context, name string, most int64) ([]byte, error) {
	if o.down.Load() {
		return nil, errOutage
	}
	return o.Store.Tail(ctx, name, most)
}

// Only a gateway waits for its store without a limit.
func TestReadersWithoutAGatewayGiveUp(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d, stored := newSpace(t, 64<<20, func(*Options) {})
		v, store := d.open(), &outage{Store: stored}
		d.write(v, 1, 0, 1<<20)
		id := take(t, v, "a")
		openSnapshot(t, v, "a").Close()
		top := v.Stats().Checkpoint
		kill(v)
		s, err := OpenStoredSnapshot(t.Context(), store, v.opts.ID, id, top)
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		store.down.Store(true)
		if err := s.Read(within(t, time.Hour), make([]byte, block), 0); !errors.Is(err, errOutage) {
			t.Errorf("a read: %v", err)
		}
		if _, err := Compare(within(t, time.Hour), store, v.opts.ID, top, "", "a"); !errors.Is(err, errOutage) {
			t.Errorf("a comparison: %v", err)
		}
	})
}
