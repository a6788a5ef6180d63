package store

import (
	"cmp"
	"context"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/store/internal/copies"
	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/jobs"
	"github.com/gravenio/graven/store/internal/protection"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// CreateVolumeRequest creates a volume.
type CreateVolumeRequest struct {
	Name string
	// From is the snapshot to clone, or nil. A clone has the snapshot's size and its origin's
	// store.
	From      *SnapshotOf
	SizeBytes int64
	Stores    []VolumeStore
	// BlockSize is 512 or 4096. With 0, a clone inherits its origin's block size, and any other
	// volume gets 512 .
	BlockSize int
	// MinCopies is how many copies on store disks must have a write before the log is trimmed. With
	// 0, a clone inherits its origin's value, and any other volume gets 1.
	MinCopies int
	// Copies is how many copies the volume has on store disks. With 0, a clone has as many as its origin, and
	// another volume has [Store.DefaultCopies].
	Copies int `json:",omitempty"`
	// Compress is the option. With nil, a clone inherits its origin's value, and otherwise the volume gets
	// Options.CompressVolumes. An encrypted volume refuses true.
	Compress *bool `json:",omitempty"`
	// NoLocality keeps the copies from following the volume's gateway.
	NoLocality bool
	// Owners has an owner in place of the caller, and groups besides the caller's.
	Owners Ownership
	Limits VolumeLimits
	// Policies and Together are as in [ProtectionChange].
	Policies []string
	Together string
	// FormerParties, unless nil, are the [Protection.Parties] of the volume that this one is restored from.
	FormerParties *[]string `json:"-"`
	// CopyOf is the ID of an original. Its copy gets no policies until it is renamed, or the original is deleted.
	CopyOf string `json:"-"`
	// NoDefaultPolicy keeps the default policy from the volume. Claim is its claim in Kubernetes.
	NoDefaultPolicy bool   `json:",omitempty"`
	Claim           string `json:",omitempty"`
	// ForImport marks the new volume as having an unfinished import.
	ForImport bool
	// Exclude has the daemons on which the initial copies must not be placed.
	Exclude []string
	// Adopt is nil unless the volume's objects are in its store already.
	Adopt *Adoption
	// Keys, unless nil, returns the keys of the volume with an ID, or nil for a plain volume.
	Keys func(ctx context.Context, volumeID string, origin OriginKeys) (*VolumeKeys, error) `json:"-"`
	// Log describes the volume's log, except for its name. Its idempotency key and its request hash
	// are the volume's.
	Log CreateLogRequest
}

// CreateVolume creates a volume and its log in one transaction.
//
// With the store ClusterStore, its copies are placed in the same transaction.
//
// Errors: those of CreateLog; ErrQuotaExceeded; NoDiskError for ClusterStore; for a clone also ErrNotFound,
// ErrForeignLog, and ErrConflict if its origin or the snapshot is being deleted.
func (s *Store) CreateVolume(ctx context.Context, r CreateVolumeRequest) (*Volume, error) {
	if err := r.check(); err != nil {
		return nil, err
	}
	id, err := jobs.NewVolumeID(ctx, r.Name, r.From, r.Adopt != nil)
	if err != nil {
		return nil, err
	}
	v := volumeCreation{id: cmp.Or(id, uuid.NewString()), from: r.From, blockSize: r.BlockSize, rec: schema.VolumeRecord{
		Header: schema.NewHeader(), Name: r.Name, SizeBytes: r.SizeBytes, Stores: r.Stores, CreatedAt: time.Now().UTC(),
		ForImport: r.ForImport && r.From == nil,
	}, copies: schema.CopySetRecord{
		WantedCopies: r.Copies, MinCopies: r.MinCopies, NoLocality: r.NoLocality,
		FailureDomain: r.Log.Placement.FailureDomain, Labels: r.Log.Placement.Labels,
	}, PlacementHints: copies.PlacementHints{Exclude: r.Exclude, MayBeDown: true}}
	v.wanted = &r
	v.rec.SetFormat(NewVolumeFormat)
	if r.Adopt != nil {
		if err := s.beginAdoption(ctx, &v, r.Adopt); err != nil {
			return nil, err
		}
		if err := s.restores.CheckNoUnknownLogInUse(ctx, r.Name); err != nil {
			return nil, err
		}
	}
	if err := s.giveKeys(ctx, &v, &r); err != nil {
		return nil, err
	}
	r.Log.Name = view.VolumeLogPrefix + v.id
	log, err := s.createLog(ctx, creation{req: r.Log, volume: &v})
	if err != nil {
		return nil, err
	}
	return s.volumeOf(ctx, log)
}

func (r *CreateVolumeRequest) check() error {
	if err := refuse.CheckLogName(r.Name); err != nil {
		return err
	}
	err := cmp.Or(r.Log.checkForVolume(), checkVolumeLimits(r.Limits), records.CheckOwnershipIfSet(r.Owners))
	if err != nil {
		return err
	}
	if r.MinCopies < 0 || r.MinCopies > schema.DefaultCopies {
		return refuse.Invalid("min_copies", "must be 1 to %d, not %d", schema.DefaultCopies, r.MinCopies)
	}
	if r.From != nil {
		if r.SizeBytes != 0 || len(r.Stores) > 0 {
			return refuse.Invalid("from", "must be without size_bytes and stores: a clone has those of the snapshot")
		}
		return nil
	}
	if err := refuse.CheckVolumeSize(r.SizeBytes); err != nil {
		return err
	}
	if len(r.Stores) != 1 {
		return refuse.Invalid("stores", "must be one store, not %d", len(r.Stores))
	}
	if err := copies.CheckCopyCount("copies", r.Copies); err != nil {
		return err
	}
	if r.Copies != 0 && r.Stores[0].URL != ClusterStore {
		return refuse.Invalid("copies", "is only for volumes with the store %s", ClusterStore)
	}
	if r.MinCopies != 0 && r.Stores[0].URL != ClusterStore {
		return refuse.Invalid("min_copies", "is only for volumes with the store %s", ClusterStore)
	}
	return checkVolumeStore(&r.Stores[0], "stores.")
}

func (r *CreateLogRequest) checkForVolume() error {
	if r.CapacityBytes < MinVolumeLog {
		return refuse.Invalid("log_capacity_bytes", "must be at least %d, not %d", MinVolumeLog, r.CapacityBytes)
	}
	return nil
}

// volumeCreation is the volume's part of the transaction that creates its log.
type volumeCreation struct {
	wanted                *CreateVolumeRequest
	id                    string
	from                  *SnapshotOf
	adopt                 *Adoption
	rec                   schema.VolumeRecord
	copies                schema.CopySetRecord // without copies
	copies.PlacementHints                      // for the copies

	blockSize int    // 0 for the default
	keysOf    string // the ID of the origin whose data keys rec has
}

// addToLog adds the comparisons and writes for the log's transaction. name is the entry of the
// volume's name.
func (v *volumeCreation) addToLog(
	ctx context.Context, tx *txn.Txn, s *Store, logID string, generation uint64, name etcd.Entry,
) (err error) {
	if name.Exists() {
		return s.view.core.NameTaken(v.rec.Name)
	}
	if v.from != nil {
		if err = s.addClone(ctx, tx, v); err != nil {
			return err
		}
	}
	if v.adopt != nil {
		if err = s.addAdopted(ctx, tx, v, generation); err != nil {
			return err
		}
	} else if v.rec.UsesStoreDisks() {
		if err := s.copies.FirstCopies(ctx, tx, v.id, v.rec.Origin, v.copies, v.PlacementHints,
			generation); err != nil {
			return err
		}
	}
	if err := s.addFirstCompression(v); err != nil {
		return err
	}
	blockSize, err := s.firstBlockSize(ctx, v)
	if err != nil {
		return err
	}
	v.rec.LogID = logID
	tx.Do(putBlockSize(v.id, blockSize))
	tx.If(name.Unchanged())
	tx.Put(schema.PrefixVolumes+v.id, v.rec)
	tx.Put(name.Key, schema.VolumeNameRecord{Header: schema.NewHeader(), VolumeID: v.id})
	return nil
}

// addSettings adds a new volume's owners, limits and policies to the transaction that creates it.
func (s *Store) addSettings(ctx context.Context, tx *txn.Txn, v *volumeCreation, log *schema.LogRecord) error {
	if err := cmp.Or(s.giveFirstOwners(ctx, log, v.wanted.Owners), s.addFirstLimits(ctx, tx, v)); err != nil {
		return err
	}
	return s.protection.AddFirst(ctx, tx, v.id, log, protection.First{
		Policies: v.wanted.Policies, Together: v.wanted.Together, Claim: v.wanted.Claim,
		NoDefault:     v.wanted.NoDefaultPolicy,
		FormerParties: v.wanted.FormerParties,
		CopyOf:        v.wanted.CopyOf,
	})
}

// CreatedVolume returns the volume that CreateVolume made under this idempotency key and request
// hash, or nil. See CreatedLog.
func (s *Store) CreatedVolume(ctx context.Context, key, hash string) (*Volume, error) {
	log, err := s.CreatedLog(ctx, key, hash)
	if log == nil || err != nil {
		return nil, err
	}
	ctx, cancel := s.db.Deadline(ctx)
	defer cancel()
	return s.volumeOf(ctx, log)
}

// volumeOf returns the volume of a log that CreateVolume has created.
func (s *Store) volumeOf(ctx context.Context, log *Log) (*Volume, error) {
	v, err := s.records.ReadVolume(ctx, view.VolumeOfLogName(log.Name))
	if err != nil {
		return nil, err
	}
	out := publicVolume(v.ID, &v.Rec, *log)
	out.ModRevision, out.Copies = v.Entry.ModRevision, s.view.copies.VolumeCopies(v.ID)
	if set := s.view.copies.CopySetOf(v.ID); out.Copies != nil {
		out.WantedCopies = set.Wanted()
	}
	out.BlockSize, err = s.records.ReadBlockSize(ctx, v.ID)
	return &out, err
}

// publicVolume returns the public form of a volume.
func publicVolume(id string, rec *schema.VolumeRecord, log Log) Volume {
	out := Volume{
		VolumeID: id, Name: rec.Name, State: volumeState(rec, log.Writer), SizeBytes: rec.SizeBytes, Stores: rec.Stores, Former: rec.Former, Log: log, CreatedAt: rec.CreatedAt,
		InitialFormat: max(1, rec.InitialFormat), Keys: rec.Keys, NextMasterKeys: rec.NextMasterKeys,
		PartlyPlain: rec.PartlyPlain, Compress: rec.Compress,
	}
	if rec.Origin != nil {
		out.ClonedFrom = &ClonedFrom{VolumeOrigin: *rec.Origin}
	}
	return out
}

// volumeState returns the volume's state while its log has this writer, or none.
func volumeState(v *schema.VolumeRecord, w *Writer) VolumeState {
	switch {
	case !v.DeletingSince.IsZero():
		return VolumeDeleting
	case w != nil && !w.Recovering:
		return VolumeServed
	}
	return VolumeIdle
}

// ownerVolume returns the volume that a log belongs to, or nil.
func (s *Store) ownerVolume(ctx context.Context, l *records.Log) (*records.Volume, error) {
	id := view.VolumeOfLogName(l.Rec.Name)
	if id == "" {
		return nil, nil
	}
	volume, err := txn.Get[schema.VolumeRecord](ctx, s.db, schema.PrefixVolumes+id)
	if err != nil || !volume.Exists() || volume.Rec.LogID != l.ID {
		return nil, err
	}
	return &records.Volume{ID: id, Entry: volume.Entry, Rec: volume.Rec}, nil
}
