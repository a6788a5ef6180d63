package copies

import (
	"context"
	"fmt"
	"slices"

	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// unlisted returns the copies on a daemon's disk that no volume lists and that are not marked for
// removal. They result from a restore of etcd, or from a disk that was unavailable when their
// volume was deleted. They remain until an operator removes them, because an etcd from an older
// backup may need them.
func (t *Table) unlisted(on string) (out []schema.StoredCopy) {
	row := t.Disks[on]
	if row == nil || t.diskOwners[row.Rec.DiskID] != on {
		return nil
	}
	for _, c := range row.Rec.Copies {
		_, removed := t.unneeded[DaemonOfDisk(on)][c.CopyID]
		if !removed && !t.IsListed(&c) {
			out = append(out, c)
		}
	}
	return out
}

// RemoveCopy marks a copy that no volume lists for removal by its daemon.
func (s *Service) RemoveCopy(ctx context.Context, daemonID, copyID string) error {
	if err := refuse.CheckID("daemon_id", daemonID); err != nil {
		return err
	}
	if err := refuse.CheckUUID("copy_id", copyID); err != nil {
		return err
	}
	return s.DB.Run(ctx, "remove copy "+copyID, func(ctx context.Context, tx *txn.Txn) error {
		return s.tryRemoveCopy(ctx, tx, daemonID, copyID)
	})
}

func (s *Service) tryRemoveCopy(ctx context.Context, tx *txn.Txn, daemonID, copyID string) error {
	c, diskID := s.view.storedCopy(daemonID, copyID)
	if c == nil {
		return fmt.Errorf("daemon %s has no copy %s on its disk: %w", daemonID, copyID, refuse.ErrNotFound)
	}
	daemon := txn.Raw(schema.PrefixDaemons + daemonID)
	stored := txn.Raw(schema.PrefixCopies + c.VolumeID)
	at, err := s.DB.Load(ctx, daemon, stored)
	if err != nil {
		return err
	}
	if err := s.view.WaitRevision(ctx, at.Revision); err != nil {
		return err
	}
	if removing, err := s.view.mayRemove(daemonID, c); removing || err != nil {
		return err
	}
	if err := s.discard(ctx, tx, c.VolumeID,
		[]schema.CopyRecord{{CopyID: copyID, DaemonID: daemonID, DiskID: diskID}}); err != nil {
		return err
	}
	tx.Journal(schema.JournalEntry{
		Kind: schema.JournalVolumeCopies, DaemonID: daemonID, Detail: fmt.Sprintf("removed: %s on %s, "+
			"which no volume lists; it was one of volume %s", copyID, daemonID, c.VolumeID),
	})
	tx.If(daemon.Unchanged(), stored.Unchanged())
	return tx.Commit(ctx)
}

func (v *View) storedCopy(daemonID, copyID string) (c *schema.StoredCopy, diskID string) {
	v.RLock()
	defer v.RUnlock()
	return v.t.storedCopy(daemonID, copyID)
}

// storedCopy returns a copy that any disk of a daemon has reported, or nil.
func (t *Table) storedCopy(daemonID, copyID string) (c *schema.StoredCopy, diskID string) {
	for _, name := range t.disksOf[daemonID] {
		if row := t.Disks[name]; row.Copies[copyID] != nil {
			return row.Copies[copyID], row.Rec.DiskID
		}
	}
	return nil, ""
}

// mayRemove returns an error if a volume needs the copy, or may need it. removing says that the
// copy is already marked for removal.
func (v *View) mayRemove(daemonID string, c *schema.StoredCopy) (removing bool, err error) {
	v.RLock()
	defer v.RUnlock()
	if _, removing = v.t.unneeded[daemonID][c.CopyID]; removing {
		return true, nil
	}
	rec, title := v.t.Sets[c.VolumeID], v.t.TitleOfVolume(c.VolumeID)
	if rec == nil {
		return false, nil
	}
	if v.t.IsListed(c) {
		return false, fmt.Errorf("copy %s is one of %s: drain the daemon to move it: %w", c.CopyID, title,
			refuse.ErrConflict)
	}
	if !v.t.knowsCompleteCopies(c.VolumeID) && v.t.mayHaveObjects(c.VolumeID) {
		return false, fmt.Errorf("copy %s may have the only data of %s: since etcd was restored, "+
			"it is not known which copies are complete. Start all agents with copies, "+
			"and wait until `graven volume show` lists a complete one: %w", c.CopyID, title, refuse.ErrConflict)
	}
	return false, nil
}

// knowsCompleteCopies reports whether each part of a volume has a copy that is registered as complete.
func (t *Table) knowsCompleteCopies(volumeID string) bool {
	return !slices.ContainsFunc(t.SetsOf(volumeID), func(set *schema.CopySetRecord) bool {
		return set.Generation < t.Generation || set.CompleteCopies() == 0
	})
}
