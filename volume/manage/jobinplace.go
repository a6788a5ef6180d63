package manage

import (
	"context"
	"io"
	"strings"

	planner "github.com/gravenio/graven/internal/volumes/recovery"
	"github.com/gravenio/graven/volume/manage/internal/backup"
)

// beforeRestore begins the name of the snapshot that keeps the former disk.
const beforeRestore = planner.BeforeRestore

// restoreInPlace makes the disk of an existing volume equal a backup. A later owner begins again: the job's lock has
// kept guests out, and the snapshot has the former disk.
func (j *job) restoreInPlace(ctx context.Context, t *openTarget) ([]*backup.Backup, error) {
	name, snapshot, _ := strings.Cut(j.request.Backup, "@")
	found, err := t.findExactly(ctx, j.query(name, snapshot))
	if err != nil {
		return nil, err
	}
	b, err := t.newest(ctx, found, SnapshotName{name, snapshot}, j.volume.VolumeID)
	if err != nil {
		return nil, err
	}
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
