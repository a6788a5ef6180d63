package serving

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/gravenio/graven/internal/wait"
)

// Pauses after errors of the control plane.
const (
	firstPause   = 20 * time.Millisecond
	longestPause = time.Second

	keepTime = 2 * time.Second // for the last request
)

// Gateway is a disk for nbd.Serve. Make it with New.
type Gateway struct {
	o         Options
	route     atomic.Pointer[route]
	size      atomic.Uint64 // while the volume is not open
	wake      wait.Signal
	clients   clients
	askers    askers
	warnings  rate.Sometimes
	probeTime time.Duration

	reads, writes atomic.Int32 // that wait for another route

	// Only Begin, Run and Close use the rest.
	starting bool
	own      Volume // nil unless the log is open
	fenced   error  // why the last volume has ended, until the control plane has said what that means
	state    *State // the newest; nil if there are no lists
	listedIn uint64 // 1 more than the cluster generation in which the host was listed last
	away     bool   // clients were left behind, or would have been, at the last look
	said     string // what was logged last about where the volume is
	pair     pair
}

// New returns a gateway that does nothing yet.
func New(o Options) *Gateway {
	if o.Logger == nil {
		o.Logger = slog.Default()
	}
	g := &Gateway{o: o, wake: wait.NewSignal(), starting: true, probeTime: probeTime}
	g.clients.init(o.Memory, o.Remember)
	g.askers.waiting = map[chan error]bool{}
	g.warnings.Interval = 10 * time.Second
	g.direct(way{})
	return g
}

// Place is where the volume is.
type Place struct {
	Open   bool   // this gateway has the log
	Joined bool   // this is the second host of a live migration
	Host   string // the other host that has the volume, or ""
}

// takeoverAttempts bounds the takeovers of one start. Until this gateway has opened the log, a
// running gateway with a client can take the entry back.
const takeoverAttempts = 20

// Begin returns when the gateway has opened the volume, or knows that it has to wait. After an error, call Close.
func (g *Gateway) Begin(ctx context.Context) (Place, error) {
	if g.o.Takeover {
		g.forgetUnseen()
	}
	for range takeoverAttempts {
		if g.o.Takeover {
			if err := g.o.Control.TakeOver(ctx); err != nil {
				return Place{}, err
			}
		}
		for again := true; again; {
			var err error
			if again, err = g.turn(ctx); err != nil {
				return Place{}, err
			}
		}
		if !g.o.Takeover || g.own != nil {
			break
		}
	}
	g.starting, g.o.Takeover = false, false
	return Place{Open: g.own != nil, Joined: g.state.Index(g.o.Host) > 0, Host: g.otherHost(g.state)}, nil
}

// Run follows the volume until ctx ends. It returns an error if the volume was deleted, or has ended for another reason than that another host has it.
func (g *Gateway) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel()
	watching.Go(func() { g.watch(ctx) })
	watching.Go(func() { g.keepAnnouncing(ctx) })
	var due <-chan time.Time
	for pauses := wait.Backoff(firstPause, longestPause); ; {
		if !g.rest(ctx, due) {
			return nil
		}
		again, err := g.turn(ctx)
		switch _, final := errors.AsType[ended](err); {
		case ctx.Err() != nil:
			return nil
		case final, errors.Is(err, ErrGone) && g.own == nil: // else etcd may have been restored to before the volume's creation
			return err
		case err != nil:
			g.warn(err)
			due = time.After(pauses.NextBackOff())
			continue
		case again:
			g.wake.Notify()
		}
		due = nil
		pauses.Reset()
	}
}

// warn logs an error that keeps clients waiting.
func (g *Gateway) warn(err error) {
	if g.own != nil && g.writes.Load() == 0 && (g.state == nil || len(g.state.Entries) < 2) {
		g.o.Logger.Debug("the volume's hosts are not known; retrying", "err", err)
		return
	}
	g.warnings.Do(func() { g.o.Logger.Warn("the gateway can't follow the volume yet; retrying", "err", err) })
}

// rest waits until there may be something to do. It returns false if ctx has ended.
func (g *Gateway) rest(ctx context.Context, due <-chan time.Time) bool {
	var done <-chan struct{}
	if g.own != nil {
		done = g.own.Done()
	}
	select {
	case <-g.wake:
	case <-done:
	case <-due:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// watch wakes the gateway when the state changes. It does not pass the state on, which may be older by then than what the gateway has done.
func (g *Gateway) watch(ctx context.Context) {
	known := ""
	for pauses := wait.Backoff(firstPause, 2*longestPause); ctx.Err() == nil; {
		begun, pause := time.Now(), time.Duration(0)
		switch s, err := g.o.Control.Hosts(ctx, known); {
		case err != nil, s.Version == known: // a server that stops answers at once
			if errors.Is(err, ErrGone) {
				g.wake.Notify()
			}
			pause = pauses.NextBackOff() - time.Since(begun)
		default:
			known = s.Version
			pauses.Reset()
			g.wake.Notify()
		}
		_ = wait.Sleep(ctx, pause)
	}
}

// Close closes the volume if it is open. With store, it first stores what only the log has. Clients that still run keep the volume on this host.
func (g *Gateway) Close(ctx context.Context, store bool) error {
	if s := g.state; s != nil && (g.clients.any() || g.clients.wereCut()) {
		if i := s.Index(g.o.Host); i >= 0 {
			g.keep(ctx, s.Entries[i].ID)
		}
	}
	return g.closeLog(store && (g.state == nil || len(g.state.Entries) < 2)) // the other host's reads wait for the lease
}

// keep tells the control plane that clients wait on this host.
func (g *Gateway) keep(ctx context.Context, entry string) {
	ctx, cancel := context.WithTimeout(ctx, keepTime)
	defer cancel()
	if err := g.o.Control.Keep(ctx, entry); err != nil {
		g.o.Logger.Info("the control plane does not know that clients wait on this host", "err", err)
	}
}

func (g *Gateway) closeLog(store bool) error {
	own := g.own
	if own != nil {
		g.size.Store(own.Size())
	}
	g.direct(way{})
	g.pair.end()
	if g.own = nil; own == nil {
		return nil
	}
	return own.Close(store)
}
