package store

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/google/uuid"

	"github.com/gravenio/graven/store/internal/copies"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// maxFormer is how many of its former stores a volume remembers.
const maxFormer = 64

// FormerStore is an object store that a volume has left, or the destination of an abandoned move.
// The volume never returns to it: a gateway that was suspended while it deleted the volume's
// objects there may resume later.
type FormerStore = schema.FormerStore

// MoveVolume starts to move a volume to another object store, online. The volume's record lists
// both stores, the destination last, until the gateway reports that the move has finished. During a
// move, the volume can only be moved back. An idle volume moves when a gateway next opens it.
//
// Errors: ErrInvalid; ErrNotFound; ErrForeignLog; NoDiskError for ClusterStore; ErrGatewaySilent, if the gateway may
// still begin; ErrConflict, with the reason, also the gateway's; ErrUnavailable.
func (s *Store) MoveVolume(ctx context.Context, idOrName string, to VolumeStore) error {
	if err := checkVolumeStore(&to, ""); err != nil {
		return err
	}
	v, err := s.records.ReadForSnapshot(ctx, idOrName)
	if err != nil {
		return err
	}
	var before, made []VolumeStore
	err = s.changeStores(ctx, v.ID, func(tx *txn.Txn, v *records.Volume, l *records.Log) (*storeChange, error) {
		change, err := s.beginMove(ctx, tx, v, l, to)
		if before, made = v.Rec.Stores, nil; change != nil {
			made = change.stores
		}
		return change, err
	})
	if err != nil {
		return err
	}
	if !v.Served {
		return nil
	}
	_, err = s.runGatewayTask(ctx, v, SnapshotTask{TaskID: uuid.NewString(), Kind: VolumeMove}, JournalEntry{})
	switch {
	case err == nil, errors.Is(err, ErrNotServed):
		return nil
	case !errors.Is(err, ErrConflict):
		return err
	}
	undone := s.changeStores(ctx, v.ID, func(tx *txn.Txn, v *records.Volume, _ *records.Log) (*storeChange, error) {
		// the gateway has refused the move
		if !slices.Equal(v.Rec.Stores, made) {
			return nil, nil
		}
		return s.retireStores(ctx, tx, v, before)
	})
	return errors.Join(err, undone)
}

// VolumeArrived records that all of a volume's objects are in the destination of its move, and
// retires the source store. With emptied, it records that a former store no longer has objects of
// the volume. w is the writer of the volume's log; its Log field is not used.
//
// Errors: those of ReportVolume; ErrConflict if the destination has changed.
func (s *Store) VolumeArrived(ctx context.Context, idOrName string, w WriterRef, storeID string, emptied bool) error {
	return s.changeStores(ctx, idOrName, func(tx *txn.Txn, v *records.Volume, l *records.Log) (*storeChange, error) {
		if err := s.records.MayWrite(ctx, l, l.Rec.IsRecovering()); err != nil {
			return nil, err
		}
		if err := l.CheckWriter(w); err != nil {
			return nil, err
		}
		if emptied {
			return markEmptied(tx, &v.Rec, l, storeID), nil
		}
		there := v.Rec.Stores[len(v.Rec.Stores)-1]
		switch {
		case there.StoreID != storeID:
			return nil, fmt.Errorf("volume %s moves to the store %s, not to %s: %w", v.Rec.Name, there.StoreID,
				refuse.Clip(storeID), ErrConflict)
		case !v.Rec.IsMoving():
			return nil, nil
		}
		change, err := s.retireStores(ctx, tx, v, []VolumeStore{there})
		if err != nil {
			return nil, err
		}
		tx.Journal(s.records.EntryOfLog(l, JournalEntry{
			Kind: JournalVolumeStoreMoved, Volume: v.Rec.Name,
			Detail: fmt.Sprintf("to %s; it has left %s", there.URL, v.Rec.Stores[0].URL),
		}))
		tx.If(l.Entry.Unchanged())
		return change, nil
	})
}

// markEmptied returns the change that marks a former store as empty, or nil if it is already
// marked.
func markEmptied(tx *txn.Txn, v *schema.VolumeRecord, l *records.Log, storeID string) *storeChange {
	former := slices.Clone(v.Former)
	i := slices.IndexFunc(former, func(f FormerStore) bool { return f.StoreID == storeID && !f.Emptied })
	if i < 0 {
		return nil
	}
	former[i].Emptied = true
	tx.If(l.Entry.Unchanged())
	return &storeChange{stores: v.Stores, former: former}
}

// storeChange changes a volume's object stores.
type storeChange struct {
	stores []VolumeStore
	former []FormerStore
}

// changeStores makes the change that decide returns, if any.
func (s *Store) changeStores(
	ctx context.Context, idOrName string, decide func(*txn.Txn, *records.Volume, *records.Log) (*storeChange, error),
) error {
	return s.db.Run(ctx, "change the store of volume "+idOrName, func(ctx context.Context, tx *txn.Txn) error {
		v, err := s.records.ReadVolume(ctx, idOrName)
		if err != nil {
			return err
		}
		l, err := s.records.ReadLog(ctx, v.Rec.LogID)
		if err != nil {
			return err
		}
		change, err := decide(tx, v, l)
		if change == nil || err != nil {
			return err
		}
		next := v.Rec
		next.Stores, next.Former = change.stores, change.former
		tx.If(v.Entry.Unchanged())
		tx.Put(v.Entry.Key, next)
		return tx.Commit(ctx)
	})
}

