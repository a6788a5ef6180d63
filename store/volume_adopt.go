package store

import (
	"context"
	"fmt"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/internal/volumes/partid"
	"github.com/gravenio/graven/store/internal/copies"
	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// Adoption describes a volume whose objects are in a store, and that the cluster does not know:
// etcd was lost, or restored to a time before the volume was created. The volume gets a record and
// an empty log. Its client then recovers the disk from the objects.
type Adoption struct {
	VolumeID string
	// Epoch is the highest epoch in the names of the volume's objects. A gateway deletes only
	// objects of epochs below its own.
	Epoch         uint64
	InitialFormat int
	// Compressed says that the volume has compressed objects.
	Compressed bool `json:",omitempty"`
	// Without an Owner, the volume is the caller's.
	Ownership
	// Origins has a clone's origin, that volume's origin, and so on, up to the first registered
	// volume.
	Origins []AdoptedOrigin
}

// AdoptedOrigin is a volume from which an adopted volume descends.
type AdoptedOrigin struct {
	VolumeOrigin
	// Checkpoint is the last checkpoint of a deleted volume, and Ownership has its last owners.
	Checkpoint string
	Ownership
	// Copies is the number of a deleted volume's copies; 0 for two.
	Copies int
}

// etcd allows a transaction 128 comparisons and 128 writes. A nested transaction counts as one
// write, and gets what the larger of these numbers leaves.
const (
	nestedWrites    = 32
	maxComparedKeys = 16
	// maxComparedDaemons bounds the comparisons that daemons still exist. A copy on a further daemon
	// that is deleted during the adoption counts as lost, and is replaced.
	maxComparedDaemons = 48
	// maxAdoptedOrigins is the longest chain of deleted origins. Only store disks limit it to MaxOrigins.
	maxAdoptedOrigins = 1000
)

func (a *Adoption) check(mostOrigins int) error {
	if a.Epoch >= MaxLife<<view.GenerationShift {
		return refuse.Invalid("adopt.epoch", "must be below %d, not %d", MaxLife<<view.GenerationShift, a.Epoch)
	}
	if a.InitialFormat < 1 || a.InitialFormat > schema.StagedFormat {
		return refuse.Invalid("adopt.initial_format", "must be 1 to %d, not %d", schema.StagedFormat, a.InitialFormat)
	}
	if len(a.Origins) > mostOrigins {
		return refuse.Invalid("adopt.origins", "must be at most %d, not %d", mostOrigins, len(a.Origins))
	}
	errs := []error{refuse.CheckUUID("adopt.volume_id", a.VolumeID), records.CheckOwnershipIfSet(a.Ownership)}
	seen := map[string]bool{a.VolumeID: true}
	for i := range a.Origins {
		o := &a.Origins[i]
		if seen[o.VolumeID] {
			return refuse.Invalid("adopt.origins", "name volume %s twice", refuse.Clip(o.VolumeID))
		}
		seen[o.VolumeID] = true
		errs = append(errs, refuse.CheckUUID("adopt.origins.volume_id", o.VolumeID),
			refuse.CheckUUID("adopt.origins.snapshot_id", o.SnapshotID),
			refuse.CheckLogName(o.Volume), refuse.CheckSnapshotName("adopt.origins.snapshot", o.Snapshot),
			records.CheckOwnershipIfSet(o.Ownership))
	}
	if i := slices.IndexFunc(errs, func(err error) bool { return err != nil }); i >= 0 {
		return errs[i]
	}
	return nil
}

// beginAdoption gives the new volume the ID and origin of the adopted volume.
func (s *Store) beginAdoption(ctx context.Context, v *volumeCreation, a *Adoption) error {
	if err := refuse.MayAdopt(ctx); err != nil {
		return err
	}
	if v.from != nil {
		return refuse.Invalid("adopt", "must be without from")
	}
	mostOrigins := maxAdoptedOrigins
	if v.rec.UsesStoreDisks() {
		mostOrigins = copies.MaxOrigins
	}
	if err := a.check(mostOrigins); err != nil {
		return err
	}
	v.id, v.adopt, v.rec.Adopted = a.VolumeID, a, true
	v.rec.SetFormat(a.InitialFormat)
	v.rec.Compressed = a.Compressed
	if len(a.Origins) > 0 {
		v.rec.Origin = &a.Origins[0].VolumeOrigin
	}
	ctx, cancel := s.db.Deadline(ctx)
	defer cancel()
	_, err := s.readUnknown(ctx, v.id) // otherwise the error would only say that its log's name is taken
	return err
}

// complete makes the new log continue the epochs and the ownership of the lost log.
func (a *Adoption) complete(rec *schema.LogRecord) {
	rec.EpochsFrom = a.Epoch
	if a.Owner != "" {
		rec.Owner, rec.Groups = a.Owner, a.Groups
	}
}

// readUnknown returns an error if the volume is registered, and otherwise the revision at which
// it was not.
func (s *Store) readUnknown(ctx context.Context, id string) (int64, error) {
	volume := txn.Raw(schema.PrefixVolumes + id)
	retired := txn.Raw(schema.PrefixRetired + id)
	at, err := s.db.Load(ctx, volume, retired)
	if err == nil {
		err = s.view.WaitRevision(ctx, at.Revision) // the view must have the disks' reports
	}
	switch {
	case err != nil:
		return 0, err
	case volume.Exists() || retired.Exists():
		return 0, refuse.As(ErrConflict, "the cluster knows volume %s, so it can't be adopted", id)
	}
	return at.Revision, nil
}

// addAdopted adds the comparisons and writes for the copies of an adopted volume, and for its origins.
func (s *Store) addAdopted(ctx context.Context, tx *txn.Txn, v *volumeCreation, generation uint64) error {
	rev, err := s.readUnknown(ctx, v.id)
	if err != nil {
		return err
	}
	c := adoptionChange{tx: tx}
	if err := s.adoptObjects(ctx, &c, v, v.id, v.copies.InGeneration(generation)); err != nil {
		return err
	}
	if err := s.adoptOrigins(ctx, &c, v, generation); err != nil {
		return err
	}
	tx.If(c.stillAbsent(rev)...)
	tx.Do(nested(c.ops)...)
	return nil
}

// adoptionChange is an adoption's part of a transaction.
type adoptionChange struct {
	tx      *txn.Txn
	ops     []clientv3.Op // too many for one transaction, unless they are nested
	daemons []string      // that are compared
	absent  []string      // keys that would register its volumes, or give up their copies
}

// stillAbsent compares that the absent keys were not created after a revision. If they are too
// many, it compares their whole tables.
func (c *adoptionChange) stillAbsent(rev int64) (cmps []clientv3.Cmp) {
	if len(c.absent) <= maxComparedKeys {
		for _, key := range c.absent {
			cmps = append(cmps, etcd.Entry{Key: key}.Unchanged())
		}
		return cmps
	}
	for _, table := range []string{schema.PrefixVolumes, schema.PrefixRetired, schema.PrefixUnneeded} {
		cmps = append(cmps, clientv3.Compare(clientv3.CreateRevision(table), "<", rev+1).WithPrefix())
	}
	return cmps
}

// nested packs many writes into few.
func nested(ops []clientv3.Op) (packed []clientv3.Op) {
	if len(ops) <= nestedWrites {
		return ops
	}
	for some := range slices.Chunk(ops, nestedWrites) {
		packed = append(packed, clientv3.OpTxn(nil, some, nil))
	}
	return packed
}

// adoptOrigins adds the records of a clone's deleted origins, up to the first registered origin.
func (s *Store) adoptOrigins(ctx context.Context, c *adoptionChange, v *volumeCreation, generation uint64) error {
	clone, name := v.id, v.rec.Name
	for i := range v.adopt.Origins {
		o := &v.adopt.Origins[i]
		if known, err := s.joinOrigin(ctx, c, v, &o.VolumeOrigin, clone, name); known || err != nil {
			return err
		}
		if o.Checkpoint == "" || len(o.Checkpoint) > view.MaxCheckpoint {
			return refuse.As(ErrConflict, "the cluster does not know volume %s, from which %s was cloned: "+
				"adopt the origin first", o.VolumeID, name)
		}
		retired := schema.RetiredRecord{Header: schema.NewHeader(), RetiredVolume: RetiredVolume{Checkpoint: o.Checkpoint, Clones: []string{clone}}, Name: o.Volume, DeletedAt: time.Now().UTC()}
		if i+1 < len(v.adopt.Origins) {
			retired.Origin = &v.adopt.Origins[i+1].VolumeOrigin
		}
		set := v.copies.InGeneration(generation)
		set.Owner, set.Groups = o.Owner, o.Groups
		set.Want(min(o.Copies, schema.MaxWanted))
		if err := s.adoptObjects(ctx, c, v, o.VolumeID, set); err != nil {
			return err
		}
		c.ops = append(c.ops, txn.Put(schema.PrefixRetired+o.VolumeID, retired))
		clone, name = o.VolumeID, o.Volume
	}
	return nil
}

// adoptObjects adds the copy set of a volume on store disks. No copy counts as complete until the
// first gateway has compared the copies.
func (s *Store) adoptObjects(ctx context.Context, c *adoptionChange, v *volumeCreation, id string, set schema.CopySetRecord) error {
	c.absent = append(c.absent, schema.PrefixVolumes+id, schema.PrefixRetired+id)
	if !v.rec.UsesStoreDisks() {
		return nil
	}
	all := s.view.copies.UnlistedOf(id)
	set.Copies = nil
	if set.Include(all); len(set.Parts) >= partid.MaxParts {
		return refuse.As(ErrConflict, "volume %s has more than %d parts: remove its empty copies with `graven store "+
			"remove`", id, partid.MaxParts)
	}
	daemons := txn.Unguarded()
	found, err := s.copies.Remaining(ctx, daemons, set.Copies)
	switch {
	case err != nil:
		return err
	case len(found) == 0:
		return fmt.Errorf("no daemon has reported a copy of volume %s: %w", id, ErrNotFound)
	case len(found) > set.Most():
		return refuse.As(ErrConflict, "volume %s has %d copies, %s, and can be adopted with %d at most: "+
			"remove the oldest with `graven store remove`",
			id, len(found), copies.DescribeCopies(found), set.Most())
	}
	for _, d := range daemons.Comparisons() { // origins share daemons
		if key := string(d.KeyBytes()); len(c.daemons) < maxComparedDaemons && !slices.Contains(c.daemons, key) {
			c.daemons = append(c.daemons, key)
			c.tx.If(d)
		}
	}
	for _, one := range found {
		c.absent = append(c.absent, schema.UnneededKey(one.DaemonID, one.CopyID))
	}
	set.Number, set.Copies = 1, found
	c.ops = append(c.ops, txn.Put(schema.PrefixCopies+id, set))
	return nil
}

// joinOrigin registers a clone with its origin, and reports whether the origin is registered.
// Unless the origin was deleted, its gateway must confirm that it holds the snapshot, as for a new
// clone.
func (s *Store) joinOrigin(ctx context.Context, c *adoptionChange, v *volumeCreation, o *VolumeOrigin, clone, name string) (known bool, err error) {
	volume := txn.At[schema.VolumeRecord](schema.PrefixVolumes + o.VolumeID)
	retired := txn.At[schema.RetiredRecord](schema.PrefixRetired + o.VolumeID)
	_, err = s.db.Load(ctx, volume, retired)
	switch {
	case err != nil:
		return false, err
	case retired.Exists():
		if !slices.Contains(retired.Rec.Clones, clone) {
			retired.Rec.Clones = append(retired.Rec.Clones, clone)
		}
		c.tx.If(retired.Unchanged())
		c.ops = append(c.ops, txn.Put(retired.Key, retired.Rec))
		return true, err
	case !volume.Exists():
		return false, nil
	}
	origin := volume.Rec
	switch {
	case !origin.DeletingSince.IsZero() || origin.IsMoving():
		return true, refuse.As(ErrConflict, "volume %s, from which %s was cloned, is being deleted or moved",
			origin.Name, name)
	case origin.UsesStoreDisks() != v.rec.UsesStoreDisks() || !origin.UsesStoreDisks() && origin.Stores[0].StoreID != v.rec.Stores[0].StoreID:
		return true, refuse.As(ErrConflict, "volume %s, from which %s was cloned, is in another store: %s",
			origin.Name, name, origin.Stores[0].URL)
	}
	c.tx.If(volume.Unchanged())
	c.ops = append(c.ops, txn.Put(schema.CloneKey(o.VolumeID, clone), view.NewCloneRecord(o, name, schema.CloneWanted)))
	return true, nil
}
