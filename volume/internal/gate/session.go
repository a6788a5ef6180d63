package gate

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/internal/roster"
	"github.com/gravenio/graven/volume/nbd"
)

// session is the disk as one connection sees it.
type session struct {
	Volume
	gate          *Gate
	name, address string
	visitor       nbd.Visitor

	// These change under the gate's lock.
	writes  atomic.Bool // the client is a writer, and former writers are drained
	alone   atomic.Bool // and no other client writes
	refused bool        // for as long as the connection lasts
}

// enter admits a connection. Unless it fails, the caller calls leave when the connection has ended.
func (g *Gate) enter(ctx context.Context, name, address string, v nbd.Visitor) (*session, error) {
	s := &session{Volume: g.volume, gate: g, name: name, address: address, visitor: v}
	recording, cancel := context.WithTimeout(ctx, recordTime)
	defer cancel()
	if err := g.achieve(recording, roster.Enter, name, s.register); err != nil {
		return nil, err
	}
	err := s.Confirm(ctx)
	if err == nil {
		err = s.settle(ctx)
	}
	if err != nil {
		s.leave(false)
		return nil, err
	}
	return s, nil
}

// register makes this the client's only connection, if the roster allows that. It needs the lock.
func (s *session) register() bool {
	g := s.gate
	c := cmp.Or(g.clients[s.name], &client{})
	if !g.roster.StateOf(s.name).IsActive() {
		return false
	}
	if c.leaves = ""; c.doubted == g.roster.Number {
		return false
	}
	if former := c.session; former != nil && !former.refused { // a refused guest must not reconnect
		former.visitor.Disconnect()
		c.displaced = append(c.displaced[max(0, len(c.displaced)+1-contests):], time.Now())
	}
	c.session, g.clients[s.name] = s, c
	g.notify()
	return true
}

// settle waits for the requests of all connections that were closed or refused, and then lets a writer write.
func (s *session) settle(ctx context.Context) error {
	g := s.gate
	g.mu.Lock()
	before := g.roster.StateOf(s.name)
	g.mu.Unlock()
	if err := s.Settle(ctx); err != nil {
		return err
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if before == roster.Writer && g.roster.StateOf(s.name) == roster.Writer {
		s.writes.Store(true)
		s.alone.Store(!g.roster.Shared)
	}
	return nil
}

// restrict takes away what the client's state does not allow. It needs the lock.
func (s *session) restrict(state roster.State, shared bool) {
	if state != roster.Writer {
		s.writes.Store(false)
	}
	if state != roster.Writer || shared {
		s.alone.Store(false)
	}
	if !state.IsActive() {
		s.refused = true
		s.visitor.Refuse()
	}
}

func (s *session) leave(inOrder bool) {
	g := s.gate
	g.mu.Lock()
	defer g.mu.Unlock()
	c, state := g.clients[s.name], g.roster.StateOf(s.name)
	if c == nil || c.session != s {
		return
	}
	if c.session = nil; inOrder && (state == roster.Replaced || !s.refused) {
		c.leaves = state
	}
	g.notify()
}

// change runs a request that changes the disk. The first one of a joining client ends the migration.
func (s *session) change(ctx context.Context, f func() error) error {
	for g := s.gate; !s.writes.Load(); {
		err := g.achieve(ctx, roster.Write, s.name, func() bool { return g.roster.StateOf(s.name) == roster.Writer })
		if err == nil {
			err = s.settle(ctx)
		}
		if err != nil {
			return err
		}
	}
	return f()
}

// current returns nil if no client can have written through a newer gateway before the call.
func (s *session) current(ctx context.Context) error {
	if s.alone.Load() {
		return nil
	}
	return s.Confirm(ctx)
}
