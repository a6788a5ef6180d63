package admission

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/gravenio/graven/internal/volumes/roster"
	"github.com/gravenio/graven/volume/frontend/nbd"
	"github.com/gravenio/graven/volume/internal/fastread"
)

const (
	// handOverTime is how long a refused client waits for the disconnect of the client before it, which may come through another proxy.
	handOverTime = time.Second
	// recordTime is how long a new client waits for the control plane.
	recordTime = 30 * time.Second
	retryPause = 200 * time.Millisecond
	// A client is contested if it has displaced its own connection this often within contestTime.
	contests    = 6
	contestTime = time.Minute
)

// Volume is an open volume.
type Volume interface {
	nbd.Disk
	nbd.Quick
	nbd.Settler
	nbd.Mapper
	fastread.Lender
	// Confirm returns nil when the log's replicas have said, after the call, that no other process has opened the log.
	Confirm(ctx context.Context) error
}

// Propose has the control plane apply an action, if its roster still has the number known. It returns the present roster.
// The action "" only asks for that roster.
type Propose func(ctx context.Context, known int64, action roster.Action, client string) (roster.Roster, error)

// Gate has the connections to a disk. Make it with New.
type Gate struct {
	volume    Volume
	propose   Propose
	withdrawn atomic.Bool
	lookUps   *rate.Limiter

	mu      sync.Mutex
	roster  roster.Roster
	clients map[string]*client // those that the roster lists, and that may have connected
	changed chan struct{}      // closed and replaced
}

// New returns a gate without connections.
func New(v Volume, first roster.Roster, propose Propose) *Gate {
	g := &Gate{volume: v, propose: propose, roster: first, clients: map[string]*client{}, changed: make(chan struct{})}
	g.lookUps = rate.NewLimiter(lookUpsPerSecond, lookUpBurst)
	for _, name := range first.Active() { // they may have been connected to the former gateway
		g.clients[name] = &client{lost: true}
	}
	return g
}

// notify needs the lock.
func (g *Gate) notify() {
	close(g.changed)
	g.changed = make(chan struct{})
}

// Obey takes a roster, unless the gate has a newer one.
func (g *Gate) Obey(r roster.Roster) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if r.Number <= g.roster.Number {
		return
	}
	for name, c := range g.clients {
		state := r.StateOf(name)
		if c.session != nil {
			c.session.restrict(r)
		}
		if state != c.leaves || r.MappingOf(name).ID != "" {
			c.leaves = ""
		}
		if state == "" {
			delete(g.clients, name)
		}
	}
	for _, name := range g.roster.Dormant {
		if r.StateOf(name).IsActive() {
			g.clients[name] = &client{lost: true}
		}
	}
	g.roster = r
	g.notify()
}

// State is what a gateway reports.
type State struct {
	Roster      roster.Roster
	Connections map[string]roster.Connection
	Changed     <-chan struct{} // closed when it is outdated
}

// Drained returns the state when its roster is in effect. With an error, that roster must not be confirmed.
func (g *Gate) Drained(ctx context.Context) (State, error) {
	g.mu.Lock()
	now := State{g.roster, map[string]roster.Connection{}, g.changed}
	for name, c := range g.clients {
		if s := c.session; s != nil {
			contested := len(c.displaced) == contests && time.Since(c.displaced[0]) < contestTime
			now.Connections[name] = roster.Connection{Address: s.address, Contested: contested}
		}
	}
	g.mu.Unlock()
	return now, g.volume.Settle(ctx)
}

// Withdraw sets whether the gateway refuses new connections of proxies. They then look for another gateway.
func (g *Gate) Withdraw(on bool) { g.withdrawn.Store(on) }

// Reconnect ends the connections of the clients that may connect again, and so learn the disk's size.
func (g *Gate) Reconnect() {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, c := range g.clients {
		if s := c.session; s != nil && s.visitor.Reconnects && !s.refused {
			s.visitor.Disconnect()
		}
	}
}

// achieve proposes the actions that next returns, until it returns "". next is called with the lock.
// The error is the roster's refusal, or why the control plane has not answered.
func (g *Gate) achieve(ctx context.Context, name string, next func() roster.Action) error {
	for begun := time.Now(); ; {
		g.mu.Lock()
		action, r, changed := next(), g.roster, g.changed
		g.mu.Unlock()
		if action == "" {
			return nil
		}
		_, err := r.Apply(action, name)
		switch {
		case err == nil:
			err = g.record(ctx, r.Number, action, name)
		case time.Since(begun) > handOverTime:
			return err
		}
		select {
		case <-changed:
		case <-time.After(retryPause):
		case <-ctx.Done():
			return cmp.Or(err, context.Cause(ctx))
		}
	}
}

func (g *Gate) record(ctx context.Context, known int64, action roster.Action, name string) error {
	now, err := g.propose(ctx, known, action, name)
	if err != nil {
		return fmt.Errorf("a new client needs the control plane: %s", err.Error()) // not as a cause, for which the server would hang up
	}
	g.Obey(now)
	return nil
}

// recordLeaves records the clients that have disconnected in order, until ctx ends.
func (g *Gate) recordLeaves(ctx context.Context) {
	for ctx.Err() == nil {
		name, action, known, changed := g.nextLeave()
		var again <-chan time.Time
		if name != "" {
			_ = g.record(ctx, known, action, name) // it is repeated until the roster shows it
			again = time.After(time.Second)
		}
		select {
		case <-changed:
		case <-again:
		case <-ctx.Done():
		}
	}
}

func (g *Gate) nextLeave() (name string, action roster.Action, known int64, changed <-chan struct{}) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for name, c := range g.clients {
		if c.leaves != "" {
			c.doubted = g.roster.Number
			return name, c.leavesBy, c.doubted, g.changed
		}
	}
	return "", "", 0, g.changed
}
