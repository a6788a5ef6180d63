package admission

import (
	"cmp"
	"context"
	"sync/atomic"

	"github.com/gravenio/graven/internal/volumes/roster"
	"github.com/gravenio/graven/volume/frontend/nbd"
)

// session is the disk as one connection sees it.
type session struct {
	Volume
	gate          *Gate
	name, address string
	mapping       string // its ID, or ""
	visitor       nbd.Visitor

	// These change under the gate's lock.
	writes  atomic.Bool // the client is a writer, and former writers are drained
	alone   atomic.Bool // and no other client writes
	refused bool        // for as long as the connection lasts

	wrote atomic.Bool
	// These are guarded by the gate's lock.
	client    *client // nil if the session was refused from its beginning
	ousted    int     // client.ousted before this session
	displaced bool    // by a newer session
	refusal   error   // of its handshake
}

// enter admits a connection. Unless it fails, the caller calls leave when the connection has ended.
func (g *Gate) enter(ctx context.Context, name, address, mapping string, v nbd.Visitor) (*session, error) {
	s := &session{Volume: g.volume, gate: g, name: name, address: address, mapping: mapping, visitor: v}
	recording, cancel := context.WithTimeout(ctx, recordTime)
	defer cancel()
	if err := g.achieve(recording, name, s.register); err != nil {
		return nil, err
	}
	if s.refusal != nil {
		return nil, s.refusal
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

// register makes this the client's only connection, or returns the action that has to come first. It needs the lock.
func (s *session) register() roster.Action {
	g := s.gate
	c := cmp.Or(g.clients[s.name], &client{})
	switch state, mismatch := g.roster.StateOf(s.name), s.mismatch(g.roster); {
	case (state.IsRefused() || mismatch != nil) && s.visitor.Reconnects:
		s.restrict(g.roster)
		return ""
	case mismatch != nil:
		s.refusal = mismatch
		return ""
	case !state.IsActive():
		return roster.Enter
	}
	if c.leaves = ""; c.doubted == g.roster.Number {
		return roster.Enter
	}
	c.connect(s)
	g.clients[s.name] = c
	g.notify()
	return ""
}

// settle waits for the requests of all connections that were closed or refused, and then lets a writer write.
func (s *session) settle(ctx context.Context) error {
	g := s.gate
	g.mu.Lock()
	before := g.roster
	g.mu.Unlock()
	if err := s.Settle(ctx); err != nil {
		return err
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if !s.refused && before.StateOf(s.name) == roster.Writer && g.roster.StateOf(s.name) == roster.Writer {
		s.writes.Store(before.MayWrite(s.name) && g.roster.MayWrite(s.name))
		s.alone.Store(!g.roster.Shared)
	}
	return nil
}

// restrict takes away what the client's state does not allow. It needs the lock.
func (s *session) restrict(r roster.Roster) {
	state := r.StateOf(s.name)
	if s.mismatch(r) != nil { // the name may be active again, by another mapping
		state = ""
	}
	if state == "" || !r.MayWrite(s.name) {
		s.writes.Store(false)
	}
	if state != roster.Writer || r.Shared {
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
	if s.client != nil {
		s.client.left(s, inOrder && s.mapping == "", g.roster.StateOf(s.name))
		g.notify()
	}
}

// change runs a request that changes the disk. The first one ends a migration, and outdates the dormant clients.
func (s *session) change(ctx context.Context, f func() error) error {
	for g := s.gate; !s.writes.Load(); {
		err := g.achieve(ctx, s.name, s.beforeWrite)
		if err == nil {
			err = cmp.Or(s.settle(ctx), ctx.Err()) // a refusal ends the context
		}
		if err != nil {
			return err
		}
	}
	s.noteWrite()
	return f()
}

// beforeWrite returns the action that a write needs, or "". It needs the lock.
func (s *session) beforeWrite() roster.Action {
	switch r := s.gate.roster; {
	case s.refused, r.MayWrite(s.name):
		return ""
	case r.StateOf(s.name) == roster.Writer:
		return roster.Claim
	default:
		return roster.Write
	}
}

func (s *session) noteWrite() {
	if !s.wrote.Load() {
		s.wrote.Store(true)
	}
}

// current returns nil if no client can have written through a newer gateway before the call.
func (s *session) current(ctx context.Context) error {
	if s.alone.Load() {
		return nil
	}
	return s.Confirm(ctx)
}
