package store

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/txn"
)

// MoveVolumeStore records the current location of a volume's object store. The store's ID may
// differ from the registered ID if etcd was restored to a state before a move. The volume's log has
// the correct ID, and no gateway opens the volume with a different store. The call also works
// during the volume's deletion, which must find the objects. ifMatch is the ModRevision that the
// volume must have, or 0.
func (s *Store) MoveVolumeStore(ctx context.Context, idOrName string, to VolumeStore, ifMatch int64) error {
	if err := checkVolumeStore(&to, ""); err != nil {
		return err
	}
	return s.db.Run(ctx, "move the store of volume "+idOrName, func(ctx context.Context, tx *txn.Txn) error {
		v, err := s.records.ReadVolume(ctx, idOrName)
		if err != nil {
			return err
		}
		l, err := s.records.ReadLog(ctx, v.Rec.LogID)
		if err != nil {
			return err
		}
		if err := l.MayOwn(ctx); err != nil {
			return err
		}
		if ifMatch != 0 && ifMatch != v.Entry.ModRevision {
			return fmt.Errorf("volume %s was changed: %w", v.Rec.Name, ErrPrecondition)
		}
		return s.tryMoveVolumeStore(ctx, tx, v, l, to)
	})
}

func (s *Store) tryMoveVolumeStore(
	ctx context.Context, tx *txn.Txn, v *records.Volume, l *records.Log, to VolumeStore,
) error {
	next := v.Rec
	next.Stores = slices.Clone(v.Rec.Stores)
	i := slices.IndexFunc(next.Stores, func(st VolumeStore) bool { return st.StoreID == to.StoreID })
	switch {
	case i < 0 && v.Rec.IsMoving():
		return refuse.Invalid("store_id", "must be that of one of the volume's stores while it is being moved, not %s",
			to.StoreID)
	case i < 0:
		i = 0
	}
	from := next.Stores[i]
	switch {
	case from == to:
		return nil
	case from.StoreID == to.StoreID && (from.URL == ClusterStore || to.URL == ClusterStore):
		return refuse.Invalid("url", "must not change from %s to %s: `graven volume move` copies the objects",
			refuse.Clip(from.URL), refuse.Clip(to.URL))
	case !v.Rec.DeletingSince.IsZero() && from.StoreID != to.StoreID:
		return fmt.Errorf("volume %s is being deleted: %w", v.Rec.Name, ErrConflict)
	}
	next.Stores[i] = to
	change := &storeChange{former: v.Rec.Former}
	if from.StoreID != to.StoreID {
		var err error
		if change, err = s.correctStore(ctx, tx, v, l, to); err != nil {
			return err
		}
	}
	next.Former = change.former
	tx.Journal(s.records.EntryOfLog(l, JournalEntry{
		Kind: JournalVolumeStoreMoved, Volume: v.Rec.Name, Detail: fmt.Sprintf("from %s to %s", from.URL, to.URL),
	}))
	tx.If(v.Entry.Unchanged())
	tx.Put(v.Entry.Key, next)
	return tx.Commit(ctx)
}

func checkVolumeStore(v *VolumeStore, in string) error {
	if err := refuse.CheckUUID(in+"store_id", v.StoreID); err != nil {
		return err
	}
	if v.URL == "" || len(v.URL) > maxStoreURL {
		return refuse.Invalid(in+"url", "must have 1 to %d bytes, not %d", maxStoreURL, len(v.URL))
	}
	if strings.HasPrefix(v.URL, "cluster:") && v.URL != ClusterStore {
		return refuse.Invalid(in+"url", "must be only %s for the cluster's own disks, not %q", ClusterStore,
			refuse.Clip(v.URL))
	}
	return nil
}
