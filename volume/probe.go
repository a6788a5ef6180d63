package volume

import "context"

// prober keeps the store's health accurate after a client has given up on a failing read. It
// repeats the read until the store answers, and the store counts as failing until then.
type prober struct {
	life      lifetime
	store     *storeClient
	abandoned chan abandonedRead // capacity 1
}

// abandonedRead is a read from the store that was failing when its client gave up.
type abandonedRead struct {
	object  string
	failing uint64 // see health.fail
}

func newProber(life lifetime, store *storeClient) prober {
	return prober{life: life, store: store, abandoned: make(chan abandonedRead, 1)}
}

// adopt takes over a read of an object, whose last attempt has failed with err.
func (p *prober) adopt(object string, err error) {
	u := abandonedRead{object, p.store.health.fail(0, err)}
	select {
	case p.abandoned <- u:
	default: // the queued read already marks the store as failing
		p.store.health.ended(u.failing)
	}
}

// run repeats each abandoned read until the store answers.
func (p *prober) run() {
	for {
		select {
		case u := <-p.abandoned:
			_ = p.store.retry(p.life.ctx, "read from the store", func(ctx context.Context) (bool, error) { // any answer will do
				err := p.store.backend.Get(ctx, u.object, 0, make([]byte, 1))
				return isWithheld(err), err
			})
			if p.life.ctx.Err() == nil {
				p.store.health.ended(u.failing)
			}
		case <-p.life.ctx.Done():
			return
		}
	}
}
