package store

import (
	"cmp"
	"context"
	"fmt"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// RenameVolume gives a volume another name. Its snapshots and clones stay.
//
// Errors: ErrInvalid; ErrNotFound; ErrForeignLog; ErrNameTaken; ErrLogInUse, as an InUseError,
// because a gateway's socket and export have the name; ErrConflict; ErrUnavailable.
func (s *Store) RenameVolume(ctx context.Context, idOrName, name string) error {
	if err := checkLogName(name); err != nil {
		return err
	}
	return s.db.Run(ctx, "rename volume "+idOrName, func(ctx context.Context, tx *txn.Txn) error {
		v, err := s.readVolume(ctx, idOrName)
		if err != nil {
			return err
		}
		idOrName = v.id // only once: another volume may take the name before a retry
		free := txn.Raw(schema.PrefixVolumeNames + name)
		l, err := s.readLog(ctx, v.rec.LogID, free)
		if err != nil {
			return err
		}
		if err := cmp.Or(l.mayOwn(ctx), s.checkNotPublished(ctx, v)); err != nil {
			return err
		}
		stored, err := s.readReconciliation(ctx, v)
		if err != nil {
			return err
		}
		stored.settle(tx, func(r *schema.ReconciledRecord) { r.Name = "" })
		switch {
		case v.rec.Name == name:
			return tx.Commit(ctx)
		case free.Exists():
			return s.view.nameTaken(name)
		case !v.rec.DeletingSince.IsZero():
			return fmt.Errorf("volume %s is being deleted: %w", v.rec.Name, ErrConflict)
		case name == stored.Name: // a gateway has that name already
		case l.unleased != nil:
			return l.checkNotServed()
		case l.writerRec != nil && !l.writerRec.Recovering:
			return &InUseError{LogID: l.id, Writer: l.writerRec.Writer}
		}
		return s.tryRename(ctx, tx, v, l, name, free.Entry)
	})
}

// tryRename commits the rename. free is the entry of the new name.
func (s *Store) tryRename(ctx context.Context, tx *txn.Txn, v *volumeEntries, l *logEntries, name string, free etcd.Entry) error {
	tx.Journal(s.entryOfLog(l, JournalEntry{Kind: JournalVolumeRenamed, Volume: name, Detail: fmt.Sprintf("from %s to %s", v.rec.Name, name)}))
	if err := s.leaveName(ctx, tx, v); err != nil {
		return err
	}
	next := v.rec
	next.Name = name
	tx.If(v.volume.Unchanged(), free.Unchanged(), l.writer.Unchanged())
	tx.Put(v.volume.Key, next)
	tx.Put(free.Key, schema.VolumeNameRecord{Header: schema.NewHeader(), VolumeID: v.id})
	tx.Delete(schema.PrefixVolumeNames + v.rec.Name)
	return tx.Commit(ctx)
}

// volumeName returns the present name of a volume, or the former one if it was deleted.
func (t *tables) volumeName(id, former string) string {
	if v := t.volumes[id]; v != nil && v.rec != nil {
		return v.rec.Name
	}
	return former
}

// nameTaken returns the error for a name that a volume has.
func (v *View) nameTaken(name string) error {
	if other, _ := v.Volume(name); other.State == VolumeDeleting {
		return fmt.Errorf("volume %s: %w until its deletion has ended", name, ErrNameTaken)
	}
	return fmt.Errorf("volume %s: %w", name, ErrNameTaken)
}
