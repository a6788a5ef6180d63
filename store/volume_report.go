package store

import (
	"context"
	"fmt"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
)

// ReportVolume records what a gateway reports about its volume. w is the writer of the volume's
// log; its Log field is not used.
//
// Errors: ErrInvalid; ErrNotFound; ErrSuperseded, as a SupersededError; ErrEpochAhead;
// ErrWriterClosed; ErrConflict (retry); ErrUnavailable.
func (s *Store) ReportVolume(ctx context.Context, idOrName string, w WriterRef, r VolumeReport) error {
	if err := checkVolumeReport(&r); err != nil {
		return err
	}
	ctx, cancel := s.call(ctx)
	defer cancel()
	r.At = time.Now().UTC()
	return etcd.Retry(ctx, fmt.Errorf("report on volume %s: %w", idOrName, ErrConflict), func() (bool, error) {
		v, err := s.readVolume(ctx, idOrName)
		if err != nil {
			return false, err
		}
		l, err := s.readLog(ctx, v.rec.LogID)
		if err != nil {
			return false, err
		}
		if err := s.mayWrite(ctx, l, l.rec.IsRecovering()); err != nil {
			return false, err
		}
		if err := l.checkWriter(w); err != nil {
			return false, err
		}
		_, ok, err := s.commit(ctx,
			[]clientv3.Cmp{l.log.Unchanged()},
			[]clientv3.Op{put(schema.PrefixVolumeReports+v.id, schema.VolumeReportRecord{Header: schema.NewHeader(), VolumeReport: r})})
		return ok, err
	})
}

func checkVolumeReport(r *VolumeReport) error {
	for _, f := range []struct {
		name string
		n    int64
	}{
		{"used_bytes", r.UsedBytes},
		{"stored_bytes", r.StoredBytes},
		{"freeing_bytes", r.FreeingBytes},
		{"unstored_bytes", r.UnstoredBytes},
		{"format_version", int64(r.FormatVersion)},
		{"uncopied_bytes", r.UncopiedBytes},
		{"uncopied_seconds", r.UncopiedSeconds},
	} {
		if f.n < 0 {
			return invalid(f.name, "must not be negative")
		}
	}
	for _, f := range []struct{ name, text string }{{"store_error", r.StoreError}, {"damage", r.Damage}, {"copy_error", r.CopyError}, {"waits_for", r.WaitsFor}} {
		if len(f.text) > maxVolumeDetail {
			return invalid(f.name, "must have at most %d bytes, not %d", maxVolumeDetail, len(f.text))
		}
	}
	for _, f := range []struct{ name, text string }{{"checkpoint", r.Checkpoint}, {"last_segment", r.LastSegment}} {
		if len(f.text) > maxCheckpoint {
			return invalid(f.name, "must have at most %d bytes, not %d", maxCheckpoint, len(f.text))
		}
	}
	return nil
}
