package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
)

// RetiredVolume describes a volume that was deleted while it had clones. The objects that the
// clones need remain in its store.
type RetiredVolume = schema.RetiredVolume

// RetireVolume deletes a volume that has clones, with its log and its name. The objects that the
// clones need remain in the store; see [Store.DropOrigin]. The call may be repeated with the
// volume's ID. ifMatch is the ModRevision that the volume must have, or 0.
//
// Errors: those of DeleteLog; ErrConflict if the volume has no clones, or its gateway does not yet
// hold the snapshot of some clone; ErrOlderServers.
func (s *Store) RetireVolume(ctx context.Context, idOrName string, ifMatch int64) (*RetiredVolume, error) {
	ctx, cancel := s.call(ctx)
	defer cancel()
	if isUUID(idOrName) {
		if rec, _, err := s.readRetired(ctx, idOrName); err != nil || rec != nil {
			return retiredOf(rec), err
		}
	}
	v, err := s.readVolume(ctx, idOrName)
	if err != nil {
		return nil, err
	}
	id := v.id // only once: another volume may take the name before a retry
	var rec *schema.RetiredRecord
	err = etcd.Retry(ctx, fmt.Errorf("delete volume %s: %w", idOrName, ErrConflict), func() (bool, error) {
		v, err := s.readVolume(ctx, id)
		if err != nil {
			return false, err
		}
		if ifMatch != 0 && ifMatch != v.volume.ModRevision {
			return false, fmt.Errorf("volume %s was changed: %w", v.rec.Name, ErrPrecondition)
		}
		end := &volumeDeletion{volumeEntries: v}
		if rec, err = s.keepForClones(ctx, end); err != nil {
			return false, err
		}
		return s.tryDeleteLog(ctx, v.rec.LogID, 0, end)
	})
	if err != nil {
		return nil, err
	}
	return retiredOf(rec), nil
}

func retiredOf(rec *schema.RetiredRecord) *RetiredVolume {
	if rec == nil {
		return nil
	}
	return &rec.RetiredVolume
}

// keepForClones completes the deletion of a volume whose objects remain for its clones, and returns
// the retired record.
func (s *Store) keepForClones(ctx context.Context, end *volumeDeletion) (*schema.RetiredRecord, error) {
	v := end.volumeEntries
	if !v.rec.DeletingSince.IsZero() {
		return nil, fmt.Errorf("volume %s is being deleted: %w", v.rec.Name, ErrConflict)
	}
	if err := s.view.noOlderServers(); err != nil {
		return nil, err
	}
	l, err := s.readLog(ctx, v.rec.LogID, schema.PrefixVolumeReports+v.id, schema.PrefixCopies+v.id)
	if err != nil {
		return nil, err
	}
	if err := s.view.WaitRevision(ctx, l.asOf.revision); err != nil { // otherwise the view may show deleted clones
		return nil, err
	}
	if err := s.checkReconciled(ctx, v); err != nil {
		return nil, err
	}
	if err := cmp.Or(s.checkNotPublished(ctx, v), s.checkNoMigration(ctx, v)); err != nil {
		return nil, err
	}
	unlocked, err := s.checkNoOtherJob(ctx, v, l)
	if err != nil {
		return nil, err
	}
	clones, seen := s.view.Clones(v.id)
	rec := &schema.RetiredRecord{Header: schema.NewHeader(), Name: v.rec.Name, Origin: v.rec.Origin, DeletedAt: time.Now().UTC(), AllClones: true}
	for _, c := range clones {
		switch {
		case c.Held:
			rec.Clones = append(rec.Clones, c.VolumeID)
		case c.Error == "":
			return nil, fmt.Errorf("volume %s: no gateway of it keeps the snapshot for its clone %s yet: start one: %w", v.rec.Name, c.Name, ErrConflict)
		}
	}
	if len(rec.Clones) == 0 {
		return nil, fmt.Errorf("volume %s has no clones that need it: delete it: %w", v.rec.Name, ErrConflict)
	}
	last, err := decodeIf[schema.VolumeReportRecord](l.extra[0])
	if err != nil {
		return nil, err
	}
	rec.Checkpoint = last.Checkpoint
	left, err := s.leaveName(ctx, v)
	if err != nil {
		return nil, err
	}
	// noNewerClone can't detect that a clone's record was deleted. But only a gateway deletes such
	// a record, and the comparisons of log and writer detect the gateway.
	end.cmps = append(unlocked, v.volume.Unchanged(), noNewerClone(v.id, seen), l.log.Unchanged(), l.writer.Unchanged())
	end.ops = append(slices.Concat(left, v.records()), put(schema.PrefixRetired+v.id, rec))
	if copies := l.extra[1]; copies.Exists() {
		set, err := decodeEntry[schema.CopySetRecord](copies)
		if err != nil {
			return nil, err
		}
		if err := s.view.checkPartsKnown(v); err != nil {
			return nil, err
		}
		set.Owner, set.Groups = l.rec.Owner, l.rec.Groups
		end.cmps, end.ops = append(end.cmps, copies.Unchanged()), append(end.ops, put(copies.Key, set))
	}
	end.detail = "; its store keeps what its clones need"
	return rec, nil
}

