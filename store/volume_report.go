package store

import (
	"context"
	"time"

	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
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
	r.At = time.Now().UTC()
	return s.db.Run(ctx, "report on volume "+idOrName, func(ctx context.Context, tx *txn.Txn) error {
		v, err := s.readAsWriter(ctx, tx, idOrName, w)
		if err != nil {
			return err
		}
		key := schema.PrefixVolumeReports + v.ID
		whole, err := s.withLastCount(ctx, key, r)
		if err != nil {
			return err
		}
		hasForms := r.Compression.Examined || r.Compression.SavedBytes > 0
		if hasForms && !v.Rec.Compressed { // etcd was restored to a time before the option
			rec := v.Rec
			rec.Compressed = true
			tx.If(v.Entry.Unchanged())
			tx.Put(v.Entry.Key, rec)
		}
		tx.Put(key, schema.VolumeReportRecord{Header: schema.NewHeader(), VolumeReport: whole})
		return tx.Commit(ctx)
	})
}

// withLastCount completes the report of a gateway that still counts the volume's objects. Otherwise the volume's
// garbage would pass for data after each open, raise an alarm, and make copies move.
func (s *Store) withLastCount(ctx context.Context, key string, r VolumeReport) (VolumeReport, error) {
	if r.StoredBytes > 0 {
		return r, nil
	}
	last := txn.At[schema.VolumeReportRecord](key)
	_, err := s.db.Load(ctx, last)
	r.StoredBytes, r.FreeingBytes, r.GarbageBytes = last.Rec.StoredBytes, last.Rec.FreeingBytes, last.Rec.GarbageBytes
	return r, err
}

// readAsWriter reads a volume for a transaction that only the writer of its log may make.
func (s *Store) readAsWriter(ctx context.Context, tx *txn.Txn, idOrName string, w WriterRef) (*records.Volume, error) {
	v, err := s.records.ReadVolume(ctx, idOrName)
	if err != nil {
		return nil, err
	}
	l, err := s.records.ReadLog(ctx, v.Rec.LogID)
	if err != nil {
		return nil, err
	}
	if err := s.records.MayWrite(ctx, l, l.Rec.IsRecovering()); err != nil {
		return nil, err
	}
	tx.If(l.Entry.Unchanged())
	return v, l.CheckWriter(w)
}

func checkVolumeReport(r *VolumeReport) error {
	for _, f := range []struct {
		name string
		n    int64
	}{
		{"used_bytes", r.UsedBytes},
		{"stored_bytes", r.StoredBytes},
		{"freeing_bytes", r.FreeingBytes},
		{"garbage_bytes", r.GarbageBytes},
		{"unstored_bytes", r.UnstoredBytes},
		{"format_version", int64(r.FormatVersion)},
		{"uncopied_bytes", r.UncopiedBytes},
		{"uncopied_seconds", r.UncopiedSeconds},
	} {
		if f.n < 0 {
			return refuse.Invalid(f.name, "must not be negative")
		}
	}
	for _, f := range []struct{ name, text string }{{"store_error", r.StoreError}, {"damage", r.Damage}, {"copy_error", r.CopyError}, {"waits_for", r.WaitsFor}} {
		if len(f.text) > maxVolumeDetail {
			return refuse.Invalid(f.name, "must have at most %d bytes, not %d", maxVolumeDetail, len(f.text))
		}
	}
	for _, f := range []struct{ name, text string }{{"checkpoint", r.Checkpoint}, {"last_segment", r.LastSegment}} {
		if len(f.text) > view.MaxCheckpoint {
			return refuse.Invalid(f.name, "must have at most %d bytes, not %d", view.MaxCheckpoint, len(f.text))
		}
	}
	return nil
}
