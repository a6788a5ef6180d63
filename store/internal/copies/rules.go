package copies

import (
	"context"
	"maps"

	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// SetRules gives a volume's copies, if it has any, the failure domain and the labels of these rules. Copies that
// break them are then misplaced, and move. The error is a NoDiskError if too few disks meet the rules.
func (s *Service) SetRules(ctx context.Context, tx *txn.Txn, volumeID string, rules schema.PlacementRules) error {
	stored, err := txn.Get[schema.CopySetRecord](ctx, s.DB, schema.PrefixCopies+volumeID)
	if err != nil || !stored.Exists() {
		return err
	}
	set := stored.Rec
	if set.FailureDomain == rules.FailureDomain && maps.Equal(set.Labels, rules.Labels) {
		return nil
	}

	set.FailureDomain, set.Labels = rules.FailureDomain, rules.Labels
	empty := set
	empty.Copies, empty.MinCopies = nil, 1
	if _, _, err := s.view.PlaceCopies(&empty, set.Wanted(), PlacementHints{MayBeDown: true}); err != nil {
		return err
	}
	set.Renumber() // a removal that was decided by the former rules must fail
	tx.If(stored.Unchanged())
	tx.Put(stored.Key, set)
	return nil
}
