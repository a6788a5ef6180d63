package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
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
	mark := s.watermark() // first, because the identity's lock must not be taken under the view's
	s.view.mu.RLock()
	defer s.view.mu.RUnlock()
	g, err := s.view.t.granting()
	if err != nil {
		return nil, err
	}
	return &HeartbeatAnswer{
		LeaseTTL: ttl, RenewEvery: ttl / 3, Grants: g.rules(s.opts.GrantPeriod, r.KeysVersion),
		Steps: s.view.t.tasksOf(r.DaemonID, s.opts.RecoverAfter), NewReplicas: s.view.t.newReplicas(r.DaemonID, live.rec.Generation), Revision: s.view.revision,
		Mark: mark, Untried: s.view.t.untried(r.DaemonID, time.Now()), AuditRound: s.view.t.auditRound,
	}, nil
}

func (r *HeartbeatRequest) check() error {
	if err := checkID("daemon_id", r.DaemonID); err != nil {
		return err
	}
	if r.Free < 0 || r.Free > MaxBytes {
		return invalid("free_bytes", "must be 0 to %d, not %d", MaxBytes, r.Free)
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
		return invalid("results", "must be at most %d, not %d", MaxInventory, len(r.Results))
	}
	if err := r.Mark.check(); err != nil {
		return err
	}
	return checkInventory(r.Replicas)
}

// renewDaemon renews the lease of this incarnation. It takes the lease's ID from the view, and
// reads etcd before it reports that there is no lease.
func (s *Store) renewDaemon(ctx context.Context, id string, incarnation uint64) (*liveRow, time.Duration, error) {
	live := s.view.live(id)
	if live == nil || live.rec.Incarnation != incarnation || live.rec.Outdated || s.isFromEarlierGeneration(live.rec) || !s.view.isDaemonCaller(ctx, id) {
		var err error
		if live, err = s.readLive(ctx, id, incarnation); err != nil {
			return nil, 0, err
		}
	}
	// The daemon may have registered again, with a new lease that the view does not show yet: try
	// again.
	for range 2 {
		ttl, err := s.etcd.RenewLease(ctx, live.lease)
		if err != nil {
			return nil, 0, err
		}
		if ttl > 0 {
			return live, ttl, nil
		}
		if live, err = s.readLive(ctx, id, incarnation); err != nil {
			return nil, 0, err
		}
	}
	return nil, 0, fmt.Errorf("renew daemon %s: %w", id, ErrConflict)
}

func (v *View) live(id string) *liveRow {
	v.mu.RLock()
	defer v.mu.RUnlock()
	if d := v.t.daemons[id]; d != nil {
		return d.live
	}
	return nil
}

// readLive reads the live record of this incarnation from etcd, or returns why there is none.
func (s *Store) readLive(ctx context.Context, id string, incarnation uint64) (*liveRow, error) {
	daemon := txn.At[schema.DaemonRecord](schema.PrefixDaemons + id)
	live := txn.At[schema.LiveRecord](schema.PrefixLive + id)
	gone := txn.Raw(schema.PrefixGone + id)
	if _, err := s.db.Load(ctx, daemon, live, gone); err != nil {
		return nil, err
	}
	if !daemon.Exists() {
		if gone.Exists() {
			return nil, &DaemonError{DaemonID: id, Detail: "stop the daemon", Err: ErrGone}
		}
		return nil, &DaemonError{DaemonID: id, Detail: "it is not registered; register", Err: ErrLeaseExpired}
	}
	rec := daemon.Rec
	if err := checkDaemonCaller(ctx, &rec, id); err != nil {
		return nil, err
	}
	switch {
	case incarnation < rec.Incarnation:
		return nil, &DaemonError{
			DaemonID: id, Err: ErrStaleIncarnation,
			Detail: fmt.Sprintf("incarnation %d has registered since incarnation %d", rec.Incarnation, incarnation),
		}
	case incarnation > rec.Incarnation, !live.Exists():
		return nil, &DaemonError{DaemonID: id, Detail: "register again", Err: ErrLeaseExpired}
	}
	if s.isFromEarlierGeneration(&live.Rec) {
		return nil, &DaemonError{
			DaemonID: id, Err: ErrLeaseExpired,
			Detail: "etcd was restored from a backup since the daemon registered; register again with the pool's inventory",
		}
	}
	if live.Rec.Outdated {
		return nil, &DaemonError{DaemonID: id, Detail: "a quarantined replica in its pool belongs to a log again; register again", Err: ErrLeaseExpired}
	}
	return newLiveRow(&live.Rec, live.Entry, time.Now()), nil
}

