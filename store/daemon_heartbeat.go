package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/rollback"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// Heartbeat renews the daemon's lease, records what has changed, accepts the results of steps and
// returns the next ones. If nothing has changed, it writes nothing to etcd.
//
// Errors: ErrInvalid; ErrLeaseExpired (register again), ErrStaleIncarnation (stop serving) and
// ErrGone (stop), each only after a linearizable read; ErrConflict (retry); ErrUnavailable.
func (s *Store) Heartbeat(ctx context.Context, r HeartbeatRequest) (*HeartbeatAnswer, error) {
	if err := r.check(); err != nil {
		return nil, err
	}
	r.Replicas = cutDamage(r.Replicas)
	ctx, cancel := s.db.Deadline(ctx)
	defer cancel()
	live, ttl, err := s.renewDaemon(ctx, r.DaemonID, r.Incarnation)
	if err != nil {
		s.noteRefusal(ctx, r.DaemonID, err)
		return nil, err
	}
	if err := s.checkWatermark(ctx, r.DaemonID, r.Incarnation, r.Mark); err != nil {
		return nil, err
	}
	s.view.recordHeartbeat(r.DaemonID)
	if err := s.takeResults(ctx, r.DaemonID, r.Results); err != nil {
		return nil, err
	}
	if err := s.rewriteLive(ctx, r, live); err != nil {
		return nil, err
	}
	s.onKeysConfirmed(ctx, r.KeysVersion)
	mark := s.rollback.Watermark() // first, because the identity's lock must not be taken under the view's
	s.view.core.RLock()
	defer s.view.core.RUnlock()
	g, err := s.view.t.Granting()
	if err != nil {
		return nil, err
	}
	return &HeartbeatAnswer{
		LeaseTTL: ttl, RenewEvery: ttl / 3, Grants: g.Rules(s.opts.GrantPeriod, r.KeysVersion),
		Steps:       s.view.t.tasksOf(r.DaemonID, s.opts.RecoverAfter),
		NewReplicas: s.view.t.newReplicas(r.DaemonID, live.Rec.Generation), Revision: s.view.core.At,
		Mark: mark, Untried: s.view.t.untried(r.DaemonID, time.Now()), AuditRound: s.view.t.copies.LastAuditRound(),
	}, nil
}

func (r *HeartbeatRequest) check() error {
	if err := refuse.CheckID("daemon_id", r.DaemonID); err != nil {
		return err
	}
	if r.Free < 0 || r.Free > MaxBytes {
		return refuse.Invalid("free_bytes", "must be 0 to %d, not %d", MaxBytes, r.Free)
	}
	if r.Addresses.TCPPort != 0 {
		if err := checkAddresses(r.Addresses); err != nil {
			return err
		}
	}
	if err := checkHealth(&r.Health); err != nil {
		return err
	}
	if len(r.Results) > MaxInventory {
		return refuse.Invalid("results", "must be at most %d, not %d", MaxInventory, len(r.Results))
	}
	if err := rollback.CheckMark(r.Mark); err != nil {
		return err
	}
	return checkInventory(r.Replicas)
}

// renewDaemon renews the lease of this incarnation. It takes the lease's ID from the view, and
// reads etcd before it reports that there is no lease.
func (s *Store) renewDaemon(ctx context.Context, id string, incarnation uint64) (*view.LiveRow, time.Duration, error) {
	live := s.view.live(id)
	if live == nil || live.Rec.Incarnation != incarnation || live.Rec.Outdated ||
		s.records.IsFromEarlierGeneration(live.Rec) || !s.view.core.IsDaemonCaller(ctx, id) {
		var err error
		if live, err = s.records.ReadLive(ctx, id, incarnation); err != nil {
			return nil, 0, err
		}
	}
	// The daemon may have registered again, with a new lease that the view does not show yet: try
	// again.
	for range 2 {
		ttl, err := s.etcd.RenewLease(ctx, live.Lease)
		if err != nil {
			return nil, 0, err
		}
		if ttl > 0 {
			return live, ttl, nil
		}
		if live, err = s.records.ReadLive(ctx, id, incarnation); err != nil {
			return nil, 0, err
		}
	}
	return nil, 0, fmt.Errorf("renew daemon %s: %w", id, ErrConflict)
}

func (v *View) live(id string) *view.LiveRow {
	v.core.RLock()
	defer v.core.RUnlock()
	if d := v.t.Daemons[id]; d != nil {
		return d.Live
	}
	return nil
}

// rewriteLive updates the live record if it has changed enough.
func (s *Store) rewriteLive(ctx context.Context, r HeartbeatRequest, live *view.LiveRow) error {
	return s.db.Run(ctx, "heartbeat of "+r.DaemonID, func(ctx context.Context, tx *txn.Txn) error {
		next, changed := s.nextLive(r, live)
		if !changed {
			return nil
		}
		err := s.writeLive(ctx, tx, r.DaemonID, live, next)
		if !errors.Is(err, txn.ErrAgain) {
			return err
		}
		live, err = s.records.ReadLive(ctx, r.DaemonID, r.Incarnation)
		return cmp.Or(err, txn.ErrAgain)
	})
}

