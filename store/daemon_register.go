package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// Register registers a new daemon, or a new incarnation of a known one, and returns what to do with
// each replica in its pool.
//
// Errors: ErrInvalid, ErrPoolWiped, ErrPoolMismatch, ErrPoolRolledBack, ErrPoolCloned,
// ErrIncarnationAhead, ErrAddressInUse, ErrGone (removed as lost), ErrConflict (retry),
// ErrUnavailable.
func (s *Store) Register(ctx context.Context, r RegisterRequest) (*Registration, error) {
	if r.LeaseTTL == 0 {
		r.LeaseTTL = s.opts.DaemonTTL
	}
	if err := r.check(); err != nil {
		return nil, err
	}
	r.Replicas = cutDamage(r.Replicas)
	ident, err := s.rollback.Require()
	if err != nil {
		return nil, err
	}
	ctx, cancel := s.db.Deadline(ctx)
	defer cancel()
	lease, ttl, err := s.etcd.GrantLease(ctx, r.LeaseTTL)
	if err != nil {
		return nil, err
	}
	var reg *Registration
	err = s.db.Run(ctx, "register "+r.DaemonID, func(ctx context.Context, tx *txn.Txn) (err error) {
		reg, err = s.tryRegister(ctx, tx, r, lease, ttl)
		return err
	})
	if err != nil {
		s.noteRefusal(ctx, r.DaemonID, err)
		if !errors.Is(err, ErrUnavailable) { // otherwise the daemon may be registered with this lease
			s.etcd.RevokeLease(ctx, lease)
		}
		return nil, err
	}
	// Read the keys after the daemon is registered: a key that is published later waits for this
	// daemon.
	reg.ClusterID = ident.ClusterID
	reg.Grants, err = s.rules(ctx)
	reg.Mark = s.rollback.Watermark()
	s.onKeysConfirmed(ctx, r.KeysVersion)
	return reg, err
}

// registering holds what the decision on a registration is based on.
type registering struct {
	req                             RegisterRequest
	daemon, live, space, pool, gone etcd.Entry
	addresses                       []etcd.Entry        // of the claims
	rec                             schema.DaemonRecord // zero if the daemon is new
	liveRec                         *schema.LiveRecord
}

func (s *Store) tryRegister(
	ctx context.Context, tx *txn.Txn, r RegisterRequest, lease clientv3.LeaseID, ttl time.Duration,
) (*Registration, error) {
	g, rev, err := s.readRegistering(ctx, r)
	if err != nil {
		return nil, err
	}
	ident, err := s.rollback.Require() // as of that read
	if err != nil {
		return nil, err
	}
	name, err := view.BoundName(ctx, &g.rec, r.DaemonID)
	if err != nil {
		return nil, err
	}
	if err := g.guard(); err != nil {
		return nil, err
	}
	found, err := s.compareInventory(ctx, rev, r)
	if err != nil {
		return nil, err
	}
	if err := s.refuseLostDaemon(g.gone, &r); err != nil {
		return nil, err
	}
	if proved, err := s.rollback.DetectRollback(ctx, r.DaemonID, r.Mark, ident, rev); proved || err != nil {
		return nil, cmp.Or(err, txn.ErrAgain) // the next attempt reads again, in the new generation
	}
	tx.If(g.daemon.Unchanged(), g.live.Unchanged(), g.pool.Unchanged(), g.gone.Unchanged())
	rec := g.newRecord(name, found.verdicts)
	s.recordRegistration(tx, g, &rec)
	tx.Put(g.daemon.Key, rec)
	tx.Put(g.live.Key, g.newLive(found, ttl, ident.Generation), clientv3.WithLease(lease))
	tx.Put(g.pool.Key, schema.OwnerRecord{Header: schema.NewHeader(), DaemonID: r.DaemonID})
	tx.Delete(schema.PrefixGone + r.DaemonID)
	claimAddresses(tx, g.addresses, r.DaemonID, lease)
	if !g.space.Exists() {
		tx.If(g.space.Unchanged())
		tx.Put(g.space.Key, schema.SpaceRecord{Header: schema.NewHeader()})
	}
	if err := tx.Commit(ctx); err != nil {
		return nil, err
	}
	s.etcd.RevokeLease(ctx, g.live.Lease)
	return &Registration{
		LeaseTTL: ttl, RenewEvery: ttl / 3, Replicas: found.verdicts, Missing: found.missing, Revision: tx.Revision(),
	}, nil
}

func (s *Store) readRegistering(ctx context.Context, r RegisterRequest) (*registering, int64, error) {
	es, rev, err := s.db.Read(ctx, append(keysOf(addressClaims(r.Addresses)),
		schema.PrefixDaemons+r.DaemonID, schema.PrefixLive+r.DaemonID, schema.PrefixSpace+r.DaemonID, schema.PrefixPools+r.PoolID, schema.PrefixGone+r.DaemonID)...)
	if err != nil {
		return nil, 0, err
	}
	n := len(addressClaims(r.Addresses))
	g := &registering{
		req: r, addresses: es[:n], daemon: es[n], live: es[n+1], space: es[n+2], pool: es[n+3], gone: es[n+4],
	}
	if g.daemon.Exists() {
		if g.rec, err = txn.Decode[schema.DaemonRecord](g.daemon); err != nil {
			return nil, 0, err
		}
	}
	if g.live.Exists() {
		rec, err := txn.Decode[schema.LiveRecord](g.live)
		if err != nil {
			return nil, 0, err
		}
		g.liveRec = &rec
	}
	return g, rev, nil
}

