package store

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

const (
	// newBlockSize is the logical block size of a new volume. A volume without a
	// schema.BlockSizeRecord has the size VolumeBlock.
	newBlockSize = 512
	// blockSizesLevel is the first level of servers that tell gateways a volume's block size.
	blockSizesLevel = 3
)

func putBlockSize(volumeID string, bytes int) clientv3.Op {
	return txn.Put(schema.PrefixBlockSizes+volumeID, schema.BlockSizeRecord{Header: schema.NewHeader(), Bytes: bytes})
}

func (s *Store) readBlockSize(ctx context.Context, volumeID string) (int, error) {
	size, err := txn.Get[schema.BlockSizeRecord](ctx, s.db, schema.PrefixBlockSizes+volumeID)
	if err != nil {
		return 0, err
	}
	return cmp.Or(size.Rec.Bytes, VolumeBlock), nil
}

// checkBlockSize refuses an invalid size, and any size that some running API server would not pass
// on to gateways.
func (v *View) checkBlockSize(bytes int) error {
	if bytes == VolumeBlock {
		return nil
	}
	if bytes != newBlockSize {
		return invalid("block_size_bytes", "must be %d or %d, not %d", newBlockSize, VolumeBlock, bytes)
	}
	v.mu.RLock()
	defer v.mu.RUnlock()
	var older []string
	for key, c := range v.t.candidates {
		if v.t.servers[strings.TrimPrefix(key, schema.KeyElection+"/")] < blockSizesLevel {
			older = append(older, c.name)
		}
	}
	if slices.Sort(older); len(older) > 0 {
		return fmt.Errorf("%w, or with --allow-downgrade: %s; blocks have %d bytes until they are upgraded to 0.7.0 or later", ErrOlderServers, strings.Join(slices.Compact(older), ", "), VolumeBlock)
	}
	return nil
}

// firstBlockSize returns the block size of a new volume.
func (s *Store) firstBlockSize(ctx context.Context, v *volumeCreation) (int, error) {
	switch {
	case v.blockSize != 0:
		return v.blockSize, s.view.checkBlockSize(v.blockSize)
	case v.rec.Origin != nil:
		return s.readBlockSize(ctx, v.rec.Origin.VolumeID)
	case s.view.checkBlockSize(newBlockSize) == nil:
		return newBlockSize, nil
	}
	return VolumeBlock, nil
}

// SetBlockSize changes the logical block size with which a volume is attached from now on. Its
// clones keep theirs.
//
// Errors: ErrInvalid; ErrNotFound; ErrForeignLog; ErrOlderServers; ErrLogInUse, as an InUseError,
// because a gateway reads the size when it opens the volume; ErrConflict; ErrUnavailable.
func (s *Store) SetBlockSize(ctx context.Context, idOrName string, bytes int) error {
	if err := s.view.checkBlockSize(bytes); err != nil {
		return err
	}
	return s.db.Run(ctx, "set the block size of volume "+idOrName, func(ctx context.Context, tx *txn.Txn) error {
		v, err := s.readVolume(ctx, idOrName)
		if err != nil {
			return err
		}
		idOrName = v.id
		l, err := s.readLog(ctx, v.rec.LogID)
		if err != nil {
			return err
		}
		if err := cmp.Or(l.mayOwn(ctx), s.checkNotPublished(ctx, v)); err != nil {
			return err
		}
		stored, err := s.readReconciliation(ctx, v)
		if err != nil {
			return err
		}
		stored.settle(tx, func(r *schema.ReconciledRecord) { r.BlockSize = 0 })
		switch now, err := s.readBlockSize(ctx, v.id); {
		case err != nil:
			return err
		case now == bytes:
			return tx.Commit(ctx)
		case !v.rec.DeletingSince.IsZero():
			return fmt.Errorf("volume %s is being deleted: %w", v.rec.Name, ErrConflict)
		case bytes == stored.BlockSize: // a gateway has that size already
		case l.unleased != nil:
			return l.checkNotServed()
		case l.writerRec != nil && !l.writerRec.Recovering:
			return &InUseError{LogID: l.id, Writer: l.writerRec.Writer}
		}
		return s.trySetBlockSize(ctx, tx, v, l, bytes)
	})
}

func (s *Store) trySetBlockSize(ctx context.Context, tx *txn.Txn, v *volumeEntries, l *logEntries, bytes int) error {
	if err := s.checkNoMigration(ctx, v); err != nil {
		return err
	}
	tx.Journal(s.entryOfLog(l, JournalEntry{Kind: JournalVolumeResized, Detail: fmt.Sprintf("to logical blocks of %d bytes", bytes)}))
	tx.If(v.volume.Unchanged(), l.writer.Unchanged())
	tx.Put(v.volume.Key, v.rec)
	tx.Do(putBlockSize(v.id, bytes))
	return tx.Commit(ctx)
}
