package store

import (
	"context"
	"fmt"

	"github.com/google/uuid"

	"github.com/gravenio/graven/store/internal/refuse"
)

// ResizeVolume asks a volume's gateway to grow the disk, and waits for the result until ctx ends.
// The volume's record gets the size that the gateway reports.
//
// Errors: those of DeleteSnapshot; ErrQuotaExceeded.
func (s *Store) ResizeVolume(ctx context.Context, idOrName string, bytes int64) error {
	return s.resizeVolume(ctx, idOrName, SnapshotTask{SizeBytes: bytes})
}

// ResizeVolumeUnderGuest is like ResizeVolume, but the gateway then closes its connections to QEMU,
// which reads the size only when it connects.
func (s *Store) ResizeVolumeUnderGuest(ctx context.Context, idOrName string, bytes int64) error {
	return s.resizeVolume(ctx, idOrName, SnapshotTask{SizeBytes: bytes, Reconnect: true})
}

func (s *Store) resizeVolume(ctx context.Context, idOrName string, task SnapshotTask) error {
	bytes := task.SizeBytes
	if err := refuse.CheckVolumeSize(bytes); err != nil {
		return err
	}
	v, err := s.records.ReadForSnapshot(ctx, idOrName)
	if err != nil {
		return err
	}
	if err := s.reserveGrowth(ctx, v.ID, bytes, s.snapshotLease); err != nil { // for as long as the task lasts
		return err
	}
	task.TaskID, task.Kind = uuid.NewString(), VolumeResize
	_, err = s.runGatewayTask(ctx, v, task, JournalEntry{
		Kind: JournalVolumeResized, Detail: resizeDetail(v.Rec.SizeBytes, bytes),
	})
	return err
}

func resizeDetail(from, to int64) string { return fmt.Sprintf("from %d to %d bytes", from, to) }
