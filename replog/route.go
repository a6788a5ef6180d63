package replog

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/rdmaio"
	"github.com/gravenio/graven/rdmaio/card"
	"github.com/gravenio/graven/replog/core"
)

// ReplicaRoute tells over which transport a replica is written.
type ReplicaRoute struct {
	Replica format.ID
	Daemon  string

	// Route is that of the newest session. If there was none, Transport is empty and Why is the
	// reason.
	rdmaio.Route
}

// Routes returns the transport of each replica, in the order of Status.
func (w *Writer) Routes() []ReplicaRoute {
	w.mu.Lock()
	defer w.mu.Unlock()
	var all []ReplicaRoute
	for _, s := range w.core.Status() {
		p := w.peers[s.Index]
		r := ReplicaRoute{Replica: p.id, Daemon: p.daemon, Route: p.route}
		if r.Transport == "" {
			r.Why = s.Reason
		}
		all = append(all, r)
	}
	return all
}

// daemonOf returns the daemon of a replica, or "". The writer's lock is held.
func (w *Writer) daemonOf(replica format.ID) string {
	for _, p := range w.peers {
		if p.id == replica {
			return p.daemon
		}
	}
	return ""
}

// noteRoute stores and logs the transport of a session that has fenced its replica.
func (p *peer) noteRoute(conn rdmaio.Session) {
	route := rdmaio.Route{Transport: "tcp"}
	if r, ok := conn.(rdmaio.Routed); ok {
		route = r.Route()
	}
	p.w.mu.Lock()
	p.route = route
	if errors.Is(p.refusal, rdmaio.ErrNoSpace) {
		p.refusal = nil
	}
	p.w.mu.Unlock()
	args := []any{"transport", route.Transport}
	if route.Card != "" {
		args = append(args, "card", route.Card)
	}
	if route.Why != nil {
		args = append(args, "why_not_verbs", route.Why)
	}
	level := slog.LevelInfo
	if route.Card == "" && (route.Why == nil || errors.Is(route.Why, card.ErrNoCard) || errors.Is(route.Why, card.ErrNoLibrary)) {
		level = slog.LevelDebug // on a host without RDMA, TCP is no news
	}
	p.log.Log(context.Background(), level, "session established", args...)
}

// noteMissingRDMA notes that a session was refused because RDMA is required and not available. Another
// attempt would fail in the same way.
func (p *peer) noteMissingRDMA(why error) {
	if errors.Is(why, rdmaio.ErrLane) {
		p.w.mu.Lock()
		defer p.w.mu.Unlock()
		p.refusal = why
	}
}

// noteRefusedConnection notes that the daemon refused the connection because of TLS, a key or the user.
// While the log is being opened, another attempt would fail in the same way. A writer that is open keeps
// trying, since its daemons may be switching to other settings one by one.
func (p *peer) noteRefusedConnection(why error) {
	for _, kind := range [...]error{
		rdmaio.ErrTLS, rdmaio.ErrUntrusted, rdmaio.ErrGrantNoKey, rdmaio.ErrGrantClientKey, rdmaio.ErrUser,
	} {
		if errors.Is(why, kind) {
			p.refuseOpen(why)
			return
		}
	}
}

// noteNoRoom notes that a fence failed because a thin pool has no room for the ring. An open
// does not wait for room; a writer that is open keeps trying.
func (p *peer) noteNoRoom(why error) {
	if errors.Is(why, rdmaio.ErrNoSpace) {
		p.refuseOpen(why)
	}
}

// refuseOpen records a refusal that counts only while the log is being opened.
func (p *peer) refuseOpen(why error) {
	p.w.mu.Lock()
	defer p.w.mu.Unlock()
	select {
	case <-p.w.opened:
		p.refusal = nil
	default:
		p.refusal = why
	}
}

// failIfRefused fails what waits for replicas that retrying can't reach: the open, or the
// appends until enough replicas work again. The writer's lock is held.
func (w *Writer) failIfRefused(p *peer) {
	able := 0
	for _, s := range w.core.Status() {
		if s.State != core.Learner && w.peers[s.Index].refusal == nil {
			able++
		}
	}
	if able >= w.grant.AckQuorum {
		return
	}
	why := fmt.Errorf("%s: %w", w.core.Title(p.id), p.refusal)
	select {
	case w.refusals <- why:
	default: // the open fails with the first reason
	}
	if w.core.Stalled() {
		w.failAppendsLocked(why)
	}
}
