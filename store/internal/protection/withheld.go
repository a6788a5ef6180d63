package protection

import (
	"context"
	"strings"

	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/store/internal/jobs"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// A restored copy beside its original mostly tests a backup, so its policies are withheld. A copy that replaces its
// original must not go without backups. So it gets the policies when it is renamed, or when the original is deleted.

// EndWithholding gives a restored copy its policies, in the transaction that renames it.
func (s *Service) EndWithholding(ctx context.Context, tx *txn.Txn, volumeID string, log *schema.LogRecord) error {
	row, err := txn.Get[schema.ProtectionRecord](ctx, s.DB, schema.PrefixProtection+volumeID)
	if err != nil || row.Rec.Withheld == nil {
		return err
	}
	if err := s.giveWithheld(ctx, tx, volume{ProtectionRecord: &row.Rec, id: volumeID, log: log}); err != nil {
		return err
	}
	tx.If(row.Unchanged())
	tx.Put(row.Key, row.Rec)
	return nil
}

// giveWithheld gives a copy those of its withheld policies that still exist.
func (s *Service) giveWithheld(ctx context.Context, tx *txn.Txn, v volume) error {
	var names []string
	for _, name := range v.Withheld.Policies {
		p, err := txn.Get[schema.PolicyRecord](ctx, s.DB, schema.PrefixPolicies+name)
		if err != nil {
			return err
		}
		if p.Exists() {
			names = append(names, name)
		}
	}
	v.NoDefault, v.Withheld = v.Withheld.NoDefault, nil
	return s.apply(ctx, tx, v, Change{Policies: &names})
}

// successors returns the IDs of some copies whose originals are deleted.
func (v *View) successors() (ids []string) {
	v.RLock()
	defer v.RUnlock()
	t := v.t
	isLiving := func(id string) bool {
		row := t.Volumes[id]
		return row != nil && row.Rec != nil && row.Rec.DeletingSince.IsZero() &&
			!strings.HasPrefix(row.Rec.Name, schedule.DeletedClaimPrefix)
	}
	for id, rec := range t.volumes {
		if rec == nil || rec.Withheld == nil || isLiving(rec.Withheld.CopyOf) || !isLiving(id) {
			continue
		}
		if t.jobs.IsSettled(id) && t.Volumes[id].UnfinishedImport() == nil && len(ids) < perRound {
			ids = append(ids, id)
		}
	}
	return ids
}

// protectSuccessors goes on after a volume that fails, and returns the last error.
func (s *Service) protectSuccessors(ctx context.Context) (last error) {
	give := func(
		ctx context.Context, tx *txn.Txn, v *records.Volume, l *records.Log, rec *schema.ProtectionRecord,
	) (string, error) {
		if rec.Withheld == nil {
			return "", nil
		}
		v.RaiseETag(tx)
		err := s.giveWithheld(ctx, tx, volume{ProtectionRecord: rec, id: v.ID, log: &l.Rec})
		return "the policies of its deleted original", err
	}
	for _, id := range s.view.successors() {
		if err := s.change(jobs.AsCluster(ctx), id, give); err != nil {
			last = err
		}
	}
	return last
}
