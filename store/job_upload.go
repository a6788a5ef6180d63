package store

import (
	"context"
	"fmt"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
)

// VolumeVersion is what the precondition of a job can ask of a volume.
type VolumeVersion struct {
	ModRevision int64
	// Modified is the last time at which the disk may have been changed.
	Modified time.Time
}

func (c *jobCreation) checkPrecondition(ctx context.Context, v *snapshotVolume) error {
	if c.req.Precondition == nil {
		return nil
	}
	modified, err := c.s.lastModified(ctx, v)
	if err != nil {
		return err
	}
	if !c.req.Precondition(&VolumeVersion{v.volume.ModRevision, modified}) {
		return fmt.Errorf("volume %s does not meet the request's conditions: %w", v.rec.Name, ErrPrecondition)
	}
	c.cmps = append(c.cmps, v.volume.Unchanged(), v.log.log.Unchanged())
	return nil
}

// lastModified returns when the volume's last writer has stopped, or the present time if that is
// not known. A writer reports once more before it closes the log.
func (s *Store) lastModified(ctx context.Context, v *snapshotVolume) (time.Time, error) {
	es, _, err := s.read(ctx, schema.PrefixVolumeReports+v.id)
	if err != nil {
		return time.Time{}, err
	}
	report, err := decodeIf[schema.VolumeReportRecord](es[0])
	times := []time.Time{v.rec.CreatedAt, v.log.rec.CreatedAt, report.At}
	if l := &v.log.rec; l.Writer != nil && (l.ClosedEpoch != l.Epoch || report.At.Before(l.Writer.Since)) {
		times = append(times, time.Now())
	}
	return slices.MaxFunc(times, time.Time.Compare), err
}

// touchVolume returns the change that gives a volume a new version, so that a client that has not
// seen an upload can't overwrite it under If-Match.
func (s *Store) touchVolume(ctx context.Context, id string) (setChange, error) {
	es, _, err := s.read(ctx, schema.PrefixVolumes+id)
	if err != nil || !es[0].Exists() {
		return setChange{}, err
	}
	return setChange{[]clientv3.Cmp{es[0].Unchanged()}, []clientv3.Op{clientv3.OpPut(es[0].Key, string(es[0].Value))}}, nil
}

// uploadKey is no client's idempotency key, because those have no slash.
func uploadKey(jobID string) string { return "upload/" + jobID }

// NoteUpload records the digest of the whole body that an import job has received, for as long as
// an idempotency key lasts.
//
// Errors: ErrUnavailable.
func (s *Store) NoteUpload(ctx context.Context, jobID, digest string) error {
	ctx, cancel := s.call(ctx)
	defer cancel()
	absent := etcd.Entry{Key: schema.PrefixIdem + uploadKey(jobID)}
	cmps, ops, err := s.remember(ctx, idempotency{absent, absent}, digest, struct{}{})
	if err == nil {
		_, _, err = s.commit(ctx, cmps, ops)
	}
	return err
}

// UploadDigest returns what NoteUpload has recorded, or "".
//
// Errors: ErrUnavailable.
func (s *Store) UploadDigest(ctx context.Context, jobID string) (string, error) {
	ctx, cancel := s.call(ctx)
	defer cancel()
	es, _, err := s.read(ctx, schema.PrefixIdem+uploadKey(jobID))
	if err != nil {
		return "", err
	}
	rec, err := decodeIf[schema.IdempotencyRecord](es[0])
	return rec.Hash, err
}
