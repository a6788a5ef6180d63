package agent

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"

	"github.com/gravenio/graven/internal/auth/grant"
	"github.com/gravenio/graven/pmemlog"
	"github.com/gravenio/graven/rdmaio"
	"github.com/gravenio/graven/replog/promise"
)

// makeable are the states in which a replica may be made at a Hello: it has
// promised nothing yet. Read-only.
var makeable = []string{"allocated", "learner"}

// host is the agent as the listener sees it.
type host struct{ a *Agent }

// Hello implements [rdmaio.Host]. The listener logs refusals.
func (s host) Hello(ctx context.Context, h rdmaio.Hello) (rdmaio.Target, rdmaio.Welcome, error) {
	if s.a.reach.test(&h) {
		return nil, rdmaio.Welcome{}, fmt.Errorf("%w: %w", rdmaio.ErrTest, refuse(rdmaio.ErrUnknownLog, "this tests the address of daemon %s", s.a.id))
	}
	t, w, err := s.hello(ctx, &h)
	if err != nil {
		err = wireError(err)
		s.a.metrics.refused(err)
		return nil, rdmaio.Welcome{}, err
	}
	s.a.reach.served()
	return t, w, nil
}

func (s host) hello(ctx context.Context, h *rdmaio.Hello) (*target, rdmaio.Welcome, error) {
	a := s.a
	self := a.pool.Identity()
	if self.Cluster.IsZero() {
		a.poolWorker.binding(ctx)
		self = a.pool.Identity()
	}
	if self.Cluster.IsZero() {
		return nil, rdmaio.Welcome{}, refuse(rdmaio.ErrUnknownLog, "daemon %s is not registered yet", a.id)
	}
	if h.Cluster != self.Cluster {
		return nil, rdmaio.Welcome{}, refuse(rdmaio.ErrUnknownLog, "daemon %s belongs to cluster %s, not to %s", a.id, self.Cluster, h.Cluster)
	}
	if a.stopped.Load() {
		return nil, rdmaio.Welcome{}, refuse(rdmaio.ErrLost, "daemon %s is leaving", a.id)
	}
	holder := grant.HolderOf(h.Grant)
	if err := a.checkHolder(holder); err != nil {
		return nil, rdmaio.Welcome{}, grantError(err)
	}
	replica, key, created, err := s.replica(ctx, h)
	if err != nil {
		return nil, rdmaio.Welcome{}, err
	}
	r := replica.replica
	if r.Log() != h.Log || r.Capacity() != h.Capacity {
		return nil, rdmaio.Welcome{}, refuse(rdmaio.ErrUnknownLog, "replica %s belongs to log %s and has a ring of %d bytes, not to log %s with %d bytes",
			h.Replica, r.Log(), r.Capacity(), h.Log, h.Capacity)
	}
	if promised := r.Info().Slot.Fenced; !h.ReadOnly && !promised.Admits(h.Term) {
		return nil, rdmaio.Welcome{}, &pmemlog.FencedError{Term: h.Term, Promised: promised}
	}
	t := &target{
		a: a, hosted: replica, term: h.Term, grant: sha256.Sum256([]byte(h.Grant)), key: key,
		cheap: self.Kind != pmemlog.KindFile,
	}
	t.endIfRevoked(holder)
	replica.admit(t, h.ReadOnly)
	a.metrics.sessions.Add(1)
	return t, rdmaio.Welcome{
		Daemon: a.id, Pool: self.Pool, Media: string(s.a.media()), FlushMode: "ack", Created: created,
		Promise: promise.Length,
	}, nil
}

// replica returns the replica that the Hello names, if the client may use it, and the client's key. It
// creates the replica if the Hello requests that and the grant allows it.
func (s host) replica(ctx context.Context, h *rdmaio.Hello) (found *hosted, key string, created bool, err error) {
	found, err = s.a.catalog.find(h.Replica)
	if h.ReadOnly {
		return s.readable(h, found, err)
	}
	if err == nil && found.knows(h) {
		key = found.clientKey()
		return found, key, false, s.checkKey(key, h.Peer)
	}
	p, gerr := s.check(h)
	if gerr != nil {
		return nil, "", false, gerr
	}
	if promised := err == nil && found.replica.Info().Slot.Fenced == h.Term; !promised {
		// The pool may have been rolled back or cloned. Registration detects that, and before it
		// no new writer may rely on the replica. The writer that has fenced it may reconnect: this
		// needs no control plane.
		if !s.a.poolWorker.binding(ctx) {
			return nil, "", false, refuse(rdmaio.ErrBusy, "daemon %s has not registered since its start, and serves no new writer before that", s.a.id)
		}
		if err := s.checkFirst(&p); err != nil {
			return nil, "", false, err
		}
	}
	if !errors.Is(err, pmemlog.ErrNotFound) {
		return found, p.key, false, err
	}
	if !slices.Contains(makeable, p.state) { // rule: a present replica is never created again
		return nil, "", false, refuse(rdmaio.ErrReplicaMissing, "replica %s is %s and not in the pool of daemon %s", h.Replica, p.state, s.a.id)
	}
	if !h.Create {
		return nil, "", false, refuse(rdmaio.ErrUnknownLog, "replica %s is %s and not created yet", h.Replica, p.state)
	}
	found, created, err = s.a.catalog.findOrCreate(ctx, pmemlog.Spec{
		Cluster: h.Cluster, Log: h.Log, Replica: h.Replica, Capacity: h.Capacity,
	})
	return found, p.key, created, err
}

// readable is replica for a reader.
func (s host) readable(h *rdmaio.Hello, found *hosted, err error) (*hosted, string, bool, error) {
	if err := s.checkReader(h); err != nil {
		return nil, "", false, err
	}
	if errors.Is(err, pmemlog.ErrNotFound) {
		err = refuse(rdmaio.ErrUnknownLog, "daemon %s has no replica %s", s.a.id, h.Replica)
	}
	return found, "", false, err
}
