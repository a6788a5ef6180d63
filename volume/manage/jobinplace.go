package manage

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/internal/backup"
	"github.com/gravenio/graven/volume/internal/owner"
)

// beforeRestore begins the name of the snapshot that keeps the former disk.
const beforeRestore = "before-restore:"

// restoreInPlace makes the disk of an existing volume equal a backup. A later owner begins again: the job's lock has
// kept guests out, and the snapshot has the former disk.
func (j *job) restoreInPlace(ctx context.Context, t *openTarget) ([]*backup.Backup, error) {
	name, snapshot, _ := strings.Cut(j.request.Backup, "@")
	found, err := t.findExactly(ctx, j.query(name, snapshot))
	if err != nil {
		return nil, err
	}
	b := backup.Newest(found, name)
	s, err := t.site(ctx, j.volume.VolumeID, false)
	if err != nil {
		return nil, err
	}
	if j.request.SkipDamage {
		if t.lost, err = s.SalvageInPlace(ctx, b); err != nil {
			return nil, err
		}
		if len(t.lost) > 0 {
			t.tellCluster(ctx, []*backup.Backup{b})
		}
	}

	former, err := j.ownSnapshot(ctx, t.m, beforeRestore)
	if err != nil {
		return nil, err
	}
	err = s.Replace(ctx, b, func(ctx context.Context, export io.Reader) error {
		o := ImportOptions{Replace: true, Rollback: true, OwnBase: true}
		_, err := t.m.Import(ctx, j.volume.VolumeID, backupImage(export), o)
		return err
	})
	if t.tellOfDamage(ctx, b, err); err == nil {
		t.notes.Infof("Snapshot %s@%s keeps the former disk.", j.volume.Name, former.Name)
	}
	return []*backup.Backup{b}, err
}

// undoInPlace puts the former disk back if such a restore ends with an error.
func (j *job) undoInPlace(ctx context.Context, failed error) {
	if j.Job.Kind != openapi.JobRestoreInPlace || failed == nil || !owner.Ends(ctx, failed) {
		return
	}
	ctx = context.WithoutCancel(ctx)
	c, err := findTarget(ctx, j.begin(), j.volume.VolumeID)
	if err != nil {
		return
	}
	name := SnapshotName{c.volume.Name, j.ownSnapshotName(beforeRestore)}
	former, err := c.findSnapshot(ctx, name.Snapshot)
	if err != nil {
		return // the disk was not changed
	}
	if err := c.rollBack(ctx, former); err != nil {
		advice := fmt.Sprintf("`graven volume snapshot rollback %s` puts it back", name)
		c.Feedback.Warnf("the former disk of volume %s was not put back: %v; %s", name.Volume, err, advice)
		return
	}
	c.Feedback.Infof("The disk of volume %s is as before; you can delete snapshot %s.", name.Volume, name)
}
