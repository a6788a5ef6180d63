package store

import (
	"context"

	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// Compression says how much of a volume is compressed.
type Compression = schema.Compression

// SetCompress turns the compression of a volume on or off. Its gateway gets the option with the volume's hosts.
//
// Errors: ErrInvalid for an encrypted volume, or one of format 1; ErrNotFound; ErrForeignLog; ErrConflict;
// ErrUnavailable.
func (s *Store) SetCompress(ctx context.Context, idOrName string, on bool) error {
	return s.db.Run(ctx, "compression of volume "+idOrName, func(ctx context.Context, tx *txn.Txn) error {
		v, err := s.records.ReadVolume(ctx, idOrName)
		if err != nil {
			return err
		}
		idOrName = v.ID // only once: another volume may take the name before a retry
		report := txn.At[schema.VolumeReportRecord](schema.PrefixVolumeReports + v.ID)
		l, err := s.records.ReadLog(ctx, v.Rec.LogID, report)
		if err != nil {
			return err
		}
		if err := l.MayOwn(ctx); err != nil || (v.Rec.Compress != nil && *v.Rec.Compress == on) {
			return err
		}

		rec := v.Rec
		rec.Compress = &on
		if err := admitCompression(&rec, report.Rec.FormatVersion); err != nil {
			return err
		}

		tx.Journal(s.records.EntryOfLog(l, JournalEntry{
			Kind: JournalVolumeCompression, Volume: rec.Name, Detail: map[bool]string{true: "on", false: "off"}[on],
		}))
		tx.If(v.Entry.Unchanged(), l.Entry.Unchanged())
		tx.Put(v.Entry.Key, rec)
		return tx.Commit(ctx)
	})
}

// addFirstCompression gives a new volume its option. The record already has the values of a clone's origin.
func (s *Store) addFirstCompression(v *volumeCreation) error {
	switch rec := &v.rec; {
	case v.wanted.Compress != nil:
		rec.Compress = v.wanted.Compress
	case rec.Keys != nil:
		rec.Compress = nil
	case rec.Compress == nil && v.adopt == nil && s.opts.CompressVolumes:
		rec.Compress = new(true)
	}
	return admitCompression(&v.rec, 0)
}

// admitCompression checks the option in a volume's next record, and marks that record. format is the last that the
// volume's gateways have reported, or 0.
func admitCompression(rec *schema.VolumeRecord, format int) error {
	switch {
	case rec.Compress == nil || !*rec.Compress:
	case rec.Keys != nil:
		return refuse.Invalid("compress", "can't be on for the encrypted volume %s, because ciphertext does not "+
			"compress: leave one of the two out, or encrypt the store's disks instead", rec.Name)
	case max(format, rec.InitialFormat) < 2: // a gateway of 0.12.0 would leave it in format 1
		return refuse.Invalid("compress", "needs format 2: first run `graven volume upgrade %s`", rec.Name)
	default:
		rec.Compressed = true
	}
	return nil
}

// runDisplacing runs a transaction that the cluster's compaction of a volume could refuse.
func (s *Store) runDisplacing(ctx context.Context, what string, attempt txn.Attempt) error {
	return s.jobs.Displacing(ctx, func() error { return s.db.Run(ctx, what, attempt) })
}
