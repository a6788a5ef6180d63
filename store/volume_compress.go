package store

import (
	"context"
	"errors"

	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// Releases before 0.12.0 can't read compressed objects. So the transaction that first turns the option on marks the
// volume as compressed, and only then does a gateway learn of the option. The release's gate stops older servers, and
// the mark has this release's servers refuse older gateways and the disks of older agents.

// Compression says how much of a volume is compressed.
type Compression = schema.Compression

// SetCompress turns the compression of a volume on or off. Its gateway gets the option with the volume's hosts.
//
// Errors: ErrInvalid for an encrypted volume, or one of format 1; ErrNotFound; ErrForeignLog; ErrOlderServers;
// ErrConflict, also while a gateway of an older release serves the volume; ErrUnavailable.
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
		if err := s.admitCompression(ctx, tx, &rec, report.Rec.FormatVersion); err != nil {
			return err
		}
		if rec.Compressed && !v.Rec.Compressed {
			if err := s.copies.CheckWriterReadsCompressed(ctx, l, v); err != nil {
				return err
			}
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
func (s *Store) addFirstCompression(ctx context.Context, tx *txn.Txn, v *volumeCreation) error {
	switch rec := &v.rec; {
	case v.wanted.Compress != nil:
		rec.Compress = v.wanted.Compress
	case rec.Keys != nil:
		rec.Compress = nil
	case rec.Compress == nil && v.adopt == nil && s.opts.CompressVolumes:
		return s.compressByDefault(ctx, tx, rec)
	}
	return s.admitCompression(ctx, tx, &v.rec, 0)
}

// compressByDefault leaves the option unset while older programs rule it out. The request has not asked for it, and one
// older agent, even one that is down, would stop all creations and restores.
func (s *Store) compressByDefault(ctx context.Context, tx *txn.Txn, rec *schema.VolumeRecord) error {
	next := *rec
	next.Compress = new(true)
	err := s.admitCompression(ctx, tx, &next, 0)
	if errors.Is(err, ErrOlderServers) && !rec.Compressed {
		s.log.Warn("a new volume is not compressed, despite --compress-volumes", "volume", rec.Name, "error", err)
		return nil
	}
	*rec = next
	return err
}

// admitCompression checks the option in a volume's next record, and marks that record. format is the last that the
// volume's gateways have reported, or 0.
func (s *Store) admitCompression(ctx context.Context, tx *txn.Txn, rec *schema.VolumeRecord, format int) error {
	switch {
	case rec.Compress == nil || !*rec.Compress:
	case rec.Keys != nil:
		return refuse.Invalid("compress", "can't be on for the encrypted volume %s, because ciphertext does not "+
			"compress: leave one of the two out, or encrypt the store's disks instead", rec.Name)
	case max(format, rec.InitialFormat) < NewVolumeFormat:
		return refuse.Invalid("compress", "needs format 2: first run `graven volume upgrade %s`", rec.Name)
	default:
		rec.Compressed = true
	}
	if !rec.Compressed {
		return nil
	}
	return s.view.core.UseRelease(ctx, s.db, tx, view.Release12(), "compression")
}

// noteCompressed marks a volume whose gateway has found compressed objects. The mark counts even if the gate is
// refused, because the report must not fail: only a registered checkpoint frees space.
func (s *Store) noteCompressed(ctx context.Context, tx *txn.Txn, v *records.Volume) {
	rec := v.Rec
	rec.Compressed = true
	if err := s.view.core.UseRelease(ctx, s.db, tx, view.Release12(), "compression"); err != nil {
		s.log.Warn("a volume has compressed data, which older programs can't read", "volume", rec.Name, "error", err)
	}
	tx.If(v.Entry.Unchanged())
	tx.Put(v.Entry.Key, rec)
}

// runDisplacing runs a transaction that the cluster's compaction of a volume could refuse.
func (s *Store) runDisplacing(ctx context.Context, what string, attempt txn.Attempt) error {
	return s.jobs.Displacing(ctx, func() error { return s.db.Run(ctx, what, attempt) })
}
