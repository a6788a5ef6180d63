package gateway

import (
	"context"
	"sync"
	"time"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/volume/copies/mirror"
	"github.com/gravenio/graven/volume/copies/spread"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/gateway/control"
)

// A gateway checks its list of copies every originsEvery, and asks for the copies of an origin when
// the list says that the origin was deleted. It also asks every originsAgain: a request may have
// failed.
const (
	originsEvery = 2 * time.Second
	originsAgain = 5 * time.Minute
)

// origins are the copies of deleted volumes from which a gateway's volume was cloned. A deleted volume has no gateway, so the clone's gateway rebuilds lost
// copies, if it has the rights of their owners or of a daemon. Otherwise an agent does it: see repairDeleted.
type origins struct {
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu     sync.Mutex
	looked bool
	stores map[format.ID]*spread.Store
}

func (o *origins) start(g *Gateway, own *spread.Store, who control.Gateway) {
	var ctx context.Context
	ctx, o.cancel = context.WithCancel(context.Background())
	o.stores = map[format.ID]*spread.Store{}
	o.running.Go(func() {
		type attempt struct {
			id      format.ID
			retired bool
		}
		tried := map[attempt]time.Time{}
		for {
			for _, id := range own.Origins() {
				if a := (attempt{id, own.IsRetired(id)}); time.Since(tried[a]) >= originsAgain {
					tried[a] = time.Now()
					o.serve(ctx, g, who, id)
				}
			}
			o.mu.Lock()
			o.looked = true
			o.mu.Unlock()
			select {
			case <-wait.Beat(originsEvery):
			case <-ctx.Done():
				return
			}
		}
	})
}

// serve maintains the copies of an origin, unless the origin still has a gateway of its own.
func (o *origins) serve(ctx context.Context, g *Gateway, who control.Gateway, id format.ID) {
	o.mu.Lock()
	known := o.stores[id] != nil
	o.mu.Unlock()
	if known {
		return
	}
	key, config := g.Daemons.Proof()
	c := control.NewCopies(g.API, id.String(), key)
	c.Serve(who)
	store, err := spread.New(ctx, mirror.Options{
		Volume: id, Control: c, Logger: g.Logger, TLS: config, Grace: g.grace(), Rate: int(g.CopyRate), Lost: g.lost,
		Guests: &g.latency,
	})
	if err != nil { // it exists, and only its own gateway may do this, or it was another client's
		g.Logger.Debug("the copies of the volume from which this one was cloned are not this gateway's", "volume", id, "err", err)
		return
	}
	o.mu.Lock()
	o.stores[id] = store
	o.mu.Unlock()
	if err := repairDeletedCopies(ctx, store); err != nil && ctx.Err() == nil {
		g.Logger.Warn("the copies of a deleted volume that this clone needs can't be maintained", "volume", id, "err", err)
	}
}

// repairDeletedCopies rebuilds and moves the copies of a deleted volume until the store is closed. No log names them, so each name counts at once.
func repairDeletedCopies(ctx context.Context, store *spread.Store) error {
	return store.Begin(ctx, nil, false, func() { store.Named(store.ToName()) }, func() {})
}

func (o *origins) isSettled() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, s := range o.stores {
		if !s.Settled() {
			return false
		}
	}
	return o.looked
}

// uncopied returns how many bytes their copies lack.
func (o *origins) uncopied() (n int64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, s := range o.stores {
		n += s.Progress().Bytes
	}
	return n
}

func (o *origins) stop() {
	if o.cancel == nil {
		return
	}
	o.cancel()
	o.running.Wait()
	o.mu.Lock()
	stores := o.stores
	o.stores = nil // a flatten stops them before the gateway does
	o.mu.Unlock()
	for _, s := range stores {
		_ = s.Close() // what it has done is durable
	}
}