// writeLive replaces the live record and, if the addresses have changed, their claims.
func (s *Store) writeLive(
	ctx context.Context, tx *txn.Txn, id string, old *view.LiveRow, next schema.LiveRecord,
) error {
	key := schema.PrefixLive + id
	tx.If(txn.HasRevision(key, old.Mod))
	tx.Put(key, next, clientv3.WithLease(old.Lease))
	if fresh := subtractClaims(addressClaims(next.Addresses), addressClaims(old.Rec.Addresses)); len(fresh) > 0 {
		es, _, err := s.db.Read(ctx, keysOf(fresh)...)
		if err != nil {
			return err
		}
		for i, c := range fresh {
			if err := c.free(es[i], id); err != nil {
				return err
			}
		}
		claimAddresses(tx, es, id, old.Lease)
	}
	tx.Do(releaseAddresses(old.Rec.Addresses, addressClaims(next.Addresses))...)
	return tx.Commit(ctx)
}

// nextLive returns the live record after this heartbeat, and whether it differs enough from the old
// one to be written.
func (s *Store) nextLive(r HeartbeatRequest, old *view.LiveRow) (schema.LiveRecord, bool) {
	next := *old.Rec
	next.Health, next.FreeBytes, next.ReportedAt = r.Health, r.Free, time.Now().UTC()
	if r.Addresses.TCPPort != 0 {
		next.Addresses = r.Addresses
	}
	if r.Replicas != nil {
		next.Replicas = r.Replicas
		next.Missing = s.view.stillMissing(r.DaemonID, old.Rec.Missing, r.Replicas)
	}
	if r.KeysVersion != 0 {
		next.KeysVersion = r.KeysVersion
	}
	changed := next.KeysVersion != old.Rec.KeysVersion || next.Health != old.Rec.Health ||
		next.Addresses != old.Rec.Addresses ||
		s.freeMoved(r.DaemonID, old.Rec.FreeBytes, r.Free) ||
		len(next.Missing) != len(old.Rec.Missing) ||
		!sameReplicas(old.Rec.Replicas, next.Replicas) ||
		!slices.Equal(old.Rec.Replicas, next.Replicas) &&
			(time.Since(old.At) >= s.opts.ReportEvery || s.view.compares(next.Replicas, old.Summaries))
	return next, changed
}

// freeMoved says whether the free space has changed enough to matter for placement: by 1% of the
// capacity, or from a value that prevents the placement of replicas.
func (s *Store) freeMoved(id string, old, now int64) bool {
	if old == now {
		return false
	}
	s.view.core.RLock()
	defer s.view.core.RUnlock()
	d := s.view.t.Daemons[id]
	if d == nil || d.Rec == nil {
		return true
	}
	reservation := view.Unreserved(d.Rec, d.Reserved)
	return max(old-now, now-old) >= max(1, d.Rec.CapacityBytes/100) || min(old, now) < reservation
}

// sameReplicas compares what does not change with every append, and the progress of a replica
// that is being created by tenths.
func sameReplicas(a, b []ReplicaSummary) bool {
	return slices.EqualFunc(a, b, func(x, y ReplicaSummary) bool {
		return x.ReplicaID == y.ReplicaID && x.LogID == y.LogID && x.Bytes == y.Bytes &&
			tenthsUnwritten(&x) == tenthsUnwritten(&y) &&
			x.Epoch == y.Epoch && x.Connected == y.Connected && x.Suspect == y.Suspect && x.Damage == y.Damage && x.DamageLSN == y.DamageLSN
	})
}

// tenthsUnwritten is rounded up, so that it is 0 only for a whole replica.
func tenthsUnwritten(r *ReplicaSummary) int64 {
	return (10*r.Unwritten + r.Bytes - 1) / max(1, r.Bytes)
}

// stillMissing returns the missing replicas that the report still lacks, or reports with another
// log or size than recorded. A report also lists quarantined replicas.
func (v *View) stillMissing(daemonID string, missing []string, reported []ReplicaSummary) []string {
	v.core.RLock()
	defer v.core.RUnlock()
	d := v.t.Daemons[daemonID]
	return slices.DeleteFunc(slices.Clone(missing), func(id string) bool {
		return d != nil && slices.ContainsFunc(reported, func(r ReplicaSummary) bool {
			return r.ReplicaID == id && v.t.verdict(d, r).Verdict == VerdictKeep
		})
	})
}

// checkWatermark checks the watermark in a heartbeat. When a new generation starts, the daemon has
// to register again, like all others.
func (s *Store) checkWatermark(ctx context.Context, daemonID string, incarnation uint64, m EtcdMark) error {
	proved, err := s.provesRollback(ctx, daemonID, m)
	if !proved || err != nil {
		return err
	}
	_, err = s.records.ReadLive(ctx, daemonID, incarnation)
	return err
}

// provesRollback starts a new generation if it returns true. It reads etcd only if the watermark is
// above what this server knows.
func (s *Store) provesRollback(ctx context.Context, daemonID string, m EtcdMark) (bool, error) {
	id := s.rollback.Known()
	if id == nil || m == (EtcdMark{}) || !s.rollback.IsAhead(id, &m) {
		return false, nil
	}
	ctx, cancel := s.db.Deadline(ctx)
	defer cancel()
	at, err := s.db.Load(ctx) // another server may have been ahead, rather than etcd
	if err != nil {
		return false, err
	}
	if id, err = s.rollback.Require(); err != nil {
		return false, err
	}
	return s.rollback.DetectRollback(ctx, daemonID, m, id, at.Revision)
}