// readRetired reads the retired record of a deleted volume; nil if there is no such record.
func (s *Store) readRetired(ctx context.Context, id string) (*schema.RetiredRecord, etcd.Entry, error) {
	es, _, err := s.read(ctx, schema.PrefixRetired+id)
	if err != nil || !es[0].Exists() {
		return nil, etcd.Entry{}, err
	}
	rec, err := decodeEntry[schema.RetiredRecord](es[0])
	return &rec, es[0], err
}

// errReadAgain means that a record has changed since it was read.
var errReadAgain = errors.New("store: a record has changed meanwhile")

// unlessReadAgain returns nil if the records only have to be read again.
func unlessReadAgain(err error) error {
	if errors.Is(err, errReadAgain) {
		return nil
	}
	return err
}

// releaseOrigin returns the change that releases the origin's snapshot for the clone with this ID.
// of is the record that names the origin o. The error is a lastCloneError if the origin was deleted
// and is kept only for this clone.
func (s *Store) releaseOrigin(ctx context.Context, of etcd.Entry, o *VolumeOrigin, id, name string) ([]clientv3.Cmp, []clientv3.Op, error) {
	if o == nil {
		return nil, nil, nil
	}
	es, rev, err := s.read(ctx, of.Key, schema.PrefixVolumes+o.VolumeID, schema.PrefixRetired+o.VolumeID)
	if err != nil {
		return nil, nil, err
	}
	origin, left := es[1], es[2]
	switch {
	case es[0].ModRevision != of.ModRevision:
		return nil, nil, errReadAgain
	case !left.Exists() && !origin.Exists(): // the snapshot was never held for this clone
		return nil, nil, nil
	case !left.Exists():
		return []clientv3.Cmp{origin.NotRecreated()}, []clientv3.Op{put(schema.CloneKey(o.VolumeID, id), newCloneRecord(o, name, schema.CloneDeleted))}, nil
	}
	rec, err := decodeEntry[schema.RetiredRecord](left)
	if err != nil {
		return nil, nil, err
	}
	others := slices.DeleteFunc(slices.Clone(rec.Clones), func(c string) bool { return c == id })
	switch len(others) {
	case len(rec.Clones): // the snapshot was never held for this clone
		return nil, nil, nil
	case 0:
		if err := s.view.WaitRevision(ctx, rev); err != nil { // the client reads from the view which objects to remove
			return nil, nil, err
		}
		return nil, nil, &lastCloneError{rec.Name, o.VolumeID}
	}
	rec.Clones = others
	return []clientv3.Cmp{left.Unchanged()}, []clientv3.Op{put(left.Key, rec)}, nil
}

