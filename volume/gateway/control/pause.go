package control

import (
	"context"
	"errors"
	"fmt"

	"github.com/gravenio/graven/internal/volumes/imported"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/format"
)

// pausingDisk is a Disk that can be part of a group of snapshots.
type pausingDisk interface {
	PauseWrites(snapshot format.ID) error
	TakePausedSnapshot(ctx context.Context, id format.ID, name string) (volume.SnapshotInfo, error)
	ResumeWrites(snapshot format.ID)
}

var _ pausingDisk = (*volume.Volume)(nil)

// groupStep carries out a step of a group of snapshots.
func (s *Snapshots) groupStep(ctx context.Context, id format.ID, t *openapi.SnapshotTask) (err error) {
	disk, ok := s.disk.(pausingDisk)
	switch {
	case !ok:
		return errors.New("this gateway can't pause writes")
	case t.Kind == openapi.SnapshotTaskAbort:
		disk.ResumeWrites(id)
		_, err = s.Delete(ctx, id)
	case t.Kind == openapi.SnapshotTaskTake:
		_, err = disk.TakePausedSnapshot(ctx, id, t.Name)
	case uint64(t.Epoch) != s.g.Epoch: // the former gateway may have paused already, and writes have followed
		return fmt.Errorf("the pause is for the gateway of epoch %d, and this one has epoch %d; try again", t.Epoch, s.g.Epoch)
	default:
		err = s.pause(ctx, disk, id)
	}
	return err
}

// pause makes sure that an ID which says frozen is true. The snapshot is the disk as the pause finds it, so the freeze
// must have lasted until after the pause began.
func (s *Snapshots) pause(ctx context.Context, disk pausingDisk, id format.ID) error {
	if err := disk.PauseWrites(id); err != nil || !imported.IsFrozen(id) {
		return err
	}
	err := s.guest.Check(ctx)
	if err != nil {
		disk.ResumeWrites(id)
	}
	return err
}
