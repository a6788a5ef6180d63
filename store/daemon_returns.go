package store

import (
	"context"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/schema"
)

// A daemon is flapping if it has returned FlapReturns times within FlapWindow without a clean
// shutdown.
const (
	FlapReturns = 3
	FlapWindow  = 15 * time.Minute
)

// Flapping reports whether the daemon keeps failing and returning.
func (d *Daemon) Flapping(now time.Time) bool { return flapping(d.Returns, now) }

func flapping(returns []time.Time, now time.Time) bool {
	return len(returns) >= FlapReturns && now.Sub(returns[len(returns)-FlapReturns]) < FlapWindow
}

// stoppedOp returns the write of a schema.StoppedRecord, which lasts as long as journal entries do.
func (s *Store) stoppedOp(ctx context.Context, id string, incarnation uint64) (clientv3.Op, error) {
	lease, err := s.journalLease.ID(ctx)
	return put(schema.PrefixStopped+id, schema.StoppedRecord{Header: schema.NewHeader(), Incarnation: incarnation}, clientv3.WithLease(lease)), err
}

func (t *tables) wasStopped(id string, rec *schema.DaemonRecord) bool {
	incarnation, ok := t.stopped[id]
	return ok && incarnation == rec.Incarnation
}

// recordRegistration records a return in the daemon's next record, and returns the writes of the
// journal entries about a registration. The leader writes the entry for a daemon that returns after
// its lease has expired.
func (s *Store) recordRegistration(ctx context.Context, g *registering, next *schema.DaemonRecord) ([]clientv3.Op, error) {
	r := &g.req
	if !g.daemon.Exists() {
		journalOp, err := s.daemonJournalOp(ctx, JournalDaemonRegistered, r.DaemonID,
			"for the first time, with pool %s of %d bytes on %s at %s", r.PoolID, r.Capacity, r.Media, hostPort(r.Addresses))
		return []clientv3.Op{journalOp}, err
	}
	next.Returns = g.rec.Returns
	s.view.mu.RLock()
	stopped := s.view.t.wasStopped(r.DaemonID, &g.rec)
	s.view.mu.RUnlock()
	if stopped || g.live.Exists() && r.Incarnation == g.rec.Incarnation {
		return nil, nil
	}
	next.Returns = append(slices.Clone(g.rec.Returns[max(0, len(g.rec.Returns)-FlapReturns+1):]), next.RegisteredAt)
	if !g.live.Exists() || flapping(g.rec.Returns, next.RegisteredAt) {
		return nil, nil
	}
	text := "its agent ended without being stopped, and is back"
	if flapping(next.Returns, next.RegisteredAt) {
		text += "; while it is flapping, its next restarts get no entry"
	}
	journalOp, err := s.daemonJournalOp(ctx, JournalDaemonRestarted, r.DaemonID, "%s", text)
	return []clientv3.Op{journalOp}, err
}
