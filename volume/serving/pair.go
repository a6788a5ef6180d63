package serving

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/volume/relay"
)

// announceEvery is a third of the time for which the control plane keeps an announcement.
const announceEvery = 20 * time.Second

// pair is what a gateway does for the other one while two hosts are listed.
type pair struct {
	key       atomic.Pointer[string] // the other's
	announced time.Time
	address   string
	stop      func() // ends the work for an open volume; nil without any
}

// tendPair serves reads to the other host and keeps the next open short, if this gateway has the log. In any case it says that it runs.
func (g *Gateway) tendPair(ctx context.Context, s *State) error {
	p, i := &g.pair, s.Index(g.o.Host)
	if i < 0 || len(s.Entries) < 2 {
		p.end()
		return nil
	}
	other := s.Peers[s.Entries[1-i].Host].Key
	p.key.Store(&other)
	var failed error
	if g.own != nil && p.stop == nil {
		failed = g.beginPair(ctx, g.own)
	}
	own := Peer{p.address, g.o.Digest}
	if s.Peers[g.o.Host] == own && time.Since(p.announced) < announceEvery {
		return failed
	}
	err := g.o.Control.Announce(ctx, s.Entries[i].ID, own)
	if err == nil {
		p.announced = time.Now()
	} else if errors.Is(err, ErrElsewhere) { // the list has changed, and the next turn is due
		err = nil
	}
	return errors.Join(failed, err)
}

func (g *Gateway) beginPair(ctx context.Context, v Volume) error {
	ln, err := v.Listen()
	if err != nil {
		return fmt.Errorf("listen for the other host of the migration: %w", err)
	}
	p := &g.pair
	server := relay.Serve(ln, g.o.Key, func() string { return *p.key.Load() }, func(ctx context.Context, b []byte, off uint64) error {
		err := v.Confirm(ctx)
		if err == nil {
			err = v.Read(ctx, b, off)
		}
		if v.Final(err) {
			return fmt.Errorf("%w: %w", relay.ErrUnreadable, err)
		}
		return err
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
