package copies

import (
	"context"
	"fmt"

	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// auditBeforeRemoval keeps a copy until the remaining copies, which are in next, are known to be complete; see
// removalWaits. The gateway repairs the objects that a daemon reports, and repeats its request. Until then the error is
// ErrConflict.
func (s *Service) auditBeforeRemoval(
	ctx context.Context, tx *txn.Txn, v *records.Volume, rec, next *schema.CopySetRecord,
) error {
	set := rec.Part(next.PartID)
	if s.view.mayWantMore(v.ID, set) {
		return fmt.Errorf("volume %s keeps its third copy until it has been compared with its store: %w", v.Rec.Name,
			refuse.ErrConflict)
	}
	if !s.view.removalWaits(v.ID, next) {
		next.AuditRound = 0
		return nil
	}
	if !AuditSatisfies(set.AuditRound, set.AuditRound) {
		set.AuditRound = s.view.NextAuditRound()
		rec.SetPart(set)
		tx.Put(schema.PrefixCopies+v.ID, rec)
		if err := tx.Commit(ctx); err != nil {
			return err
		}
	}
	return fmt.Errorf("no copy of volume %s is removed before the daemons have found the remaining copies complete: "+
		"%w", v.Rec.Name, refuse.ErrConflict)
}

// removalWaits reports whether the remaining copies of a volume must be audited or repaired before
// a copy is removed. A gateway that reports its last segment has checked them itself. A deleted volume has no such
// report, so its copies are always audited.
func (v *View) removalWaits(volumeID string, remaining *schema.CopySetRecord) bool {
	v.RLock()
	defer v.RUnlock()
	a, known := v.t.auditOf(volumeID)
	if !known || a.LastSegment != "" {
		return false
	}
	intact, lacking := false, false
	for i := range remaining.Copies {
		c := &remaining.Copies[i]
		state, on := v.t.copyState(c)
		if !c.Complete || state != CopyOK && state != CopyDraining {
			continue
		}
		stored := v.t.reported(c)
		if v.t.Disks[on].Rec.Audits && !AuditSatisfies(stored.Audited, remaining.AuditRound) {
			return true
		}
		intact, lacking = intact || stored.Missing == 0, lacking || stored.Missing > 0
	}
	return lacking && !intact && a.Clones == nil
}

// mayWantMore reports whether a healthy third copy may be wanted, although a restored etcd does not say so. The
// gateway is about to find that out; see RestoreCopyCount.
func (v *View) mayWantMore(volumeID string, set *schema.CopySetRecord) bool {
	v.RLock()
	defer v.RUnlock()
	row := v.t.Volumes[volumeID]
	return row != nil && v.t.Reconciliation(row).Due && len(set.Copies) == schema.MaxWanted &&
		v.t.account(set).Whole.Len() == schema.MaxWanted
}
