package store

import (
	"context"
	"fmt"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// A new clone waits until the writer of its origin's log holds the snapshot for it. This file keeps
// the snapshot from being deleted meanwhile.

// commandName is the writer's name of a command that opens a volume, in all releases.
const commandName = "volume command"

// isDeleting reports whether the volume's writer is about to delete a snapshot, or a client has
// asked for that.
func (v *volumeRow) isDeleting(snapshotID string) bool {
	for _, task := range v.tasks {
		if task.rec.Kind == SnapshotDelete && task.rec.SnapshotID == snapshotID && task.rec.Result == nil {
			return true
		}
	}
	return slices.Contains(v.deleting, snapshotID)
}

// urgentHold returns the task for a waiting clone whose snapshot is about to be deleted, or nil.
func (v *volumeRow) urgentHold() *SnapshotTask {
	for id, c := range v.clones {
		if c.AwaitsHold() && v.isDeleting(c.SnapshotID) {
			return taskForClone(c, id)
		}
	}
	return nil
}

// mayClone returns an error if the snapshot could be deleted before it is held for a new clone, and
// otherwise adds the comparisons that guard this decision.
func (s *Store) mayClone(ctx context.Context, tx *txn.Txn, v *snapshotVolume, from *Snapshot) error {
	if err := s.view.WaitRevision(ctx, v.log.asOf.Revision); err != nil {
		return err
	}
	s.view.mu.RLock()
	row, seen := s.view.t.volumes[v.id], s.view.revision
	deleting := row != nil && row.isDeleting(from.SnapshotID)
	s.view.mu.RUnlock()
	switch w := v.log.writerRec; {
	case deleting:
		return &messageError{ErrConflict, fmt.Sprintf("snapshot %s of volume %s is being deleted; if its deletion was interrupted, repeat it", from.Name, v.rec.Name)}
	case w != nil && w.Name == commandName && !w.KeepsClones && w.Epoch != v.takesTasks:
		return &messageError{ErrConflict, fmt.Sprintf("a command older than 0.7.0 on host %s has volume %s open, and could delete the snapshot: "+
			"repeat the request when that command has ended", w.Host, v.rec.Name)}
	}
	noNewerTask := clientv3.Compare(clientv3.CreateRevision(schema.SnapshotTaskKey(v.id, "")), "<", seen+1).WithPrefix()
	tx.If(v.list.unchanged()...)
	tx.If(v.log.writer.Unchanged(), noNewerTask)
	return nil
}

// protectWaitingClones refuses a command older than 0.7.0 while a clone of the volume awaits its
// hold, because such a command deletes snapshots regardless of waiting clones and does not say why
// it opens the volume. The exception is a process that has a clone of the volume open: it opens the
// origin to hold the snapshot for that clone.
func (s *Store) protectWaitingClones(ctx context.Context, tx *txn.Txn, o *opening, l *logEntries, v *volumeEntries) error {
	o.keepsClones = o.req.KeepsClones
	if v == nil || o.req.Name != commandName || o.keepsClones {
		return nil
	}
	if err := s.view.WaitRevision(ctx, l.asOf.Revision); err != nil {
		return err
	}
	s.view.mu.RLock()
	defer s.view.mu.RUnlock()
	var waiting string
	if waiting, o.keepsClones = s.view.t.waitingClone(v.id, &o.req); o.keepsClones {
		return nil
	}
	if waiting != "" {
		return &messageError{ErrConflict, fmt.Sprintf("volume %s does not keep the snapshot for its clone %s yet, and this command is older than 0.7.0, which could delete it: "+
			"upgrade the command, or run `graven volume serve %[2]s` once", v.rec.Name, waiting)}
	}
	tx.If(noNewerClone(v.id, s.view.revision))
	return nil
}

// waitingClone returns the name of a waiting clone of a volume, or "", and whether the process of
// the request has one of the clones open.
func (t *tables) waitingClone(volumeID string, r *OpenLogRequest) (name string, hasOne bool) {
	row := t.volumes[volumeID]
	if row == nil {
		return "", false
	}
	for id, c := range row.clones {
		if c.AwaitsHold() {
			name = t.volumeName(id, c.Name)
		}
		// A gateway may serve the clone under a configured host name, but opens the origin under
		// the machine's name.
		if w := t.volumeWriter(id); w != nil && w.PID == r.PID && (w.Host == r.Host || c.AwaitsHold()) {
			return "", true
		}
	}
	return name, false
}

// volumeWriter returns the writer of a volume's log, or nil.
func (t *tables) volumeWriter(id string) *schema.WriterRecord {
	if l := t.volumeLog(id); l != nil && l.writer != nil {
		return l.writer.rec
	}
	return nil
}