// isFromEarlierGeneration says whether the daemon registered before etcd was rolled back. Then its
// record lacks what the pool has received since.
func (s *Store) isFromEarlierGeneration(live *schema.LiveRecord) bool {
	id := s.knownIdentity()
	return id != nil && live.Generation < id.generation
}

// rewriteLive updates the live record if it has changed enough.
func (s *Store) rewriteLive(ctx context.Context, r HeartbeatRequest, live *liveRow) error {
	return s.db.Run(ctx, "heartbeat of "+r.DaemonID, func(ctx context.Context, tx *txn.Txn) error {
		next, changed := s.nextLive(r, live)
		if !changed {
			return nil
		}
		err := s.writeLive(ctx, tx, r.DaemonID, live, next)
		if !errors.Is(err, txn.ErrAgain) {
			return err
		}
		live, err = s.readLive(ctx, r.DaemonID, r.Incarnation)
		return cmp.Or(err, txn.ErrAgain)
	})
}

// writeLive replaces the live record and, if the addresses have changed, their claims.
func (s *Store) writeLive(ctx context.Context, tx *txn.Txn, id string, old *liveRow, next schema.LiveRecord) error {
	key := schema.PrefixLive + id
	next.PackEarly = len(s.view.OlderServers()) == 0 // etcd keeps each version for an hour
	tx.If(txn.HasRevision(key, old.mod))
	tx.Put(key, next, clientv3.WithLease(old.lease))
	if fresh := subtractClaims(addressClaims(next.Addresses), addressClaims(old.rec.Addresses)); len(fresh) > 0 {
		es, _, err := s.db.Read(ctx, keysOf(fresh)...)
		if err != nil {
			return err
		}
		for i, c := range fresh {
			if err := c.free(es[i], id); err != nil {
				return err
			}
		}
		claimAddresses(tx, es, id, old.lease)
	}
	tx.Do(releaseAddresses(old.rec.Addresses, addressClaims(next.Addresses))...)
	return tx.Commit(ctx)
}

// nextLive returns the live record after this heartbeat, and whether it differs enough from the old
// one to be written.
func (s *Store) nextLive(r HeartbeatRequest, old *liveRow) (schema.LiveRecord, bool) {
	next := *old.rec
	next.Health, next.FreeBytes, next.ReportedAt = r.Health, r.Free, time.Now().UTC()
	if r.Addresses.TCPPort != 0 {
		next.Addresses = r.Addresses
	}
	if r.Replicas != nil {
		next.Replicas = r.Replicas
		next.Missing = s.view.stillMissing(r.DaemonID, old.rec.Missing, r.Replicas)
	}
	if r.KeysVersion != 0 {
		next.KeysVersion = r.KeysVersion
	}
	changed := next.KeysVersion != old.rec.KeysVersion || next.Health != old.rec.Health ||
		next.Addresses != old.rec.Addresses ||
		s.freeMoved(r.DaemonID, old.rec.FreeBytes, r.Free) ||
		len(next.Missing) != len(old.rec.Missing) ||
		!sameReplicas(old.rec.Replicas, next.Replicas) ||
		!slices.Equal(old.rec.Replicas, next.Replicas) && (time.Since(old.at) >= s.opts.ReportEvery || s.view.compares(next.Replicas, old.summaries))
	return next, changed
}

// freeMoved says whether the free space has changed enough to matter for placement: by 1% of the
// capacity, or from a value that prevents the placement of replicas.
func (s *Store) freeMoved(id string, old, now int64) bool {
	if old == now {
		return false
	}
	s.view.mu.RLock()
	defer s.view.mu.RUnlock()
	d := s.view.t.daemons[id]
	if d == nil || d.rec == nil {
		return true
	}
	reservation := unreserved(d.rec, d.reserved)
	return max(old-now, now-old) >= max(1, d.rec.CapacityBytes/100) || min(old, now) < reservation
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
	v.mu.RLock()
	defer v.mu.RUnlock()
	d := v.t.daemons[daemonID]
	return slices.DeleteFunc(slices.Clone(missing), func(id string) bool {
		return d != nil && slices.ContainsFunc(reported, func(r ReplicaSummary) bool {
			return r.ReplicaID == id && v.t.verdict(d, r).Verdict == VerdictKeep
		})
	})
}
