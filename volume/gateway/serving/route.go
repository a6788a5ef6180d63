package serving

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/volume/gateway/internal/relay"
)

// relayPause follows a read that the other gateway has not answered.
const relayPause = 50 * time.Millisecond

// way says where requests go. With the zero value, they wait.
type way struct {
	own   Volume // while this gateway has the log
	first bool   // and may write
	host  string // of the gateway that has it otherwise
	peer  Peer   // how that is reached
}

// route is a way while it holds.
type route struct {
	way
	ended  context.Context //nolint:containedctx // ends with the route
	end    context.CancelFunc
	other  *relay.Client         // nil unless reads are passed on
	silent atomic.Pointer[error] // why the other gateway did not answer the last read
}

// direct has requests go a way.
func (g *Gateway) direct(w way) {
	old := g.route.Load()
	if old != nil && old.way == w {
		return
	}
	r := &route{way: w}
	r.ended, r.end = context.WithCancel(context.Background())
	if w.peer.Address != "" {
		r.other = relay.NewClient(w.peer.Address, w.peer.Key, g.o.Key)
	}
	g.route.Store(r)
	if old == nil {
		return
	}
	if old.end(); old.other != nil {
		old.other.Close()
	}
}

func hasEnded(v Volume) bool {
	select {
	case <-v.Done():
		return true
	default:
		return false
	}
}

// await waits for the next route, and is counted in waiting meanwhile.
func (g *Gateway) await(ctx context.Context, r *route, waiting *atomic.Int32) error {
	waiting.Add(1)
	defer waiting.Add(-1)
	g.wake.Notify()
	select {
	case <-r.ended.Done():
	case <-ctx.Done():
	}
	return context.Cause(ctx) // also with the next route: the client may have been left behind
}

// write does a change on the volume. If that ends meanwhile, the change is repeated, as its client would do.
func (g *Gateway) write(ctx context.Context, do func(Volume) error) error {
	for {
		r := g.route.Load()
		if r.first {
			if err := do(r.own); err == nil || !g.isOver(r) {
				return err
			}
		}
		if err := g.await(ctx, r, &g.writes); err != nil {
			return err
		}
	}
}

// isOver reports whether the volume of a route has ended, or is being closed.
func (g *Gateway) isOver(r *route) bool { return hasEnded(r.own) || g.route.Load().own != r.own }

// read does a request that changes nothing: here, or by the other gateway.
func (g *Gateway) read(ctx context.Context, here func(Volume) error, there func(context.Context, *relay.Client) error) error {
	for {
		r := g.route.Load()
		switch {
		case r.own != nil:
			if err := r.readOwn(ctx, !r.first, here); err == nil || !g.isOver(r) {
				return err
			}
		case r.other != nil:
			if err := g.readOther(ctx, r, there); err == nil || errors.Is(err, relay.ErrUnreadable) {
				return err
			}
		}
		if err := g.await(ctx, r, &g.reads); err != nil {
			return err
		}
	}
}

func (r *route) readOwn(ctx context.Context, confirm bool, do func(Volume) error) error {
	if confirm {
		if err := r.own.Confirm(ctx); err != nil {
			return err
		}
	}
	return do(r.own)
}

// readOther repeats a read until it is answered, or ctx or the route ends.
func (g *Gateway) readOther(ctx context.Context, r *route, do func(context.Context, *relay.Client) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(r.ended, cancel)()
	for begun := time.Now(); ; {
		err := do(ctx, r.other)
		if err == nil || ctx.Err() != nil || errors.Is(err, relay.ErrUnreadable) {
			return err
		}
		r.silent.Store(&err)
		if time.Since(begun) > time.Second { // it may be about to end, or to learn this gateway's key
			g.warnings.Do(func() {
				g.o.Logger.Warn("reads wait for the volume's other gateway", "host", r.host, "address", r.peer.Address, "err", err)
			})
		}
		_ = wait.Sleep(ctx, min(relayPause, time.Millisecond+time.Since(begun)))
	}
}
