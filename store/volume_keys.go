package store

import (
	"context"
	"slices"

	"github.com/gravenio/graven/store/internal/jobs"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// VolumeKeys are the wrapped keys of an encrypted volume.
type VolumeKeys = schema.VolumeKeys

// OriginKeys are the keys that a clone inherits; zero unless its origin is encrypted.
type OriginKeys struct {
	VolumeID string
	VolumeKeys
}

// maxNextMasterKeys bounds the unfinished rotations of a volume.
const maxNextMasterKeys = 16

// giveKeys gives a new volume its keys. That precedes the transaction, which must not wait for a key service.
func (s *Store) giveKeys(ctx context.Context, v *volumeCreation, r *CreateVolumeRequest) (err error) {
	if r.Keys == nil {
		return nil
	}
	var origin OriginKeys
	if v.from != nil {
		parent, err := s.records.ReadForSnapshot(ctx, v.from.Volume)
		if err != nil {
			return err
		}
		if parent.Rec.Keys != nil {
			origin = OriginKeys{parent.ID, *parent.Rec.Keys}
		}
	}
	switch v.rec.Keys, err = r.Keys(ctx, v.id, origin); {
	case err != nil:
		return err
	case v.rec.Keys == nil && jobs.WantsEncryption(ctx):
		return refuse.Invalid("encrypt", "is in the job, and its owner has left it out: upgrade it to 0.10.0 or later")
	case v.rec.Keys == nil:
		return nil
	case !s.view.copies.AllReadStaged():
		return refuse.As(ErrConflict,
			"an encrypted volume needs 0.10.0 or later on all agents and API servers, without --allow-downgrade")
	}
	v.keysOf = origin.VolumeID
	v.rec.SetFormat(schema.StagedFormat)
	return nil
}

// checkInheritance refuses a clone that has not got exactly the data keys of its origin.
func (v *volumeCreation) checkInheritance(parent *records.OwnVolume) error {
	if parent.Rec.Keys == nil && v.keysOf == "" || v.keysOf == parent.ID {
		return nil
	}
	return refuse.As(ErrConflict, "the clone lacks the keys of volume %s: repeat the request", parent.Rec.Name)
}

// SetVolumeKeys records the keys of a volume's registered checkpoint. With next, it only notes that a checkpoint is
// about to get their master key. w is the writer of the volume's log.
//
// Errors: those of ReportVolume.
func (s *Store) SetVolumeKeys(ctx context.Context, idOrName string, w WriterRef, keys VolumeKeys, next bool) error {
	return s.db.Run(ctx, "keys of volume "+idOrName, func(ctx context.Context, tx *txn.Txn) error {
		v, err := s.readAsWriter(ctx, tx, idOrName, w)
		if err != nil {
			return err
		}
		switch rec := &v.Rec; {
		case rec.Keys == nil:
			return refuse.As(ErrConflict, "volume %s is not encrypted", rec.Name)
		case !next:
			rec.Keys, rec.NextMasterKeys = &keys, nil
		case keys.MasterKey == rec.Keys.MasterKey, slices.Contains(rec.NextMasterKeys, keys.MasterKey):
			return nil
		case len(rec.NextMasterKeys) >= maxNextMasterKeys:
			return refuse.As(ErrConflict, "volume %s has %d unfinished rotations: complete that to master key %s",
				rec.Name, maxNextMasterKeys, rec.NextMasterKeys[0])
		default:
			rec.NextMasterKeys = append(rec.NextMasterKeys, keys.MasterKey)
		}
		tx.If(v.Entry.Unchanged())
		tx.Put(v.Entry.Key, v.Rec)
		return tx.Commit(ctx)
	})
}

// EncryptedVolumes returns these volumes, sorted by name. They have only ID, name, keys and Unreconciled.
func (v *View) EncryptedVolumes() (all []Volume) {
	v.core.RLock()
	defer v.core.RUnlock()
	v.t.VolumeNames.Ascend("", func(name, id string) bool {
		if row := v.t.Volumes[id]; row.Rec.Keys != nil {
			all = append(all, Volume{
				VolumeID: id, Name: name, Keys: row.Rec.Keys, NextMasterKeys: row.Rec.NextMasterKeys,
				Unreconciled: v.t.Reconciliation(row).Due,
			})
		}
		return true
	})
	return all
}
