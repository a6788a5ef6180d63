package jobs

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// VolumeVersion is what the precondition of a job can ask of a volume.
type VolumeVersion struct {
	ModRevision int64
	// Modified is the last time at which the disk may have been changed.
	Modified time.Time
}

func (c *jobCreation) checkPrecondition(ctx context.Context, v *records.OwnVolume) error {
	if c.req.Precondition == nil {
		return nil
	}
	modified, err := c.s.lastModified(ctx, v)
	if err != nil {
		return err
	}
	if !c.req.Precondition(&VolumeVersion{v.Entry.ModRevision, modified}) {
		return fmt.Errorf("volume %s does not meet the request's conditions: %w", v.Rec.Name, refuse.ErrPrecondition)
	}
	c.tx.If(v.Entry.Unchanged(), v.Log.Entry.Unchanged())
	return nil
}

// lastModified returns when the volume's last writer has stopped, or the present time if that is
// not known. A writer reports once more before it closes the log.
func (s *Service) lastModified(ctx context.Context, v *records.OwnVolume) (time.Time, error) {
	report, err := txn.Get[schema.VolumeReportRecord](ctx, s.DB, schema.PrefixVolumeReports+v.ID)
	if err != nil {
		return time.Time{}, err
	}
	times := []time.Time{v.Rec.CreatedAt, v.Log.Rec.CreatedAt, report.Rec.At}
	if l := &v.Log.Rec; l.Writer != nil && (l.ClosedEpoch != l.Epoch || report.Rec.At.Before(l.Writer.Since)) {
		times = append(times, time.Now())
	}
	return slices.MaxFunc(times, time.Time.Compare), err
}

// touchVolume gives a volume a new version, so that a client that has not seen an upload can't
// overwrite it under If-Match.
func (s *Service) touchVolume(ctx context.Context, tx *txn.Txn, id string) error {
	volume := txn.Raw(schema.PrefixVolumes + id)
	_, err := s.DB.Load(ctx, volume)
	if err != nil || !volume.Exists() {
		return err
	}
	tx.If(volume.Unchanged())
	tx.Touch(volume.Entry)
	return nil
}

// uploadKey is no client's idempotency key, because those have no slash.
func uploadKey(jobID string) string { return "upload/" + jobID }

// NoteUpload records the digest of the whole body that an import job has received, for as long as
// an idempotency key lasts.
func (s *Service) NoteUpload(ctx context.Context, jobID, digest string) error {
	tx := s.DB.Begin()
	s.Remember(tx, records.IdempotencyOf(ctx, uploadKey(jobID)), digest, struct{}{}) // unless it is there
	return tx.Try(ctx)
}

// UploadDigest returns what NoteUpload has recorded, or "".
func (s *Service) UploadDigest(ctx context.Context, jobID string) (string, error) {
	idem, err := txn.Get[schema.IdempotencyRecord](ctx, s.DB, schema.PrefixIdem+uploadKey(jobID))
	if err != nil {
		return "", err
	}
	return idem.Rec.Hash, nil
}
