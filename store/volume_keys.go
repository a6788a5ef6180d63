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
		return refuse.Invalid("encrypt", "is in the job, and its owner has left it out")
	case v.rec.Keys == nil:
		return nil
	}
	if r.Adopt == nil && v.from == nil {
		v.rec.PartlyPlain = new(false)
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
			if err := s.noteRotation(ctx, tx, rec.Keys.MasterKey, keys.MasterKey); err != nil {
				return err
			}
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

// noteRotation records that a volume has left a master key for another, which so is a present key again.
func (s *Store) noteRotation(ctx context.Context, tx *txn.Txn, from, to string) error {
	if from == to {
		return nil
	}
	old, err := txn.Get[schema.RotationRecord](ctx, s.db, schema.PrefixRotations+from)
	if err != nil {
		return err
	}
	if len(old.Rec.To) < 2 && !slices.Contains(old.Rec.To, to) {
		tx.If(old.Unchanged())
		tx.Put(old.Key, schema.RotationRecord{Header: schema.NewHeader(), To: append(old.Rec.To, to)})
	}
	tx.Delete(schema.PrefixRotations + to)
	return nil
}

// MasterKeyFor returns the master key for a new volume whose request has this name. Only a restore that has taken
// the name from its backup gets another key: the successor of a key that rotations have left without a volume.
// Its operator is about to destroy such a key, or it has leaked.
//
// Errors: ErrInvalid if there are several successors, which may be those of different tenants.
func (s *Store) MasterKeyFor(ctx context.Context, name string) (string, error) {
	if name == "" || !jobs.InheritsMasterKey(ctx) {
		return name, nil
	}
	ctx, cancel := s.db.Deadline(ctx)
	defer cancel()
	ends := map[string]bool{} // the keys in use, and those passed
	for _, v := range s.view.EncryptedVolumes() {
		ends[v.Keys.MasterKey] = true
	}

	for !ends[name] {
		ends[name] = true
		rotation, err := txn.Get[schema.RotationRecord](ctx, s.db, schema.PrefixRotations+name)
		if err != nil {
			return "", err
		}
		switch to := rotation.Rec.To; {
		case len(to) == 1:
			name = to[0]
		case len(to) > 1:
			return "", refuse.Invalid("master_key", "is needed, because the volumes of master key %s were "+
				"rotated to %s and %s: name a key with --master-key", name, to[0], to[1])
		}
	}
	return name, nil
}

// SetPartlyPlain records whether the registered checkpoint of an encrypted volume has plain blocks. w is the writer of
// the volume's log.
//
// Errors: those of ReportVolume.
func (s *Store) SetPartlyPlain(ctx context.Context, idOrName string, w WriterRef, plain bool) error {
	return s.db.Run(ctx, "plaintext of volume "+idOrName, func(ctx context.Context, tx *txn.Txn) error {
		v, err := s.readAsWriter(ctx, tx, idOrName, w)
		if err != nil {
			return err
		}
		if v.Rec.Keys == nil {
			return refuse.As(ErrConflict, "volume %s is not encrypted", v.Rec.Name)
		}
		v.Rec.PartlyPlain = &plain
		tx.If(v.Entry.Unchanged())
		tx.Put(v.Entry.Key, v.Rec)
		return tx.Commit(ctx)
	})
}

// partlyPlain returns what a volume's record says. If the record does not know, a plain origin decides.
func (t *tables) partlyPlain(id string) *bool {
	if rec := t.Volumes[id].Rec; rec.Keys == nil || rec.PartlyPlain != nil {
		return rec.PartlyPlain
	}
	for _, origin := range t.OriginIDs(id) {
		if row := t.Volumes[origin]; row != nil && row.Rec != nil && row.Rec.Keys == nil {
			return new(true)
		}
	}
	return nil
}

// EncryptedVolumes returns these volumes, sorted by name. They have only ID, name, keys, PartlyPlain and Unreconciled.
func (v *View) EncryptedVolumes() (all []Volume) {
	v.core.RLock()
	defer v.core.RUnlock()
	v.t.VolumeNames.Ascend("", func(name, id string) bool {
		if row := v.t.Volumes[id]; row.Rec.Keys != nil {
			all = append(all, Volume{
				VolumeID: id, Name: name, Keys: row.Rec.Keys, NextMasterKeys: row.Rec.NextMasterKeys,
				Unreconciled: v.t.Reconciliation(row).Due, PartlyPlain: v.t.partlyPlain(id),
			})
		}
		return true
	})
	return all
}
