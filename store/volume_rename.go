package store

import (
	"cmp"
	"context"
	"fmt"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// RenameVolume gives a volume another name. Its snapshots and clones stay.
//
// Errors: ErrInvalid; ErrNotFound; ErrForeignLog; ErrNameTaken; ErrLogInUse, as an InUseError,
// because a gateway's socket and export have the name; ErrConflict; ErrUnavailable.
func (s *Store) RenameVolume(ctx context.Context, idOrName, name string) error {
	if err := refuse.CheckLogName(name); err != nil {
		return err
	}
	return s.db.Run(ctx, "rename volume "+idOrName, func(ctx context.Context, tx *txn.Txn) error {
		v, err := s.records.ReadVolume(ctx, idOrName)
		if err != nil {
			return err
		}
		idOrName = v.ID // only once: another volume may take the name before a retry
		free := txn.Raw(schema.PrefixVolumeNames + name)
		l, err := s.records.ReadLog(ctx, v.Rec.LogID, free)
		if err != nil {
			return err
		}
		if err := cmp.Or(l.MayOwn(ctx), s.publications.CheckNotPublished(ctx, v)); err != nil {
			return err
		}
		stored, err := s.records.ReadReconciliation(ctx, v)
		if err != nil {
			return err
		}
		stored.Settle(tx, func(r *schema.ReconciledRecord) { r.Name = "" })
		switch {
		case v.Rec.Name == name:
			return tx.Commit(ctx)
		case free.Exists():
			return s.view.core.NameTaken(name)
		case !v.Rec.DeletingSince.IsZero():
			return fmt.Errorf("volume %s is being deleted: %w", v.Rec.Name, ErrConflict)
		case name == stored.Name: // a gateway has that name already
		case l.Unleased != nil:
			return l.CheckNotServed()
		case l.WriterRec != nil && !l.WriterRec.Recovering:
			return &InUseError{LogID: l.ID, Writer: l.WriterRec.Writer}
		}
		return s.tryRename(ctx, tx, v, l, name, free.Entry)
	})
}

// tryRename commits the rename. free is the entry of the new name.
func (s *Store) tryRename(
	ctx context.Context, tx *txn.Txn, v *records.Volume, l *records.Log, name string, free etcd.Entry,
) error {
	tx.Journal(s.records.EntryOfLog(l, JournalEntry{
		Kind: JournalVolumeRenamed, Volume: name, Detail: fmt.Sprintf("from %s to %s", v.Rec.Name, name),
	}))
	if err := s.publications.LeaveName(ctx, tx, v); err != nil {
		return err
	}
	if err := s.protection.EndWithholding(ctx, tx, v.ID, &l.Rec); err != nil {
		return err
	}
	next := v.Rec
	next.Name = name
	tx.If(v.Entry.Unchanged(), free.Unchanged(), l.Writer.Unchanged())
	tx.Put(v.Entry.Key, next)
	tx.Put(free.Key, schema.VolumeNameRecord{Header: schema.NewHeader(), VolumeID: v.ID})
	tx.Delete(schema.PrefixVolumeNames + v.Rec.Name)
	return tx.Commit(ctx)
}
