package store

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
)

// RenameVolume gives a volume another name. Its snapshots and clones stay.
//
// Errors: ErrInvalid; ErrNotFound; ErrForeignLog; ErrNameTaken; ErrLogInUse, as an InUseError,
// because a gateway's socket and export have the name; ErrConflict; ErrUnavailable.
func (s *Store) RenameVolume(ctx context.Context, idOrName, name string) error {
	if err := checkLogName(name); err != nil {
		return err
	}
	ctx, cancel := s.call(ctx)
	defer cancel()
	return etcd.Retry(ctx, fmt.Errorf("rename volume %s: %w", idOrName, ErrConflict), func() (bool, error) {
		v, err := s.readVolume(ctx, idOrName)
		if err != nil {
			return false, err
		}
		idOrName = v.id // only once: another volume may take the name before a retry
		l, err := s.readLog(ctx, v.rec.LogID, schema.PrefixVolumeNames+name)
		if err != nil {
			return false, err
		}
		if err := cmp.Or(l.mayOwn(ctx), s.checkNotPublished(ctx, v)); err != nil {
			return false, err
		}
		stored, err := s.readReconciliation(ctx, v)
		if err != nil {
			return false, err
		}
		settled := stored.settle(func(r *schema.ReconciledRecord) { r.Name = "" })
		switch {
		case v.rec.Name == name:
			return s.commitIfAny(ctx, settled)
		case l.extra[0].Exists():
			return false, s.view.nameTaken(name)
		case !v.rec.DeletingSince.IsZero():
			return false, fmt.Errorf("volume %s is being deleted: %w", v.rec.Name, ErrConflict)
		case name == stored.Name: // a gateway has that name already
		case l.unleased != nil:
			return false, l.checkNotServed()
		case l.writerRec != nil && !l.writerRec.Recovering:
			return false, &InUseError{LogID: l.id, Writer: l.writerRec.Writer}
		}
		return s.tryRename(ctx, v, l, name, settled)
	})
}

// tryRename commits the rename. l.extra has the entry of the new name.
func (s *Store) tryRename(ctx context.Context, v *volumeEntries, l *logEntries, name string, settled setChange) (bool, error) {
	journalOp, err := s.logJournalOp(ctx, l, JournalEntry{Kind: JournalVolumeRenamed, Volume: name, Detail: fmt.Sprintf("from %s to %s", v.rec.Name, name)})
	if err != nil {
		return false, err
	}
	left, err := s.leaveName(ctx, v)
	if err != nil {
		return false, err
	}
	next, free := v.rec, l.extra[0]
	next.Name = name
	_, ok, err := s.commit(ctx,
		append(settled.cmps, v.volume.Unchanged(), free.Unchanged(), l.writer.Unchanged()),
		append(slices.Concat(settled.ops, left),
			put(v.volume.Key, next), put(free.Key, schema.VolumeNameRecord{Header: schema.NewHeader(), VolumeID: v.id}),
			clientv3.OpDelete(schema.PrefixVolumeNames+v.rec.Name), journalOp,
		))
	return ok, err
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
