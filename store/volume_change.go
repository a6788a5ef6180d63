package store

import (
	"context"
	"fmt"

	"github.com/gravenio/graven/store/internal/txn"
)

// ChangeVolume makes several changes of one volume in one transaction. With the context that it gets, change may call
// SetLimits, SetProtection, SetCopyPolicy, SetCompress, SetBlockSize, RenameVolume and SetLogOwner, each once. If
// change returns an error, nothing is changed. ChangeVolume repeats change after a conflict. ifMatch is the ModRevision
// that the volume must have, or 0; each of these calls raises it.
//
// Errors: those of change; ErrNotFound; ErrForeignLog; ErrPrecondition; ErrConflict; ErrUnavailable.
func (s *Store) ChangeVolume(
	ctx context.Context, idOrName string, ifMatch int64, change func(context.Context, *Volume) error,
) error {
	return s.runDisplacing(ctx, "change volume "+idOrName, func(ctx context.Context, tx *txn.Txn) error {
		v, err := s.records.ReadOwnVolume(ctx, idOrName)
		if err != nil {
			return err
		}
		idOrName = v.ID // only once: another volume may take the name before a retry
		if ifMatch != 0 && ifMatch != v.Entry.ModRevision {
			return fmt.Errorf("volume %s was changed: %w", v.Rec.Name, ErrPrecondition)
		}
		if err := s.view.WaitRevision(ctx, v.Log.AsOf.Revision); err != nil {
			return err
		}
		seen, ok := s.view.Volume(v.ID)
		if !ok {
			return txn.ErrAgain
		}

		tx.If(v.Entry.Unchanged())
		if err := change(tx.Batch(ctx), &seen); err != nil {
			return err
		}
		return tx.Commit(ctx)
	})
}