// beginMove returns the change that starts a move, or nil if the destination is already the
// volume's last store.
func (s *Store) beginMove(
	ctx context.Context, tx *txn.Txn, v *records.Volume, l *records.Log, to VolumeStore,
) (*storeChange, error) {
	if err := l.MayOwn(ctx); err != nil {
		return nil, err
	}
	stores := v.Rec.Stores
	last := stores[len(stores)-1]
	isTo := func(st VolumeStore) bool { return st.StoreID == to.StoreID || st.URL == to.URL }
	switch {
	case !v.Rec.DeletingSince.IsZero():
		return nil, fmt.Errorf("volume %s is being deleted: %w", v.Rec.Name, ErrConflict)
	case isTo(last):
		return nil, nil
	case len(stores) > 1 && isTo(stores[0]): // back
		return &storeChange{stores: []VolumeStore{last, stores[0]}, former: v.Rec.Former}, nil
	case len(stores) > 1:
		return nil, fmt.Errorf("volume %s is being moved from %s to %s: wait for that, or move it back first: %w",
			v.Rec.Name, stores[0].URL, last.URL, ErrConflict)
	case slices.ContainsFunc(v.Rec.Former, func(f FormerStore) bool { return f.StoreID == to.StoreID }):
		return nil, fmt.Errorf("volume %s was in that store before, and a gateway that was stopped then could still remove objects there: name another folder or prefix: %w",
			v.Rec.Name, ErrConflict)
	}
	if err := s.restores.CheckReconciled(ctx, v); err != nil {
		return nil, err
	}
	change := &storeChange{stores: append(slices.Clone(stores), to), former: v.Rec.Former}
	if err := s.records.CheckMovable(ctx, tx, v, l); err != nil {
		return nil, err
	}
	if to.URL != ClusterStore {
		return change, nil
	}
	ident, err := s.rollback.IdentityIn(ctx, l.AsOf)
	if err != nil {
		return nil, err
	}
	var hints copies.PlacementHints
	for _, r := range l.Rec.Replicas {
		hints.Prefer = append(hints.Prefer, r.DaemonID)
	}
	return change, s.copies.FirstCopies(ctx, tx, v.ID, nil, l.Rec.EmptyCopySet(), hints, ident.Generation)
}

// retireStores returns the change that keeps some of a volume's stores and makes the others former
// stores. If the volume leaves the store disks, its copies are marked for removal.
func (s *Store) retireStores(
	ctx context.Context, tx *txn.Txn, v *records.Volume, left []VolumeStore,
) (*storeChange, error) {
	change := keepOnlyStores(&v.Rec, left)
	if next := (schema.VolumeRecord{Stores: left}); !v.Rec.UsesStoreDisks() || next.UsesStoreDisks() {
		return change, nil
	}
	return change, s.copies.DiscardAll(ctx, tx, v.ID)
}

// keepOnlyStores is retireStores for the volume record only. A current store must never be listed
// as a former store, because a gateway would empty it.
func keepOnlyStores(v *schema.VolumeRecord, left []VolumeStore) *storeChange {
	former := slices.Clone(v.Former)
	for _, st := range v.Stores {
		if st.URL != ClusterStore { // copies there have IDs of their own
			former = append(former, FormerStore{VolumeStore: st})
		}
	}
	former = slices.DeleteFunc(former, func(f FormerStore) bool {
		return slices.ContainsFunc(left, func(st VolumeStore) bool { return st.StoreID == f.StoreID })
	})
	return &storeChange{stores: left, former: former[max(0, len(former)-maxFormer):]}
}

// correctStore returns the additional changes when an operator corrects the volume's store after a
// restore of etcd. The operator may be wrong, so nothing is deleted: a former store is emptied only
// by a gateway that has opened the volume in the new store, and copies on store disks remain as
// unlisted copies. The volume's gateway adopts the copies that its log names.
func (s *Store) correctStore(
	ctx context.Context, tx *txn.Txn, v *records.Volume, l *records.Log, to VolumeStore,
) (*storeChange, error) {
	change := keepOnlyStores(&v.Rec, []VolumeStore{to})
	ident, err := s.rollback.IdentityIn(ctx, l.AsOf)
	if err != nil {
		return nil, err
	}
	stored, err := txn.Get[schema.CopySetRecord](ctx, s.db, schema.PrefixCopies+v.ID)
	if err != nil {
		return nil, err
	}
	tx.If(stored.Unchanged())
	switch set := stored.Rec.InGeneration(ident.Generation); {
	case to.URL != ClusterStore && set.CompleteCopies() > 0:
		return nil, refuse.Invalid("url", "must stay %s, since volume %s has complete copies on the daemons' disks: "+
			"`graven volume move` copies it to %s", ClusterStore, v.Rec.Name, refuse.Clip(to.URL))
	case to.URL != ClusterStore && stored.Exists():
		tx.Delete(stored.Key)
	case to.URL != ClusterStore, stored.Exists():
	case !s.view.copies.HasCopyOf(v.ID):
		return nil, refuse.Invalid("url", "must not be %s, since no daemon has reported a copy of volume %s: "+
			"`graven volume move` copies it there", ClusterStore, v.Rec.Name)
	default:
		set = l.Rec.EmptyCopySet().InGeneration(ident.Generation)
		set.Number = 1
		tx.Put(stored.Key, set)
	}
	return change, nil
}