// lastCloneError means that a volume is the last clone for which a deleted volume's objects are
// kept.
type lastCloneError struct{ name, id string }

func (e *lastCloneError) Error() string {
	return fmt.Sprintf("remove the objects of the deleted volume %s (%s) first: nothing else needs them", e.name, e.id)
}

func (e *lastCloneError) Unwrap() error { return ErrConflict }

// DropOrigin records that the objects of a deleted volume have been removed from its store, because
// its last clone is being deleted. If the deleted volume was itself the last clone of a deleted
// volume, the clone takes its place there. ifMatch is the ModRevision that the clone must have, or
// 0.
//
// Errors: ErrNotFound; ErrForeignLog; ErrPrecondition; ErrConflict if the clone is not being
// deleted or is not the last clone, or if the origin was not deleted.
func (s *Store) DropOrigin(ctx context.Context, idOrName, originID string, ifMatch int64) error {
	if err := checkUUID("emptied_origin", originID); err != nil {
		return err
	}
	ctx, cancel := s.call(ctx)
	defer cancel()
	return etcd.Retry(ctx, fmt.Errorf("delete volume %s: %w", idOrName, ErrConflict), func() (bool, error) {
		v, err := s.readVolume(ctx, idOrName)
		if err != nil {
			return false, err
		}
		l, err := s.readLog(ctx, v.rec.LogID)
		if err != nil {
			return false, err
		}
		if err := l.mayOwn(ctx); err != nil {
			return false, err
		}
		switch {
		case ifMatch != 0 && ifMatch != v.volume.ModRevision:
			return false, fmt.Errorf("volume %s was changed: %w", v.rec.Name, ErrPrecondition)
		case v.rec.DeletingSince.IsZero():
			return false, fmt.Errorf("volume %s is not being deleted: begin the deletion before you remove any objects: %w", v.rec.Name, ErrConflict)
		}
		return s.tryDropOrigin(ctx, v, originID)
	})
}

func (s *Store) tryDropOrigin(ctx context.Context, v *volumeEntries, originID string, guards ...clientv3.Cmp) (bool, error) {
	rec, left, err := s.readRetired(ctx, originID)
	if err != nil {
		return false, err
	}
	o := v.rec.Origin
	switch {
	case rec == nil && (o == nil || o.VolumeID != originID):
		return true, nil // it has been dropped
	case rec == nil || o == nil || !slices.Equal(rec.Clones, []string{v.id}):
		return false, fmt.Errorf("volume %s: its objects are needed: %w", originID, ErrConflict)
	}
	next := v.rec
	next.Origin = nil
	cmps, ops, err := s.releaseOrigin(ctx, left, rec.Origin, originID, rec.Name)
	if errors.As(err, new(*lastCloneError)) {
		next.Origin = rec.Origin
		cmps, ops, err = s.replaceLastClone(ctx, rec.Origin, v.id)
	}
	if err != nil {
		return false, unlessReadAgain(err)
	}
	moreCmps, discarded, err := s.discardAll(ctx, originID)
	if err != nil {
		return false, err
	}
	_, ok, err := s.commit(ctx, slices.Concat(cmps, moreCmps, guards, []clientv3.Cmp{v.volume.Unchanged(), left.Unchanged()}),
		slices.Concat(ops, discarded, []clientv3.Op{put(v.volume.Key, next), clientv3.OpDelete(left.Key)}))
	return ok, err
}

// replaceLastClone returns the change that makes this clone the only clone of a deleted volume.
func (s *Store) replaceLastClone(ctx context.Context, o *VolumeOrigin, id string) ([]clientv3.Cmp, []clientv3.Op, error) {
	rec, left, err := s.readRetired(ctx, o.VolumeID)
	if err != nil {
		return nil, nil, err
	}
	if rec == nil {
		return nil, nil, errReadAgain
	}
	rec.Clones = []string{id}
	return []clientv3.Cmp{left.Unchanged()}, []clientv3.Op{put(left.Key, rec)}, nil
}
