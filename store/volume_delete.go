package store

import (
	"cmp"
	"context"
	"fmt"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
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
	ctx, cancel := s.db.Deadline(ctx)
	defer cancel()
	v, err := s.readVolume(ctx, idOrName)
	if err != nil {
		return err
	}
	id := v.id // only once: another volume may take the name before a retry
	return s.db.Run(ctx, "delete volume "+idOrName, func(ctx context.Context, tx *txn.Txn) error {
		v, err := s.readVolume(ctx, id)
		if err != nil {
			return err
		}
		if ifMatch != 0 && ifMatch != v.volume.ModRevision {
			return fmt.Errorf("volume %s was changed: %w", v.rec.Name, ErrPrecondition)
		}
		if emptied {
			return s.tryDeleteVolume(ctx, tx, v)
		}
		return s.tryBeginDeletion(ctx, tx, v)
	})
}

func (s *Store) tryBeginDeletion(ctx context.Context, tx *txn.Txn, v *volumeEntries) error {
	l, err := s.readLog(ctx, v.rec.LogID)
	if err != nil {
		return err
	}
	if err := cmp.Or(l.mayOwn(ctx), s.checkNotPublished(ctx, v)); err != nil {
		return err
	}
	switch {
	case l.unleased != nil:
		return l.checkNotServed()
	case l.writerRec != nil && !l.writerRec.Recovering:
		return &InUseError{LogID: l.id, Writer: l.writerRec.Writer}
	case !v.rec.DeletingSince.IsZero():
		return nil
	}
	if err := s.checkNoUnknownWriter(ctx, l); err != nil {
		return err
	}
	if err := s.checkReconciled(ctx, v); err != nil {
		return err
	}
	if err := s.checkNoMigration(ctx, v); err != nil {
		return err
	}
	if err := s.checkNoOtherJob(ctx, tx, v, l); err != nil {
		return err
	}
	if err := s.checkNoClones(ctx, tx, v, l); err != nil {
		return err
	}
	next := v.rec
	next.DeletingSince = time.Now().UTC()
	tx.Journal(s.entryOfLog(l, JournalEntry{Kind: JournalVolumeDeleting, Volume: v.rec.Name, Detail: describeVolume(&v.rec)}))
	tx.If(v.volume.Unchanged(), l.writer.Unchanged())
	tx.Put(v.volume.Key, next)
	return tx.Commit(ctx)
}

func (s *Store) tryDeleteVolume(ctx context.Context, tx *txn.Txn, v *volumeEntries) error {
	if v.rec.DeletingSince.IsZero() {
		return fmt.Errorf("volume %s is not being deleted: begin the deletion before you remove its objects: %w", v.rec.Name, ErrConflict)
	}
	if err := s.releaseOrigin(ctx, tx, v.volume, v.rec.Origin, v.id, v.rec.Name); err != nil {
		return err
	}
	if err := s.discardAll(ctx, tx, v.id); err != nil {
		return err
	}
	if err := s.leaveName(ctx, tx, v); err != nil {
		return err
	}
	tx.Do(v.records()...)
	return s.tryDeleteLog(ctx, tx, v.rec.LogID, 0, &volumeDeletion{volumeEntries: v})
}

// volumeDeletion is a volume that is deleted together with its log.
type volumeDeletion struct {
	*volumeEntries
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
	return txn.ClipDetail(text)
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
