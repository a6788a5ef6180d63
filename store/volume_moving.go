package store

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/google/uuid"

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
// Errors: ErrInvalid; ErrNotFound; ErrForeignLog; ErrOlderServers; NoDiskError for ClusterStore;
// ErrGatewaySilent, if the gateway may still begin; ErrConflict, with the reason, also the
// gateway's; ErrUnavailable.
func (s *Store) MoveVolume(ctx context.Context, idOrName string, to VolumeStore) error {
	if err := checkVolumeStore(&to, ""); err != nil {
		return err
	}
	v, err := s.readForSnapshot(ctx, idOrName)
	if err != nil {
		return err
	}
	var before, made []VolumeStore
	err = s.changeStores(ctx, v.id, func(tx *txn.Txn, v *volumeEntries, l *logEntries) (*storeChange, error) {
		change, err := s.beginMove(ctx, tx, v, l, to)
		if before, made = v.rec.Stores, nil; change != nil {
			made = change.stores
		}
		return change, err
	})
	if err != nil {
		return err
	}
	if !v.served {
		return nil
	}
	_, err = s.runGatewayTask(ctx, v, SnapshotTask{TaskID: uuid.NewString(), Kind: VolumeMove}, JournalEntry{})
	switch {
	case err == nil, errors.Is(err, ErrNotServed):
		return nil
	case !errors.Is(err, ErrConflict):
		return err
	}
	undone := s.changeStores(ctx, v.id, func(tx *txn.Txn, v *volumeEntries, _ *logEntries) (*storeChange, error) { // the gateway has refused the move
		if !slices.Equal(v.rec.Stores, made) {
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
	return s.changeStores(ctx, idOrName, func(tx *txn.Txn, v *volumeEntries, l *logEntries) (*storeChange, error) {
		if err := s.mayWrite(ctx, l, l.rec.IsRecovering()); err != nil {
			return nil, err
		}
		if err := l.checkWriter(w); err != nil {
			return nil, err
		}
		if emptied {
			return markEmptied(tx, &v.rec, l, storeID), nil
		}
		there := v.rec.Stores[len(v.rec.Stores)-1]
		switch {
		case there.StoreID != storeID:
			return nil, fmt.Errorf("volume %s moves to the store %s, not to %s: %w", v.rec.Name, there.StoreID, clip(storeID), ErrConflict)
		case !v.rec.IsMoving():
			return nil, nil
		}
		change, err := s.retireStores(ctx, tx, v, []VolumeStore{there})
		if err != nil {
			return nil, err
		}
		tx.Journal(s.entryOfLog(l, JournalEntry{Kind: JournalVolumeStoreMoved, Volume: v.rec.Name, Detail: fmt.Sprintf("to %s; it has left %s", there.URL, v.rec.Stores[0].URL)}))
		tx.If(l.log.Unchanged())
		return change, nil
	})
}

// markEmptied returns the change that marks a former store as empty, or nil if it is already
// marked.
func markEmptied(tx *txn.Txn, v *schema.VolumeRecord, l *logEntries, storeID string) *storeChange {
	former := slices.Clone(v.Former)
	i := slices.IndexFunc(former, func(f FormerStore) bool { return f.StoreID == storeID && !f.Emptied })
	if i < 0 {
		return nil
	}
	former[i].Emptied = true
	tx.If(l.log.Unchanged())
	return &storeChange{stores: v.Stores, former: former}
}

// storeChange changes a volume's object stores.
type storeChange struct {
	stores []VolumeStore
	former []FormerStore
}

// changeStores makes the change that decide returns, if any.
func (s *Store) changeStores(ctx context.Context, idOrName string, decide func(*txn.Txn, *volumeEntries, *logEntries) (*storeChange, error)) error {
	return s.db.Run(ctx, "change the store of volume "+idOrName, func(ctx context.Context, tx *txn.Txn) error {
		v, err := s.readVolume(ctx, idOrName)
		if err != nil {
			return err
		}
		l, err := s.readLog(ctx, v.rec.LogID)
		if err != nil {
			return err
		}
		change, err := decide(tx, v, l)
		if change == nil || err != nil {
			return err
		}
		next := v.rec
		next.Stores, next.Former = change.stores, change.former
		tx.If(v.volume.Unchanged())
		tx.Put(v.volume.Key, next)
		return tx.Commit(ctx)
	})
}

// beginMove returns the change that starts a move, or nil if the destination is already the
// volume's last store.
func (s *Store) beginMove(ctx context.Context, tx *txn.Txn, v *volumeEntries, l *logEntries, to VolumeStore) (*storeChange, error) {
	if err := s.view.noOlderServers(); err != nil {
		return nil, err
	}
	if err := l.mayOwn(ctx); err != nil {
		return nil, err
	}
	stores := v.rec.Stores
	last := stores[len(stores)-1]
	isTo := func(st VolumeStore) bool { return st.StoreID == to.StoreID || st.URL == to.URL }
	switch {
	case !v.rec.DeletingSince.IsZero():
		return nil, fmt.Errorf("volume %s is being deleted: %w", v.rec.Name, ErrConflict)
	case isTo(last):
		return nil, nil
	case len(stores) > 1 && isTo(stores[0]): // back
		return &storeChange{stores: []VolumeStore{last, stores[0]}, former: v.rec.Former}, nil
	case len(stores) > 1:
		return nil, fmt.Errorf("volume %s is being moved from %s to %s: wait for that, or move it back first: %w", v.rec.Name, stores[0].URL, last.URL, ErrConflict)
	case slices.ContainsFunc(v.rec.Former, func(f FormerStore) bool { return f.StoreID == to.StoreID }):
		return nil, fmt.Errorf("volume %s was in that store before, and a gateway that was stopped then could still remove objects there: name another folder or prefix: %w",
			v.rec.Name, ErrConflict)
	}
	if err := s.checkReconciled(ctx, v); err != nil {
		return nil, err
	}
	change := &storeChange{stores: append(slices.Clone(stores), to), former: v.rec.Former}
	if err := s.checkMovable(ctx, tx, v, l); err != nil {
		return nil, err
	}
	if to.URL != ClusterStore {
		return change, nil
	}
	ident, err := s.identityIn(ctx, l.asOf)
	if err != nil {
		return nil, err
	}
	copies := &volumeCreation{id: v.id, copies: l.rec.EmptyCopySet()}
	for _, r := range l.rec.Replicas {
		copies.prefer = append(copies.prefer, r.DaemonID)
	}
	if err := l.checkWriterLevel(v, &schema.CopySetRecord{WantedCopies: s.DefaultCopies()}); err != nil {
		return nil, err
	}
	return change, s.firstCopies(ctx, tx, copies, ident.generation)
}

// retireStores returns the change that keeps some of a volume's stores and makes the others former
// stores. If the volume leaves the store disks, its copies are marked for removal.
func (s *Store) retireStores(ctx context.Context, tx *txn.Txn, v *volumeEntries, left []VolumeStore) (*storeChange, error) {
	change := keepOnlyStores(&v.rec, left)
	if next := (schema.VolumeRecord{Stores: left}); !v.rec.UsesStoreDisks() || next.UsesStoreDisks() {
		return change, nil
	}
	return change, s.discardAll(ctx, tx, v.id)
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
func (s *Store) correctStore(ctx context.Context, tx *txn.Txn, v *volumeEntries, l *logEntries, to VolumeStore) (*storeChange, error) {
	change := keepOnlyStores(&v.rec, []VolumeStore{to})
	ident, err := s.identityIn(ctx, l.asOf)
	if err != nil {
		return nil, err
	}
	stored, err := txn.Get[schema.CopySetRecord](ctx, s.db, schema.PrefixCopies+v.id)
	if err != nil {
		return nil, err
	}
	tx.If(stored.Unchanged())
	switch set := stored.Rec.InGeneration(ident.generation); {
	case to.URL != ClusterStore && set.CompleteCopies() > 0:
		return nil, invalid("url", "must stay %s, since volume %s has complete copies on the daemons' disks: `graven volume move` copies it to %s", ClusterStore, v.rec.Name, clip(to.URL))
	case to.URL != ClusterStore && stored.Exists():
		tx.Delete(stored.Key)
	case to.URL != ClusterStore, stored.Exists():
	case !s.view.hasCopyOf(v.id):
		return nil, invalid("url", "must not be %s, since no daemon has reported a copy of volume %s: `graven volume move` copies it there", ClusterStore, v.rec.Name)
	default:
		set = l.rec.EmptyCopySet().InGeneration(ident.generation)
		set.Number = 1
		tx.Put(stored.Key, set)
	}
	return change, nil
}

// hasCopyOf says whether a daemon has reported a copy of the volume.
func (v *View) hasCopyOf(volumeID string) bool {
	v.mu.RLock()
	defer v.mu.RUnlock()
	for _, row := range v.t.disks {
		if slices.ContainsFunc(row.rec.Copies, func(c StoredCopy) bool { return c.VolumeID == volumeID }) {
			return true
		}
	}
	return false
}

// checkMovable returns an error if the volume shares objects with an origin or a clone. Otherwise it
// adds the comparison that no clone is created concurrently.
func (s *Store) checkMovable(ctx context.Context, tx *txn.Txn, v *volumeEntries, l *logEntries) error {
	if v.rec.Origin != nil {
		return fmt.Errorf("volume %s can't be moved, because it was cloned, and reads objects of volume %s where they are: flatten it first: %w",
			v.rec.Name, v.rec.Origin.Volume, ErrConflict)
	}
	err := s.checkNoClones(ctx, tx, v, l)
	if errors.Is(err, ErrConflict) {
		err = fmt.Errorf("volume %s can't be moved, because it has clones, which read its objects where they are: flatten or delete them first: %w", v.rec.Name, ErrConflict)
	}
	return err
}