// guard returns an error if the caller may not register as this daemon.
func (g *registering) guard() error {
	poolOwner, err := ownerOf(g.pool)
	if err != nil {
		return err
	}
	if err := g.guardPool(poolOwner); err != nil {
		return err
	}
	if err := g.guardIncarnation(); err != nil {
		return err
	}
	for i, c := range addressClaims(g.req.Addresses) {
		if err := c.free(g.addresses[i], g.req.DaemonID); err != nil {
			return err
		}
	}
	return nil
}

func (g *registering) refuse(err error, format string, args ...any) error {
	return &DaemonError{DaemonID: g.req.DaemonID, Detail: fmt.Sprintf(format, args...), Err: err}
}

// guardPool checks that the pool belongs to this daemon ID, and the ID to this pool.
func (g *registering) guardPool(owner string) error {
	switch {
	case owner != "" && owner != g.req.DaemonID:
		return g.refuse(ErrPoolMismatch, "pool %s belongs to daemon %s", g.req.PoolID, owner)
	case g.daemon.Exists() && g.rec.PoolID != g.req.PoolID:
		return g.refuse(ErrPoolWiped, "it is registered with pool %s, not %s; a wiped or new pool needs a new daemon ID",
			g.rec.PoolID, g.req.PoolID)
	}
	return nil
}

// guardIncarnation checks that the incarnation has increased. A new daemon's record starts at zero.
func (g *registering) guardIncarnation() error {
	r, recorded := &g.req, g.rec.Incarnation
	switch {
	case r.Incarnation < recorded:
		return &RolledBackError{DaemonID: r.DaemonID, Offered: r.Incarnation, Recorded: recorded}
	case r.Incarnation-recorded > MaxIncarnationJump:
		return g.refuse(ErrIncarnationAhead, "it reports incarnation %d, but its record has %d; the difference may be at most %d",
			r.Incarnation, recorded, MaxIncarnationJump)
	case r.Incarnation == recorded && g.liveRec != nil && g.liveRec.Addresses != r.Addresses:
		return g.refuse(ErrPoolCloned, "incarnation %d is already up at %s: two processes use copies of the pool",
			r.Incarnation, hostPort(g.liveRec.Addresses))
	}
	return nil
}

func ownerOf(e etcd.Entry) (string, error) {
	if !e.Exists() {
		return "", nil
	}
	rec, err := txn.Decode[schema.OwnerRecord](e)
	return rec.DaemonID, err
}

// compareInventory compares the inventory with the view at revision rev or later.
func (s *Store) compareInventory(ctx context.Context, rev int64, r RegisterRequest) (found findings, err error) {
	if err := s.view.WaitRevision(ctx, rev); err != nil {
		return found, err
	}
	s.view.core.RLock()
	defer s.view.core.RUnlock()
	found.verdicts, found.missing = s.view.t.reconcile(r.DaemonID, r.Replicas)
	found.ahead = s.view.t.restores.Ahead(r.Replicas, r.Seals)
	return found, nil
}

// findings is the result of comparing an inventory with the logs' records.
type findings struct {
	verdicts []ReplicaVerdict
	missing  []string
	ahead    []SealReport
}

func (g *registering) newRecord(name string, verdicts []ReplicaVerdict) schema.DaemonRecord {
	r := &g.req
	rec := schema.DaemonRecord{
		Header: schema.NewHeader(), PoolID: r.PoolID, Incarnation: r.Incarnation, Addresses: r.Addresses,
		CapacityBytes: r.Capacity, Media: r.Media, Transports: r.Transports, FlushModes: r.FlushModes,
		ThinBytes: r.ThinBytes,
		Labels:    r.Labels, Version: r.Version, Draining: g.rec.Draining, Identity: name,
		RegisteredAt: time.Now().UTC(),
	}
	for i, v := range verdicts {
		if v.Verdict == VerdictQuarantine {
			rec.Quarantined = append(rec.Quarantined, v.ReplicaID)
			rec.QuarantinedBytes += r.Replicas[i].Bytes
		}
	}
	return rec
}

func (g *registering) newLive(found findings, ttl time.Duration, generation uint64) schema.LiveRecord {
	r := &g.req
	return schema.LiveRecord{
		Header: schema.NewHeader(), Incarnation: r.Incarnation, Addresses: r.Addresses, FreeBytes: r.Free,
		Health: r.Health, Replicas: r.Replicas, Missing: found.missing, Seals: found.ahead, ReportedAt: time.Now().UTC(),
		TTLSeconds: int64(ttl / time.Second), Generation: generation, KeysVersion: r.KeysVersion,
	}
}
