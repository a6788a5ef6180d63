package store

import (
	"context"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"

	caller "github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/jobs"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// Quotas have no counters that could drift. A transaction that adds to a holder's use reads the quota's key, waits
// until the view has that revision, adds up the volumes, and then compares and rewrites the key. So of two such
// transactions, one sees the other. Reports, rollbacks and adoptions don't ask, and may exceed a quota.

// demand returns what a change adds to the use of each of its holders.
type demand func(*tables) QuotaAmount

func newVolumeOf(bytes int64) demand {
	return func(*tables) QuotaAmount { return QuotaAmount{SizeBytes: bytes, Volumes: 1} }
}

func growthTo(volumeID string, bytes int64) demand {
	return func(t *tables) QuotaAmount { return QuotaAmount{SizeBytes: bytes - t.chargedSize(volumeID)} }
}

// charge returns ErrQuotaExceeded, or adds the part of a transaction that keeps it within the holders'
// quotas.
func (s *Store) charge(ctx context.Context, tx *txn.Txn, holders []QuotaHolder, more demand) error {
	es, rev, err := s.readQuotas(ctx, holders)
	if err != nil {
		return err
	}
	bounds := map[QuotaHolder]QuotaAmount{}
	for i, e := range es {
		if tx.If(e.Unchanged()); !e.Exists() {
			continue
		}
		rec, err := txn.Decode[schema.QuotaRecord](e)
		if err != nil {
			return err
		}
		bounds[holders[i]] = rec.QuotaAmount
		tx.Touch(e)
	}
	if len(bounds) == 0 {
		return nil
	}
	if err := s.view.WaitRevision(ctx, rev); err != nil {
		return err
	}
	s.view.core.RLock()
	defer s.view.core.RUnlock()
	for _, q := range s.view.t.withUse(bounds) {
		if err := q.admit(more(s.view.t)); err != nil {
			return err
		}
	}
	return nil
}

func (s *Store) readQuotas(ctx context.Context, holders []QuotaHolder) ([]etcd.Entry, int64, error) {
	if len(holders) == 0 {
		return nil, 0, nil
	}
	keys := make([]string, len(holders))
	for i, h := range holders {
		keys[i] = h.key()
	}
	return s.db.Read(ctx, keys...)
}

// admit checks only the bounds to which a change adds.
func (q *Quota) admit(more QuotaAmount) error {
	switch {
	case more.Volumes > 0 && exceeds(q.Used.Volumes+more.Volumes, q.Most.Volumes):
		return refuse.As(ErrQuotaExceeded,
			"%s has a quota of %s, and has %d: delete a volume, or have an admin raise the quota",
			q.QuotaHolder, words.Count(uint64(q.Most.Volumes), "volume"), q.Used.Volumes)
	case more.SizeBytes > 0 && exceeds(q.Used.SizeBytes+more.SizeBytes, q.Most.SizeBytes):
		return refuse.As(ErrQuotaExceeded,
			"%s has a quota of %s, uses %s, and needs %s more: delete a volume, or have an admin raise the quota",
			q.QuotaHolder, words.Size(q.Most.SizeBytes), words.Size(q.Used.SizeBytes), words.Size(more.SizeBytes))
	case more.LogBytes > 0 && exceeds(q.Used.LogBytes+more.LogBytes, q.maxLogBytes(more.Volumes)):
		return refuse.As(ErrQuotaExceeded, "%s may have logs of %s, has %s, and needs %s more: "+
			"choose a smaller capacity for the log, or have an admin raise the quota's bound for logs", q.QuotaHolder,
			words.Size(q.maxLogBytes(more.Volumes)), words.Size(q.Used.LogBytes), words.Size(more.LogBytes))
	}
	return nil
}

// freeLogBytes is the default capacity of a volume's log.
const freeLogBytes = 256 << 20

// maxLogBytes returns the bound for the logs' capacities. Without a bound of its own, each volume may have a log of the
// default capacity, and the bound for sizes limits the rest.
func (q *Quota) maxLogBytes(newVolumes int64) int64 {
	if q.Most.LogBytes > 0 || q.Most.SizeBytes == 0 {
		return q.Most.LogBytes
	}
	return q.Most.SizeBytes + (q.Used.Volumes+newVolumes)*freeLogBytes
}

// chargeCreation is charge for a new log, and for the volume that is created with it.
func (s *Store) chargeCreation(ctx context.Context, tx *txn.Txn, c *creation, rec *schema.LogRecord) error {
	more := QuotaAmount{LogBytes: rec.CapacityBytes}
	switch {
	case c.replaces != nil:
		more.LogBytes -= c.replaces.old.Rec.CapacityBytes
	case c.succeeds != nil: // else a full quota would not even let a log shrink
		more.LogBytes -= c.succeeds.formerCapacity
	case c.volume != nil && c.volume.adopt != nil:
		return nil
	case c.volume != nil:
		more.SizeBytes, more.Volumes = c.volume.rec.SizeBytes, 1
	}
	return s.charge(ctx, tx, holdersOf(rec.Owner, rec.Groups), func(*tables) QuotaAmount { return more })
}

// chargeNewHolders is charge for a volume whose log gets another owner or other groups. v is nil for a plain log.
func (s *Store) chargeNewHolders(
	ctx context.Context, tx *txn.Txn, v *records.Volume, from, to *schema.LogRecord,
) error {
	before, after := holdersOf(from.Owner, from.Groups), holdersOf(to.Owner, to.Groups)
	if err := s.checkTransfer(ctx, before, to); err != nil {
		return err
	}
	if v == nil {
		return s.charge(ctx, tx, holdersExcept(after, before), func(*tables) QuotaAmount {
			return QuotaAmount{LogBytes: to.CapacityBytes}
		})
	}
	growth := txn.Raw(schema.PrefixGrowth + v.ID)
	if _, err := s.db.Load(ctx, growth); err != nil {
		return err
	}
	err := s.charge(ctx, tx, holdersExcept(after, before), func(t *tables) QuotaAmount {
		return QuotaAmount{SizeBytes: t.chargedSize(v.ID), Volumes: 1, LogBytes: to.CapacityBytes}
	})
	tx.If(growth.Unchanged(), v.Entry.Unchanged())
	return err
}

func holdersExcept(all, others []QuotaHolder) []QuotaHolder {
	return slices.DeleteFunc(slices.Clone(all), func(h QuotaHolder) bool { return slices.Contains(others, h) })
}

// checkTransfer keeps a tenant from filling the quota of others, and from taking a log or a volume out of its own quota
// while it keeps its rights.
func (s *Store) checkTransfer(ctx context.Context, before []QuotaHolder, to *schema.LogRecord) error {
	if !records.IsTenant(ctx) {
		return nil
	}
	own, after := holdersOf(ownerOfNew(ctx)), holdersOf(to.Owner, to.Groups)
	changed := slices.Concat(holdersExcept(before, after), holdersExcept(after, before))
	es, _, err := s.readQuotas(ctx, changed)
	for i, e := range es {
		switch isOwn, joins := slices.Contains(own, changed[i]), slices.Contains(after, changed[i]); {
		case !e.Exists():
		case joins && !isOwn:
			return refuse.As(ErrForeignLog, "the request would use the quota of %s, which is not yours: "+
				"ask an admin to make this change", changed[i])
		case !joins && isOwn && records.IsOwnedBy(to, caller.From(ctx)):
			return refuse.As(ErrForeignLog, "the volume or log would leave the quota of %s while you keep "+
				"your rights on it: ask an admin to make this change", changed[i])
		}
	}
	return err
}

// checkQuotasOfJob refuses a job that would fail.
// It reserves nothing.
func (s *Store) checkQuotasOfJob(ctx context.Context, r *CreateJobRequest) (err error) {
	if r.Creates {
		err = s.charge(ctx, txn.Unguarded(), holdersOf(ownerOfNewVolume(ctx)), newVolumeOf(r.SizeBytes))
	} else if r.Kind == "grow" {
		v, _ := s.view.Volume(r.Volumes[0])
		err = s.charge(ctx, txn.Unguarded(), holdersOf(v.Log.Owner, v.Log.Groups), growthTo(v.VolumeID, r.SizeBytes))
	}
	return err
}

// ReserveGrowth counts a volume with a larger size for as long as its present writer has it open. That writer
// calls it before it grows the disk, because the report of the new size is never refused.
//
// Errors: ErrInvalid; ErrNotFound; ErrForeignLog; ErrOtherHost for a standby; ErrQuotaExceeded; ErrConflict;
// ErrUnavailable.
func (s *Store) ReserveGrowth(ctx context.Context, idOrName string, bytes int64) error {
	if err := refuse.CheckVolumeSize(bytes); err != nil {
		return err
	}
	return s.reserveGrowth(ctx, idOrName, bytes, nil)
}

// reserveGrowth attaches the reservation to a shared lease, or for nil to the writer's lease.
func (s *Store) reserveGrowth(ctx context.Context, idOrName string, bytes int64, shared *etcd.SharedLease) error {
	return s.db.Run(ctx, "grow volume "+idOrName, func(ctx context.Context, tx *txn.Txn) error {
		v, err := s.records.ReadVolume(ctx, idOrName)
		if err != nil {
			return err
		}
		idOrName = v.ID // only once: another volume may take the name before a retry
		growth := txn.Raw(schema.PrefixGrowth + v.ID)
		l, err := s.records.ReadLog(ctx, v.Rec.LogID, growth)
		if err != nil {
			return err
		}
		if err := l.MayOwn(ctx); err != nil {
			return err
		}
		if err := v.CheckPrimary(); err != nil && jobs.ClaimIn(ctx) == nil {
			return err
		}
		err = s.charge(ctx, tx, holdersOf(l.Rec.Owner, l.Rec.Groups), growthTo(v.ID, bytes))
		if err != nil || l.WriterRec == nil {
			return err
		}
		write, err := putGrowth(l, ctx, growth.Entry, bytes, shared)
		if err != nil {
			return err
		}
		tx.If(l.Entry.Unchanged(), growth.Unchanged())
		tx.Do(write)
		return tx.Commit(ctx)
	})
}

// putGrowth keeps a larger size that the same writer has reserved.
func putGrowth(l *records.Log,
	ctx context.Context, growth etcd.Entry, bytes int64, shared *etcd.SharedLease,
) (clientv3.Op, error) {
	before, err := txn.DecodeIf[schema.GrowthRecord](growth)
	if before.Epoch == l.Rec.Epoch {
		bytes = max(bytes, before.SizeBytes)
	}
	lease := l.Writer.Lease
	if shared != nil && err == nil {
		lease, err = shared.ID(ctx)
	}
	rec := schema.GrowthRecord{Header: schema.NewHeader(), SizeBytes: bytes, Epoch: l.Rec.Epoch}
	return txn.Put(growth.Key, rec, clientv3.WithLease(lease)), err
}
