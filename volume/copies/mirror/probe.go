package mirror

import (
	"context"
	"sync"
	"time"

	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/objects/pace"
)

const (
	probeEvery = 25 * time.Millisecond
	// leastGoverned is how many objects a copy must lack for its rebuild to be paced. To find a pace takes seconds.
	leastGoverned = 2
)

// govern returns a context that paces the rebuild of a copy, until stop is called. The pace follows the volume's own
// guests. Those of other volumes share the hosts that the rebuild reads and writes, so small requests to these hosts
// stand in for theirs.
func (b *rebuilder) govern(ctx context.Context, target *member, missing int) (_ context.Context, stop func()) {
	if b.opts.Guests == nil || missing < leastGoverned {
		return ctx, func() {}
	}
	governed, release := b.opts.Guests.Govern(ctx, target.disk, b.opts.Rate)
	governor := pace.GovernorOf(governed)
	ctx, cancel := context.WithCancel(ctx)
	var probes sync.WaitGroup
	for _, m := range b.registry.all() {
		if m != target && !m.registered().Complete {
			continue
		}
		m.probe(ctx, governor) // the first piece must know of the guests
		probes.Go(func() {
			every := time.NewTicker(probeEvery)
			defer every.Stop()
			for {
				select {
				case <-every.C:
					m.probe(ctx, governor)
				case <-ctx.Done():
					return
				}
			}
		})
	}
	return governed, func() {
		cancel()
		probes.Wait()
		release()
	}
}

// probe times a request to the copy's daemon. A failure says nothing about the load.
func (m *member) probe(ctx context.Context, g *pace.Governor) {
	if !m.answers() {
		return
	}
	var h copies.Health
	begun := time.Now()
	if m.do(ctx, func(ctx context.Context, c *copies.Client) (err error) {
		h, err = c.Health(ctx)
		return err
	}) == nil {
		g.Observe(m.disk, time.Since(begun), h.InUse)
	}
}
