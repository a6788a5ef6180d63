package serving

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/gravenio/graven/volume/frontend/nbd"
	"github.com/gravenio/graven/volume/gateway/internal/relay"
)

// probeTime is how long a new client on the second host waits for the gateway on the first. Then it is refused, so that the migration fails while
// the guest still runs where it was.
const probeTime = 20 * time.Second

// askers are the new clients that wait while the gateway has no place for them.
type askers struct {
	mu      sync.Mutex
	waiting map[chan error]bool
}

// take returns those that wait now.
func (a *askers) take() (all []chan error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for c := range a.waiting {
		all = append(all, c)
	}
	return all
}

func (a *askers) add() (answer chan error, remove func()) {
	answer = make(chan error, 1)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.waiting[answer] = true
	return answer, func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		delete(a.waiting, answer)
	}
}

// refuse answers clients that have waited since before the control plane was asked.
func refuse(askers []chan error, why error) {
	for _, c := range askers {
		select {
		case c <- why:
		default:
		}
	}
}

// Admit is for nbd.Options. A client that was served here is admitted at once, wherever the volume is: it may only want to flush and quit, or its first
// write may be what brings the volume here.
func (g *Gateway) Admit(ctx context.Context, v nbd.Visitor) (leave func(byClient bool), err error) {
	if v.Snapshot || !g.clients.knows(v.PID) {
		if err = g.admit(ctx); err == nil && v.PID <= 0 && !v.Snapshot {
			err = g.checkUnseen()
		}
		if err != nil {
			if ctx.Err() == nil {
				g.warnings.Do(func() { g.o.Logger.Warn("an NBD client was refused", "process", v.PID, "why", err) })
			}
			return nil, err
		}
	}
	if v.Snapshot {
		return func(bool) {}, nil
	}
	if g.clients.isStale(v.PID) {
		g.warnings.Do(func() {
			g.o.Logger.Warn("an NBD client gets errors, because its disk may have changed since it was served: restart it", "process", v.PID)
		})
	}
	return g.clients.add(&v), nil
}

// admit returns when a new client can read.
func (g *Gateway) admit(ctx context.Context) error {
	answer, remove := g.askers.add()
	defer remove()
	for {
		r := g.route.Load()
		switch {
		case r.own != nil:
			if err := r.own.Confirm(ctx); err == nil || !g.isOver(r) {
				return err
			}
		case r.host != "":
			if err := g.probe(ctx, r); err == nil || r.ended.Err() == nil {
				return err
			}
		}
		g.wake.Notify()
		select {
		case <-r.ended.Done():
		case err := <-answer:
			return err
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// probe checks that a guest could run here, and reads from the other gateway.
func (g *Gateway) probe(ctx context.Context, r *route) error {
	limited, cancel := context.WithTimeout(ctx, g.probeTime)
	defer cancel()
	if err := g.o.Check(limited); err != nil {
		return fmt.Errorf("volume %s can't be migrated to host %s: %s", g.o.Name, g.o.Host, err.Error()) // not as a cause, for which the client would try again
	}
	if r.other == nil {
		select {
		case <-r.ended.Done():
		case <-limited.Done():
		}
		return fmt.Errorf("the gateway of volume %s on host %s has named no address for the migration: see its log",
			g.o.Name, r.host)
	}
	err := g.readOther(limited, r, func(ctx context.Context, other *relay.Client) error { return other.Read(ctx, make([]byte, 512), 0) })
	if err == nil || errors.Is(err, relay.ErrUnreadable) {
		return nil
	}
	if why := r.silent.Load(); why != nil {
		err = *why
	}
	remedy := "see its log"
	if _, ok := errors.AsType[*net.OpError](err); ok {
		remedy = "open that port for this host"
	}
	return fmt.Errorf("the gateway of volume %s on host %s does not answer at %s: %s: %s", g.o.Name, r.host, r.peer.Address, remedy, err.Error())
}
