package manage

import (
	"context"
	"errors"
	"slices"

	"github.com/gravenio/graven/volume/manage/internal/backup"
)

// lastMasterKey returns the master key that the volume of a backup has now, or had at its last backup. A key counts
// only while the volume has the backup's owner, because the next owner's erasure must not reach the restored volume.
// The API server replaces a key that all volumes have left since.
func (t *openTarget) lastMasterKey(ctx context.Context, b *backup.Backup) (string, error) {
	v, err := t.m.Find(ctx, b.Volume.VolumeID)
	switch {
	case err == nil && v.Encryption != nil && v.Log.Owner == b.Volume.Owner:
		return v.Encryption.MasterKey, nil
	case err != nil && !errors.Is(err, ErrNotFound):
		return "", err
	}

	all, err := t.List(ctx, backup.Query{Volume: b.Volume.VolumeID})
	for _, last := range slices.Backward(all) {
		if last.Volume.VolumeID == b.Volume.VolumeID && last.Volume.Owner == b.Volume.Owner && last.MasterKey != "" {
			return last.MasterKey, nil
		}
	}
	return b.MasterKey, err
}
