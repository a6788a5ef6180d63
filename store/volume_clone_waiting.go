package store

import (
	"context"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// A new clone waits until the writer of its origin's log holds the snapshot for it. This file keeps
// the snapshot from being deleted meanwhile.

// mayClone returns an error if the snapshot could be deleted before it is held for a new clone, and
// otherwise adds the comparisons that guard this decision.
func (s *Store) mayClone(ctx context.Context, tx *txn.Txn, v *records.OwnVolume, from *Snapshot) error {
	if err := s.view.WaitRevision(ctx, v.Log.AsOf.Revision); err != nil {
		return err
	}
	s.view.core.RLock()
	row, seen := s.view.t.Volumes[v.ID], s.view.core.At
	deleting := row != nil && row.IsDeleting(from.SnapshotID)
	s.view.core.RUnlock()
	switch w := v.Log.WriterRec; {
	case deleting:
		return refuse.As(ErrConflict, "snapshot %s of volume %s is being deleted; if its deletion was interrupted, "+
			"repeat it", from.Name, v.Rec.Name)
	case w != nil && w.Name == view.CommandName && !w.KeepsClones && w.Epoch != v.TakesTasks:
		return refuse.As(ErrConflict,
			"a command older than 0.7.0 on host %s has volume %s open, and could delete the snapshot: "+
				"repeat the request when that command has ended", w.Host, v.Rec.Name)
	}
	noNewerTask := clientv3.Compare(clientv3.CreateRevision(schema.SnapshotTaskKey(v.ID, "")), "<", seen+1).WithPrefix()
	tx.If(v.List.Unchanged()...)
	tx.If(v.Log.Writer.Unchanged(), noNewerTask)
	return nil
}

// protectWaitingClones refuses a command older than 0.7.0 while a clone of the volume awaits its
// hold, because such a command deletes snapshots regardless of waiting clones and does not say why
// it opens the volume. The exception is a process that has a clone of the volume open: it opens the
// origin to hold the snapshot for that clone.
func (s *Store) protectWaitingClones(
	ctx context.Context, tx *txn.Txn, o *opening, l *records.Log, v *records.Volume,
) error {
	o.keepsClones = o.req.KeepsClones
	if v == nil || o.req.Name != view.CommandName || o.keepsClones {
		return nil
	}
	if err := s.view.WaitRevision(ctx, l.AsOf.Revision); err != nil {
		return err
	}
	s.view.core.RLock()
	defer s.view.core.RUnlock()
	var waiting string
	if waiting, o.keepsClones = s.view.t.waitingClone(v.ID, &o.req); o.keepsClones {
		return nil
	}
	if waiting != "" {
		return refuse.As(ErrConflict, "volume %s does not keep the snapshot for its clone %s yet, "+
			"and this command is older than 0.7.0, which could delete it: "+
			"upgrade the command, or run `graven volume serve %[2]s` once", v.Rec.Name, waiting)
	}
	tx.If(records.NoNewerClone(v.ID, s.view.core.At))
	return nil
}

// waitingClone returns the name of a waiting clone of a volume, or "", and whether the process of
// the request has one of the clones open.
func (t *tables) waitingClone(volumeID string, r *OpenLogRequest) (name string, hasOne bool) {
	row := t.Volumes[volumeID]
	if row == nil {
		return "", false
	}
	for id, c := range row.Clones {
		if c.AwaitsHold() {
			name = t.VolumeName(id, c.Name)
		}
		// A gateway may serve the clone under a configured host name, but opens the origin under
		// the machine's name.
		if w := t.VolumeWriter(id); w != nil && w.PID == r.PID && (w.Host == r.Host || c.AwaitsHold()) {
			return "", true
		}
	}
	return name, false
}
