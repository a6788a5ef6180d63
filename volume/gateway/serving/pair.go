package serving

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/volume/gateway/internal/relay"
)

// announceEvery is a third of the time for which the control plane keeps an announcement.
const announceEvery = 20 * time.Second

// pair is what a gateway does for the other one while two hosts are listed.
type pair struct {
	key     atomic.Pointer[string]       // the other's
	own     atomic.Pointer[announcement] // nil unless two hosts are listed
	address string
	stop    func() // ends the work for an open volume; nil without any
}

type announcement struct {
	entry string
	Peer
}

// tendPair serves reads to the other host and keeps the next open short, if this gateway has the log and the other one runs. In any case it says that it runs.
func (g *Gateway) tendPair(ctx context.Context, s *State) error {
	p, i := &g.pair, s.Index(g.o.Host)
	if i < 0 || len(s.Entries) < 2 {
		p.own.Store(nil)
		p.end()
		return nil
	}
	other := s.Peers[s.Entries[1-i].Host].Key
	p.key.Store(&other)
	var failed error
	if other == "" {
		p.end()
	} else if g.own != nil && p.stop == nil {
		failed = g.beginPair(ctx, g.own)
	}
	own := &announcement{s.Entries[i].ID, Peer{p.address, g.o.Digest}}
	if p.own.Store(own); s.Peers[g.o.Host] == own.Peer {
		return failed
	}
	err := g.o.Control.Announce(ctx, own.entry, own.Peer)
	if errors.Is(err, ErrElsewhere) { // the list has changed, and the next turn is due
		err = nil
	}
	return errors.Join(failed, err)
}

// keepAnnouncing repeats the announcement, also while an open waits.
func (g *Gateway) keepAnnouncing(ctx context.Context) {
	for {
		if wait.Sleep(ctx, announceEvery) != nil {
			return
		}
		if own := g.pair.own.Load(); own != nil {
			_ = g.o.Control.Announce(ctx, own.entry, own.Peer) // a turn follows if the control plane has another one, or none
		}
	}
}

func (g *Gateway) beginPair(ctx context.Context, v Volume) error {
	ln, err := v.Listen()
	if err != nil {
		return fmt.Errorf("listen for the other host of the migration: %w", err)
	}
	p := &g.pair
	confirmed := func(ctx context.Context, do func() error) error {
		err := v.Confirm(ctx)
		if err == nil {
			err = do()
		}
		if v.Final(err) {
			return fmt.Errorf("%w: %w", relay.ErrUnreadable, err)
		}
		return err
	}
	server := relay.Serve(ln, g.o.Key, func() string { return *p.key.Load() },
		func(ctx context.Context, b []byte, off uint64) error {
			return confirmed(ctx, func() error { return v.Read(ctx, b, off) })
		},
		func(ctx context.Context, off, n uint64, f func(n uint64, hole bool) bool) error {
			return confirmed(ctx, func() error { return v.Allocation(ctx, off, n, f) })
		}, g.o.Logger)
	light, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var running sync.WaitGroup
	running.Go(func() { v.Lighten(light) })
	p.address, p.stop = ln.Addr().String(), func() {
		cancel()
		server.Close()
		running.Wait()
	}
	return nil
}

func (p *pair) end() {
	if p.stop != nil {
		p.stop()
	}
	p.address, p.stop = "", nil
}
