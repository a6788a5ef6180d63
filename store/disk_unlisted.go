package store

import (
	"context"
	"fmt"
	"slices"

	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// unlisted returns the copies on a daemon's disk that no volume lists and that are not marked for
// removal. They result from a restore of etcd, or from a disk that was unavailable when their
// volume was deleted. They remain until an operator removes them, because an etcd from an older
// backup may need them.
func (t *tables) unlisted(on string) (out []StoredCopy) {
	row := t.disks[on]
	if row == nil || t.diskOwners[row.rec.DiskID] != on {
		return nil
	}
	for _, c := range row.rec.Copies {
		_, removed := t.unneeded[daemonOfDisk(on)][c.CopyID]
		if !removed && !t.isListed(&c) {
			out = append(out, c)
		}
	}
	return out
}

// RemoveCopy marks a copy that no volume lists for removal by its daemon. It is idempotent.
//
// Errors: ErrInvalid; ErrNotFound if the daemon has not reported the copy; ErrConflict if a volume
// lists it, or may need it; ErrUnavailable.
func (s *Store) RemoveCopy(ctx context.Context, daemonID, copyID string) error {
	if err := checkID("daemon_id", daemonID); err != nil {
		return err
	}
	if err := checkUUID("copy_id", copyID); err != nil {
		return err
	}
	return s.db.Run(ctx, "remove copy "+copyID, func(ctx context.Context, tx *txn.Txn) error { return s.tryRemoveCopy(ctx, tx, daemonID, copyID) })
}

func (s *Store) tryRemoveCopy(ctx context.Context, tx *txn.Txn, daemonID, copyID string) error {
	c, diskID := s.view.storedCopy(daemonID, copyID)
	if c == nil {
		return fmt.Errorf("daemon %s has no copy %s on its disk: %w", daemonID, copyID, ErrNotFound)
	}
	daemon := txn.Raw(schema.PrefixDaemons + daemonID)
	stored := txn.Raw(schema.PrefixCopies + c.VolumeID)
	at, err := s.db.Load(ctx, daemon, stored)
	if err != nil {
		return err
	}
	if err := s.view.WaitRevision(ctx, at.Revision); err != nil {
		return err
	}
	if removing, err := s.view.mayRemove(daemonID, c); removing || err != nil {
		return err
	}
	if err := s.discard(ctx, tx, c.VolumeID, []schema.CopyRecord{{CopyID: copyID, DaemonID: daemonID, DiskID: diskID}}); err != nil {
		return err
	}
	tx.Journal(JournalEntry{
		Kind: JournalVolumeCopies, DaemonID: daemonID, Detail: fmt.Sprintf("removed: %s on %s, which no volume lists; it was one of volume %s", copyID, daemonID, c.VolumeID),
	})
	tx.If(daemon.Unchanged(), stored.Unchanged())
	return tx.Commit(ctx)
}

func (v *View) storedCopy(daemonID, copyID string) (c *StoredCopy, diskID string) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.t.storedCopy(daemonID, copyID)
}

// storedCopy returns a copy that any disk of a daemon has reported, or nil.
func (t *tables) storedCopy(daemonID, copyID string) (c *StoredCopy, diskID string) {
	for _, name := range t.disksOf[daemonID] {
		if row := t.disks[name]; row.copies[copyID] != nil {
			return row.copies[copyID], row.rec.DiskID
		}
	}
	return nil, ""
}

// mayRemove returns an error if a volume needs the copy, or may need it. removing says that the
// copy is already marked for removal.
func (v *View) mayRemove(daemonID string, c *StoredCopy) (removing bool, err error) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	if _, removing = v.t.unneeded[daemonID][c.CopyID]; removing {
		return true, nil
	}
	rec, title := v.t.sets[c.VolumeID], v.t.titleOfVolume(c.VolumeID)
	if rec == nil {
		return false, nil
	}
	if v.t.isListed(c) {
		return false, fmt.Errorf("copy %s is one of %s: drain the daemon to move it: %w", c.CopyID, title, ErrConflict)
	}
	if !v.t.knowsCompleteCopies(c.VolumeID) && v.t.mayHaveObjects(c.VolumeID) {
		return false, fmt.Errorf("copy %s may have the only data of %s: since etcd was restored, it is not known which copies are complete. Start all agents with copies, and wait until `graven volume show` lists a complete one: %w", c.CopyID, title, ErrConflict)
	}
	return false, nil
}

// knowsCompleteCopies reports whether each part of a volume has a copy that is registered as complete.
func (t *tables) knowsCompleteCopies(volumeID string) bool {
	return !slices.ContainsFunc(t.setsOf(volumeID), func(set *schema.CopySetRecord) bool {
		return set.Generation < t.generation || set.CompleteCopies() == 0
	})
}
