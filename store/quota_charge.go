package store

import (
	"context"
	"fmt"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"

	caller "github.com/gravenio/graven/identity"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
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

// charge returns ErrQuotaExceeded, or the part of a transaction that keeps it within the holders' quotas.
func (s *Store) charge(ctx context.Context, holders []QuotaHolder, more demand) (c setChange, _ error) {
	es, rev, err := s.readQuotas(ctx, holders)
	if err != nil {
		return c, err
	}
	bounds := map[QuotaHolder]QuotaAmount{}
	for i, e := range es {
		if c.cmps = append(c.cmps, e.Unchanged()); !e.Exists() {
			continue
		}
		rec, err := decodeEntry[schema.QuotaRecord](e)
		if err != nil {
			return c, err
		}
		bounds[holders[i]], c.ops = rec.QuotaAmount, append(c.ops, clientv3.OpPut(e.Key, string(e.Value)))
	}
	if len(bounds) == 0 {
		return c, nil
	}
	if err := s.view.WaitRevision(ctx, rev); err != nil {
		return c, err
	}
	s.view.mu.RLock()
	defer s.view.mu.RUnlock()
	for _, q := range s.view.t.withUse(bounds) {
		if err := q.admit(more(s.view.t)); err != nil {
			return c, err
		}
	}
	return c, nil
}

func (s *Store) readQuotas(ctx context.Context, holders []QuotaHolder) ([]etcd.Entry, int64, error) {
	if len(holders) == 0 {
		return nil, 0, nil
	}
	keys := make([]string, len(holders))
	for i, h := range holders {
		keys[i] = h.key()
	}
	return s.read(ctx, keys...)
}

// admit checks only the bounds to which a change adds.
func (q *Quota) admit(more QuotaAmount) error {
	switch {
	case more.Volumes > 0 && exceeds(q.Used.Volumes+more.Volumes, q.Most.Volumes):
		return &messageError{ErrQuotaExceeded, fmt.Sprintf(
			"%s has a quota of %s, and has %d: delete a volume, or have an admin raise the quota",
			q.QuotaHolder, words.Count(uint64(q.Most.Volumes), "volume"), q.Used.Volumes)}
	case more.SizeBytes > 0 && exceeds(q.Used.SizeBytes+more.SizeBytes, q.Most.SizeBytes):
		return &messageError{ErrQuotaExceeded, fmt.Sprintf(
			"%s has a quota of %s, uses %s, and needs %s more: delete a volume, or have an admin raise the quota",
			q.QuotaHolder, words.Size(q.Most.SizeBytes), words.Size(q.Used.SizeBytes), words.Size(more.SizeBytes))}
	}
	return nil
}

// chargeNewHolders is charge for a volume whose log gets another owner or other groups. v is nil for a plain log.
func (s *Store) chargeNewHolders(ctx context.Context, v *volumeEntries, from, to *schema.LogRecord) (setChange, error) {
	if v == nil {
		return setChange{}, nil
	}
	before, after := holdersOf(from.Owner, from.Groups), holdersOf(to.Owner, to.Groups)
	if p, ok := caller.In(ctx); ok && !p.Is(caller.RoleAdmin) && isOwnedBy(to, p) {
		if err := s.checkNoEvasion(ctx, v, holdersExcept(before, after)); err != nil {
			return setChange{}, err
		}
	}
	growth, _, err := s.read(ctx, schema.PrefixGrowth+v.id)
	if err != nil {
		return setChange{}, err
	}
	c, err := s.charge(ctx, holdersExcept(after, before), func(t *tables) QuotaAmount {
		return QuotaAmount{SizeBytes: t.chargedSize(v.id), Volumes: 1}
	})
	c.cmps = append(c.cmps, growth[0].Unchanged(), v.volume.Unchanged())
	return c, err
}

func holdersExcept(all, others []QuotaHolder) []QuotaHolder {
	return slices.DeleteFunc(slices.Clone(all), func(h QuotaHolder) bool { return slices.Contains(others, h) })
}

// checkNoEvasion refuses a caller that keeps a volume, and takes it out of one of the caller's own quotas.
func (s *Store) checkNoEvasion(ctx context.Context, v *volumeEntries, leaving []QuotaHolder) error {
	es, _, err := s.readQuotas(ctx, leaving)
	for i, e := range es {
		if e.Exists() && slices.Contains(holdersOf(ownerOfNew(ctx)), leaving[i]) {
			return &messageError{ErrForeignLog, fmt.Sprintf("volume %s would leave the quota of %s while you keep "+
				"your rights on it: ask an admin to make this change", v.rec.Name, leaving[i])}
		}
	}
	return err
}

// checkQuotasOfJob refuses a job that would fail, or whose owner, if it is older than 0.10.0, would not ask.
// It reserves nothing.
func (s *Store) checkQuotasOfJob(ctx context.Context, r *CreateJobRequest) (err error) {
	if r.Creates {
		_, err = s.charge(ctx, holdersOf(ownerOfNew(ctx)), newVolumeOf(r.SizeBytes))
	} else if r.Kind == "grow" {
		v, _ := s.view.Volume(r.Volumes[0])
		_, err = s.charge(ctx, holdersOf(v.Log.Owner, v.Log.Groups), growthTo(v.VolumeID, r.SizeBytes))
	}
	return err
}

// ReserveGrowth counts a volume with a larger size for as long as its present writer has it open. That writer
// calls it before it grows the disk, because the report of the new size is never refused.
//
// Errors: ErrInvalid; ErrNotFound; ErrForeignLog; ErrQuotaExceeded; ErrConflict; ErrUnavailable.
func (s *Store) ReserveGrowth(ctx context.Context, idOrName string, bytes int64) error {
	if err := checkVolumeSize(bytes); err != nil {
		return err
	}
	return s.reserveGrowth(ctx, idOrName, bytes, nil)
}

// reserveGrowth attaches the reservation to a shared lease, or for nil to the writer's lease.
func (s *Store) reserveGrowth(ctx context.Context, idOrName string, bytes int64, shared *etcd.SharedLease) error {
	ctx, cancel := s.call(ctx)
	defer cancel()
	return etcd.Retry(ctx, fmt.Errorf("grow volume %s: %w", idOrName, ErrConflict), func() (bool, error) {
		v, err := s.readVolume(ctx, idOrName)
		if err != nil {
			return false, err
		}
		idOrName = v.id // only once: another volume may take the name before a retry
		l, err := s.readLog(ctx, v.rec.LogID, schema.PrefixGrowth+v.id)
		if err != nil {
			return false, err
		}
		if err := l.mayOwn(ctx); err != nil {
			return false, err
		}
		c, err := s.charge(ctx, holdersOf(l.rec.Owner, l.rec.Groups), growthTo(v.id, bytes))
		if err != nil || l.writerRec == nil {
			return err == nil, err
		}
		write, err := l.putGrowth(ctx, l.extra[0], bytes, shared)
		if err != nil {
			return false, err
		}
		_, ok, err := s.commit(ctx, append(c.cmps, l.log.Unchanged(), l.extra[0].Unchanged()), append(c.ops, write))
		return ok, err
	})
}

// putGrowth keeps a larger size that the same writer has reserved.
func (l *logEntries) putGrowth(
	ctx context.Context, growth etcd.Entry, bytes int64, shared *etcd.SharedLease,
) (clientv3.Op, error) {
	before, err := decodeIf[schema.GrowthRecord](growth)
	if before.Epoch == l.rec.Epoch {
		bytes = max(bytes, before.SizeBytes)
	}
	lease := l.writer.Lease
	if shared != nil && err == nil {
		lease, err = shared.ID(ctx)
	}
	rec := schema.GrowthRecord{Header: schema.NewHeader(), SizeBytes: bytes, Epoch: l.rec.Epoch}
	return put(growth.Key, rec, clientv3.WithLease(lease)), err
}
