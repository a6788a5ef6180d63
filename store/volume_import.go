package store

import (
	"context"
	"fmt"
	"slices"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/volumes/imported"
)

// UnfinishedImport is an import that is running or was interrupted.
type UnfinishedImport struct {
	RollbackTo string // the snapshot that undoes it, or ""
}

// unfinishedImport looks for the mark in the reported snapshots.
func (v *volumeRow) unfinishedImport() *UnfinishedImport {
	if v.rec.ForImport && v.report == nil && len(v.snapshots) == 0 {
		return &UnfinishedImport{}
	}
	const versionAt = 14 // in the text of a UUID. Lists of volumes must not parse all IDs.
	if !slices.ContainsFunc(v.snapshots, func(s Snapshot) bool {
		return len(s.SnapshotID) > versionAt && s.SnapshotID[versionAt] == '8' && imported.IsMark(snapshotID(&s))
	}) {
		return nil
	}
	all := make([]imported.Snapshot, len(v.snapshots))
	for i := range v.snapshots {
		all[i] = imported.Snapshot{ID: snapshotID(&v.snapshots[i]), Name: v.snapshots[i].Name}
	}
	if u := imported.Find(all); u != nil {
		return &UnfinishedImport{RollbackTo: u.RollbackTo}
	}
	return nil
}

func snapshotID(s *Snapshot) imported.ID {
	id, _ := uuid.Parse(s.SnapshotID) // it was checked when it was reported
	return id
}

// protectImport refuses an older gateway, which would serve a partial import. Newer gateways, which
// send their socket path, look for the import marker in the volume itself, because the registered
// list may be out of date.
func (s *Store) protectImport(ctx context.Context, o *opening, l *logEntries, v *volumeEntries) error {
	if v == nil || o.req.Name != gatewayName || o.req.Recovering || o.req.Socket != "" {
		return nil
	}
	if err := s.view.WaitRevision(ctx, l.asOf.Revision); err != nil {
		return err
	}
	now, _ := s.view.Volume(v.id)
	if now.Import == nil {
		return nil
	}
	remedy := "repeat it"
	if to := now.Import.RollbackTo; to != "" {
		remedy = fmt.Sprintf("repeat it, or run `graven volume snapshot rollback %s@%s`", now.Name, to)
	}
	return &messageError{ErrConflict, fmt.Sprintf("volume %s has an unfinished import: with graven 0.7.0 or later, %s", now.Name, remedy)}
}
