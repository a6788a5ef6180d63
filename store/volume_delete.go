package store

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
)

// DeleteVolume begins the deletion of a volume: no gateway can open it any more. After its objects
// have been removed from the store, call it again with emptied, to delete the volume and its log.
// ifMatch is the ModRevision that the volume must have, or 0.
//
// Errors: those of DeleteLog; a JobError while the volume has another job: ErrLogInUse if that job has
// locked the volume, else ErrJobConflict; ErrConflict if the volume has clones (see [Store.RetireVolume]) or is
// being migrated, and for emptied if the deletion has not begun, or if it is the last clone of a
// deleted volume, whose objects have to be removed, too (see [Store.DropOrigin]).
func (s *Store) DeleteVolume(ctx context.Context, idOrName string, ifMatch int64, emptied bool) error {
	ctx, cancel := s.call(ctx)
	defer cancel()
	v, err := s.readVolume(ctx, idOrName)
	if err != nil {
		return err
	}
	id := v.id // only once: another volume may take the name before a retry
	return etcd.Retry(ctx, fmt.Errorf("delete volume %s: %w", idOrName, ErrConflict), func() (bool, error) {
		v, err := s.readVolume(ctx, id)
		if err != nil {
			return false, err
		}
		if ifMatch != 0 && ifMatch != v.volume.ModRevision {
			return false, fmt.Errorf("volume %s was changed: %w", v.rec.Name, ErrPrecondition)
		}
		if emptied {
			return s.tryDeleteVolume(ctx, v)
		}
		return s.tryBeginDeletion(ctx, v)
	})
}

func (s *Store) tryBeginDeletion(ctx context.Context, v *volumeEntries) (bool, error) {
	l, err := s.readLog(ctx, v.rec.LogID)
	if err != nil {
		return false, err
	}
	if err := cmp.Or(l.mayOwn(ctx), s.checkNotPublished(ctx, v)); err != nil {
		return false, err
	}
	switch {
	case l.unleased != nil:
		return false, l.checkNotServed()
	case l.writerRec != nil && !l.writerRec.Recovering:
		return false, &InUseError{LogID: l.id, Writer: l.writerRec.Writer}
	case !v.rec.DeletingSince.IsZero():
		return true, nil
	}
	if err := s.checkNoUnknownWriter(ctx, l); err != nil {
		return false, err
	}
	if err := s.checkReconciled(ctx, v); err != nil {
		return false, err
	}
	if err := s.checkNoMigration(ctx, v); err != nil {
		return false, err
	}
	unlocked, err := s.checkNoOtherJob(ctx, v, l)
	if err != nil {
		return false, err
	}
	noClones, err := s.checkNoClones(ctx, v, l)
	if err != nil {
		return false, err
	}
	next := v.rec
	next.DeletingSince = time.Now().UTC()
	journalOp, err := s.logJournalOp(ctx, l, JournalEntry{Kind: JournalVolumeDeleting, Volume: v.rec.Name, Detail: describeVolume(&v.rec)})
	if err != nil {
		return false, err
	}
	_, ok, err := s.commit(ctx,
		append(unlocked, v.volume.Unchanged(), l.writer.Unchanged(), noClones),
		[]clientv3.Op{put(v.volume.Key, next), journalOp})
	return ok, err
}

func (s *Store) tryDeleteVolume(ctx context.Context, v *volumeEntries) (bool, error) {
	if v.rec.DeletingSince.IsZero() {
		return false, fmt.Errorf("volume %s is not being deleted: begin the deletion before you remove its objects: %w", v.rec.Name, ErrConflict)
	}
	cmps, ops, err := s.releaseOrigin(ctx, v.volume, v.rec.Origin, v.id, v.rec.Name)
	if err != nil {
		return false, unlessReadAgain(err)
	}
	moreCmps, discarded, err := s.discardAll(ctx, v.id)
	if err != nil {
		return false, err
	}
	left, err := s.leaveName(ctx, v)
	if err != nil {
		return false, err
	}
	return s.tryDeleteLog(ctx, v.rec.LogID, 0, &volumeDeletion{v, append(cmps, moreCmps...), slices.Concat(ops, discarded, left, v.records()), ""})
}

// volumeDeletion is the change that deletes a volume, except for its log.
type volumeDeletion struct {
	*volumeEntries
	cmps   []clientv3.Cmp
	ops    []clientv3.Op
	detail string // for the journal
}

// records returns the writes that delete all records of a volume.
func (v *volumeEntries) records() []clientv3.Op {
	return []clientv3.Op{
		clientv3.OpDelete(v.volume.Key), clientv3.OpDelete(schema.PrefixVolumeNames + v.rec.Name), clientv3.OpDelete(schema.PrefixVolumeReports + v.id),
		clientv3.OpDelete(schema.PrefixSnapshots + v.id), clientv3.OpDelete(schema.SnapshotTaskKey(v.id, ""), clientv3.WithPrefix()),
		clientv3.OpDelete(schema.CloneKey(v.id, ""), clientv3.WithPrefix()), clientv3.OpDelete(schema.PrefixHosts + v.id),
		clientv3.OpDelete(schema.GatewayKey(v.id, ""), clientv3.WithPrefix()), clientv3.OpDelete(schema.PrefixSnapshotChanges + v.id),
		clientv3.OpDelete(schema.PrefixBlockSizes + v.id), clientv3.OpDelete(schema.PrefixReconciled + v.id),
		clientv3.OpDelete(schema.PrefixLimits + v.id),
	}
}

// describeVolume summarizes the volume in one line.
func describeVolume(v *schema.VolumeRecord) string {
	text := fmt.Sprintf("%d bytes", v.SizeBytes)
	if v.Adopted {
		text += ", adopted from its store"
	}
	if v.Origin != nil {
		text += fmt.Sprintf(", cloned from %s@%s", v.Origin.Volume, v.Origin.Snapshot)
	}
	for _, st := range v.Stores {
		text += ", store " + st.URL
	}
	return clipDetail(text)
}

// mayOpen returns an error unless the log may be opened by this request. owner is the volume that
// it belongs to, or nil.
func (r *OpenLogRequest) mayOpen(l *logEntries, owner *volumeEntries) error {
	switch {
	case owner == nil && r.Volume:
		return invalid("volume", "log %s belongs to no volume", l.rec.Name)
	case owner == nil:
		return nil
	case !r.Volume && !r.Recovering:
		return owner.logError(l)
	case r.Volume && !owner.rec.DeletingSince.IsZero():
		return fmt.Errorf("volume %s is being deleted: %w", owner.rec.Name, ErrConflict)
	case r.Volume && !r.Clone && owner.rec.Origin != nil: // the gateway would mistake the clone for an empty disk
		return invalid("clone", "volume %s is a clone, and this gateway, or an API server that it has asked, is older than 0.4.0: upgrade it", owner.rec.Name)
	}
	return nil
}

// unchanged returns the comparisons that guard a transaction which depends on the volume, if there
// is one.
func (v *volumeEntries) unchanged() []clientv3.Cmp {
	if v == nil {
		return nil
	}
	return []clientv3.Cmp{v.volume.Unchanged()}
}

func (v *volumeEntries) logError(l *logEntries) error {
	return &VolumeLogError{Log: l.rec.Name, Volume: v.rec.Name}
}
