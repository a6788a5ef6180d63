package view

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/network/transfer"
	"github.com/gravenio/graven/internal/volumes/imported"
	"github.com/gravenio/graven/store/internal/schema"
)

// DownloadName has a checksum, so that no snapshot that a user has named or imported counts as a download's.
func DownloadName(volumeID, random string) string {
	sum := sha256.Sum256([]byte(volumeID + random))
	return transfer.SnapshotPrefix + random + "-" + hex.EncodeToString(sum[:8])
}

// IsDownloadName reports whether a server has taken the snapshot for a download of the volume.
func IsDownloadName(volumeID, name string) bool {
	rest, ok := strings.CutPrefix(name, transfer.SnapshotPrefix)
	random, _, _ := strings.Cut(rest, "-")
	return ok && name == DownloadName(volumeID, random)
}

// SnapshotTaskRow is a snapshot task in the view. made is the etcd revision at which it was
// created.
type SnapshotTaskRow struct {
	Rec  *schema.SnapshotTaskRecord
	Made int64
}

// Wake wakes the calls that wait for a change of a subject: a volume's ID, or a key of a package.
func (t *Tables) Wake(subject string) {
	for _, key := range []string{subject, t.linked[subject]} {
		if c := t.Waits[key]; c != nil {
			close(c)
			delete(t.Waits, key)
		}
	}
}

// Link has each change of a volume also wake the calls that wait for another subject; "" ends that.
func (t *Tables) Link(volumeID, subject string) {
	if delete(t.linked, volumeID); subject != "" {
		t.linked[volumeID] = subject
	}
}

// AwaitChange calls look with the volume's row, which may be nil, now and after each change of
// the volume's snapshot tasks or gateway, until look returns true. It returns false if ctx ends
// first. Each volume has its own channel, so a change wakes only that volume's waiters.
func (v *View) AwaitChange(ctx context.Context, volumeID string, look func(*VolumeRow) bool) bool {
	for {
		changed := v.CheckOrSubscribe(volumeID, look)
		if changed == nil {
			return true
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return false
		}
	}
}

// CheckOrSubscribe returns nil if look is satisfied, and otherwise a channel that is closed at the
// next change.
func (v *View) CheckOrSubscribe(volumeID string, look func(*VolumeRow) bool) <-chan struct{} {
	v.Lock()
	defer v.Unlock()
	if look(v.Tables.Volumes[volumeID]) {
		return nil
	}
	if v.Tables.Waits[volumeID] == nil {
		v.Tables.Waits[volumeID] = make(chan struct{})
	}
	return v.Tables.Waits[volumeID]
}

// UnfinishedImport is an import that is running or was interrupted.
type UnfinishedImport struct {
	RollbackTo string // the snapshot that undoes it, or ""
}

// UnfinishedImport looks for the mark in the reported snapshots.
func (v *VolumeRow) UnfinishedImport() *UnfinishedImport {
	if v.Rec.ForImport && v.Report == nil && len(v.Snapshots) == 0 {
		return &UnfinishedImport{}
	}
	const versionAt = 14 // in the text of a UUID. Lists of volumes must not parse all IDs.
	if !slices.ContainsFunc(v.Snapshots, func(s schema.Snapshot) bool {
		return len(s.SnapshotID) > versionAt && s.SnapshotID[versionAt] == '8' && imported.IsMark(snapshotID(&s))
	}) {
		return nil
	}
	all := make([]imported.Snapshot, len(v.Snapshots))
	for i := range v.Snapshots {
		all[i] = imported.Snapshot{ID: snapshotID(&v.Snapshots[i]), Name: v.Snapshots[i].Name}
	}
	if u := imported.Find(all); u != nil {
		return &UnfinishedImport{RollbackTo: u.RollbackTo}
	}
	return nil
}

func snapshotID(s *schema.Snapshot) imported.ID {
	id, _ := uuid.Parse(s.SnapshotID) // it was checked when it was reported
	return id
}
