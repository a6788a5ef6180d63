package store

import (
	"cmp"
	"context"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

const (
	// newBlockSize is the logical block size of a new volume. A volume without a
	// schema.BlockSizeRecord has the size VolumeBlock.
	newBlockSize = 512
)

func putBlockSize(volumeID string, bytes int) clientv3.Op {
	return txn.Put(schema.PrefixBlockSizes+volumeID, schema.BlockSizeRecord{Header: schema.NewHeader(), Bytes: bytes})
}

func checkBlockSize(bytes int) error {
	if bytes != VolumeBlock && bytes != newBlockSize {
		return refuse.Invalid("block_size_bytes", "must be %d or %d, not %d", newBlockSize, VolumeBlock, bytes)
	}
	return nil
}

// firstBlockSize returns the block size of a new volume.
func (s *Store) firstBlockSize(ctx context.Context, v *volumeCreation) (int, error) {
	switch {
	case v.blockSize != 0:
		return v.blockSize, checkBlockSize(v.blockSize)
	case v.rec.Origin != nil:
		return s.records.ReadBlockSize(ctx, v.rec.Origin.VolumeID)
	}
	return newBlockSize, nil
}

// SetBlockSize changes the logical block size with which a volume is attached from now on. Its
// clones keep theirs.
//
// Errors: ErrInvalid; ErrNotFound; ErrForeignLog; ErrLogInUse, as an InUseError, because a gateway reads the size when
// it opens the volume; ErrConflict; ErrUnavailable.
func (s *Store) SetBlockSize(ctx context.Context, idOrName string, bytes int) error {
	if err := checkBlockSize(bytes); err != nil {
		return err
	}
	return s.db.Run(ctx, "set the block size of volume "+idOrName, func(ctx context.Context, tx *txn.Txn) error {
		v, err := s.records.ReadVolume(ctx, idOrName)
		if err != nil {
			return err
		}
		idOrName = v.ID
		l, err := s.records.ReadLog(ctx, v.Rec.LogID)
		if err != nil {
			return err
		}
		if err := cmp.Or(l.MayOwn(ctx), s.publications.CheckNotPublished(ctx, v)); err != nil {
			return err
		}
		stored, err := s.records.ReadReconciliation(ctx, v)
		if err != nil {
			return err
		}
		stored.Settle(tx, func(r *schema.ReconciledRecord) { r.BlockSize = 0 })
		switch now, err := s.records.ReadBlockSize(ctx, v.ID); {
		case err != nil:
			return err
		case now == bytes:
			return tx.Commit(ctx)
		case !v.Rec.DeletingSince.IsZero():
			return fmt.Errorf("volume %s is being deleted: %w", v.Rec.Name, ErrConflict)
		case bytes == stored.BlockSize: // a gateway has that size already
		case l.Unleased != nil:
			return l.CheckNotServed()
		case l.WriterRec != nil && !l.WriterRec.Recovering:
			return &InUseError{LogID: l.ID, Writer: l.WriterRec.Writer}
		}
		return s.trySetBlockSize(ctx, tx, v, l, bytes)
	})
}

func (s *Store) trySetBlockSize(ctx context.Context, tx *txn.Txn, v *records.Volume, l *records.Log, bytes int) error {
	if err := s.checkNoMigration(ctx, v); err != nil {
		return err
	}
	tx.Journal(s.records.EntryOfLog(l, JournalEntry{
		Kind: JournalVolumeResized, Detail: fmt.Sprintf("to logical blocks of %d bytes", bytes),
	}))
	tx.If(v.Entry.Unchanged(), l.Writer.Unchanged())
	tx.Put(v.Entry.Key, v.Rec)
	tx.Do(putBlockSize(v.ID, bytes))
	return tx.Commit(ctx)
}
