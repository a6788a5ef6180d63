package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/gravenio/graven/grant"
	"github.com/gravenio/graven/internal/revocation"
	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// CopySet answers ChangeCopies. Except for Parts and NoDisk, it describes the first parts of the volume and of its origins.
type CopySet struct {
	Number    int64
	Wanted    int
	MinCopies int
	Copies    []VolumeCopy
	// Origins has the copies of the volumes from which this one was cloned.
	Origins []VolumeCopy
	// NoDisk says why a requested copy was not added; otherwise it is "".
	NoDisk string
	// Grant allows the use of the copies at their daemons; "" if there are none.
	Grant string
	// Parts has the further parts of the volume and of its origins.
	Parts []VolumePart
	// PartBytes is as in [Options].
	PartBytes int64
}

// ChangeCopies applies the requested change, if any, to a volume's copies on store disks, and
// returns the copies with a grant to use them. A volume that was deleted before its clones is found
// by its ID.
//
// Errors: ErrInvalid; ErrNotFound, also if the volume's store is elsewhere; ErrForeignLog;
// ErrSuperseded, as a SupersededError; ErrEpochAhead; ErrWriterClosed; ErrConflict if the set has
// another number or does not allow the change; ErrUnavailable.
func (s *Store) ChangeCopies(ctx context.Context, idOrName string, r ChangeCopiesRequest) (*CopySet, error) {
	if err := r.check(); err != nil {
		return nil, err
	}
	use := copyUse{key: r.Writer.ClientKey, holder: revocation.HolderIn(ctx)}
	var c *copyChange
	err := s.db.Run(ctx, "copies of volume "+idOrName, func(ctx context.Context, tx *txn.Txn) error {
		v, err := s.readVolume(ctx, idOrName)
		switch {
		case errors.Is(err, ErrNotFound) && isUUID(idOrName):
			if c, err = s.retiredCopiesFor(ctx, tx, idOrName, &r, &use); errors.Is(err, ErrNotFound) && r.Unlisted && !r.changes() {
				c, err = s.unlistedCopiesFor(ctx, idOrName, &use)
			}
		case err == nil:
			c, err = s.copiesFor(ctx, tx, v, &r, &use)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	out, err := s.copySet(c, &use)
	if err != nil {
		return nil, err
	}
	// The running gateway of a clone needs only objects that its origin had before the second part.
	if r.ClientLevel < schema.SpreadLevel && (c.record.IsSpread() || len(out.Parts) > 0 && r.Writer.WriterID == "") {
		return nil, errPartsUnknown(cmp.Or(s.view.nameOfVolume(use.volumeID), idOrName))
	}
	return out, nil
}

// copyUse holds a client's rights to the copies of a volume.
type copyUse struct {
	ident    *identity
	volumeID string
	logID    string // "" if it was deleted
	origin   *VolumeOrigin
	owners   grant.Owners
	write    bool
	key      string // the client's, or ""
	holder   string // of the client's certificate, or ""
}

// ownersAt returns the owners that a record names, as a grant has them.
func (u *copyUse) ownersAt(record etcd.Entry, owner string, groups []string) grant.Owners {
	return grant.Owners{Digest: grant.OwnersDigest(owner, groups), Generation: u.ident.generation, Revision: record.ModRevision}
}

// copiesFor checks the client's rights, and changes the copies of a volume if the request has a
// change.
func (s *Store) copiesFor(ctx context.Context, tx *txn.Txn, v *volumeEntries, r *ChangeCopiesRequest, use *copyUse) (*copyChange, error) {
	if !v.rec.UsesStoreDisks() {
		return nil, fmt.Errorf("volume %s has no copies on the cluster's own disks, its store is elsewhere: %w", v.rec.Name, ErrNotFound)
	}
	if err := checkFormatLevel(r.ClientLevel, v.rec.Name, v.rec.InitialFormat); err != nil {
		return nil, err
	}
	gateway := r.Writer.WriterID != ""
	if r.changes() && !gateway {
		return nil, invalid("writer_id", "is required for a change: only the volume's gateway may change its copies")
	}
	// There is no record if a server of an older release has cloned the volume.
	stored := txn.At[schema.CopySetRecord](schema.PrefixCopies + v.id)
	l, err := s.readLog(ctx, v.rec.LogID, stored)
	if err != nil {
		return nil, err
	}
	if gateway {
		err = errors.Join(s.mayWrite(ctx, l, l.rec.IsRecovering()), l.checkWriter(r.Writer))
	} else {
		err = s.mayWrite(ctx, l, true) // a daemon that repairs the volume asks before it opens the log
	}
	if err != nil {
		return nil, err
	}
	if use.ident, err = s.identityIn(ctx, l.asOf); err != nil {
		return nil, err
	}
	use.volumeID, use.logID, use.origin, use.write = v.id, v.rec.LogID, v.rec.Origin, gateway || !v.rec.DeletingSince.IsZero()
	if use.origin != nil { // a clone takes an object for absent if no part in the answer has it
		if err := s.view.WaitRevision(ctx, l.asOf.Revision); err != nil {
			return nil, err
		}
	}
	use.owners = use.ownersAt(l.log, l.rec.Owner, l.rec.Groups)
	tx.If(l.log.Unchanged(), stored.Unchanged())
	set := stored.Rec.InGeneration(use.ident.generation)
	if !r.changes() {
		return &copyChange{record: &set}, nil
	}
	return s.tryChangeCopies(ctx, tx, v, l, &set, r)
}

// copySet returns the answer for a client with these rights.
func (s *Store) copySet(c *copyChange, use *copyUse) (*CopySet, error) {
	g, err := s.view.granting()
	if err != nil {
		return nil, err
	}
	out := &CopySet{Number: c.record.Number, Wanted: c.record.Wanted(), MinCopies: c.record.MinCopies, NoDisk: c.noDisk, PartBytes: s.opts.PartBytes}
	var snapshots map[string]string
	s.view.mu.RLock() // an origin's first part says whether its list of parts is complete, at the same revision
	out.Copies, out.Origins, snapshots = s.view.t.copiesWithOrigins(use.volumeID, c.record, use.origin)
	out.Parts = s.view.t.furtherParts(use.volumeID, c.record, slices.Sorted(maps.Keys(snapshots)))
	s.view.mu.RUnlock()
	claims := grant.StoreClaims{Cluster: use.ident.clusterID, VolumeID: use.volumeID, Read: idsOfCopies(out.Origins), Owners: use.owners, ClientKey: use.key, Holder: use.holder}
	if own := idsOfCopies(out.Copies); use.write {
		claims.Write, claims.LogID = own, use.logID
	} else {
		claims.Read = append(own, claims.Read...)
	}
	if len(out.Origins) > 0 {
		claims.Snapshots = make([]string, len(claims.Read)-len(out.Origins)) // no limit for its own copies
		for i := range out.Origins {
			claims.Snapshots = append(claims.Snapshots, snapshots[out.Origins[i].VolumeID])
		}
	}
	if len(claims.Write)+len(claims.Read) > 0 {
		out.Grant, err = g.store(claims)
	}

	for i := range out.Parts {
		if p := &out.Parts[i]; err == nil && len(p.Copies) > 0 {
			p.Grant, err = g.store(use.claimsFor(p, snapshots[p.VolumeID]))
		}
	}
	return out, err
}

// claimsFor returns the client's rights to a further part. snapshot limits them if the part belongs to an origin.
func (u *copyUse) claimsFor(p *VolumePart, snapshot string) grant.StoreClaims {
	claims := grant.StoreClaims{Cluster: u.ident.clusterID, VolumeID: u.volumeID, Owners: u.owners, ClientKey: u.key, Holder: u.holder}
	switch ids := idsOfCopies(p.Copies); {
	case p.VolumeID != u.volumeID:
		claims.Read, claims.Snapshots = ids, slices.Repeat([]string{snapshot}, len(ids))
	case u.write:
		claims.Write, claims.LogID = ids, u.logID
	default:
		claims.Read = ids
	}
	return claims
}

// furtherParts returns the further parts of a volume, whose record may be newer than the view's, and of its origins.
func (t *tables) furtherParts(id string, rec *schema.CopySetRecord, origins []string) (all []VolumePart) {
	for _, p := range rec.Parts {
		all = append(all, VolumePart{VolumeID: id, PartID: p.PartID, Number: p.Number, Pending: p.Pending, Copies: t.publicCopies(id, rec.Part(p.PartID))})
	}
	for _, origin := range origins {
		if parts := t.volumeParts(origin); parts != nil {
			all = append(all, parts[1:]...)
		}
	}
	return all
}

func idsOfCopies(cs []VolumeCopy) []string {
	ids := make([]string, len(cs))
	for i := range cs {
		ids[i] = cs[i].CopyID
	}
	return ids
}

// copiesWithOrigins returns the copies of a volume and of its origins, the nearest origin first. If
// they exceed the limit of a grant, only the best copies of each origin are returned. snapshots
// has, by the ID of each origin, the snapshot through which the volume descends from that origin.
func (t *tables) copiesWithOrigins(id string, set *schema.CopySetRecord, o *VolumeOrigin) (own, origins []VolumeCopy, snapshots map[string]string) {
	own, snapshots = t.publicCopies(id, set), map[string]string{}
	var sets [][]VolumeCopy
	for seen := map[string]bool{id: true}; o != nil && !seen[o.VolumeID]; o = t.originOf(o.VolumeID) {
		seen[o.VolumeID], snapshots[o.VolumeID] = true, o.SnapshotID
		if first := t.sets[o.VolumeID]; first != nil {
			cs := t.publicCopies(o.VolumeID, new(first.InGeneration(t.generation)))
			slices.SortStableFunc(cs, func(a, b VolumeCopy) int { return b.rank() - a.rank() })
			sets = append(sets, cs)
		}
	}
	most := maxCopies
	for ; most > 1 && len(own)+len(sets)*most > grant.MaxCopies; most-- {
	}
	for _, cs := range sets {
		origins = append(origins, cs[:min(most, len(cs))]...)
	}
	return own, origins[:min(len(origins), grant.MaxCopies-len(own))], snapshots
}

// maxOrigins is the maximum depth of a chain of clones with two copies. A grant must name one copy of each origin,
// and all copies of the volume itself.
const maxOrigins = grant.MaxCopies - 2*newCopies

// checkOrigins returns an error if a clone's gateway could not read all volumes from which it was
// cloned.
func (v *View) checkOrigins(o *VolumeOrigin, set *schema.CopySetRecord) error {
	v.mu.RLock()
	defer v.mu.RUnlock()
	n := 0
	seen := map[string]bool{}
	for at := o; at != nil && !seen[at.VolumeID]; at = v.t.originOf(at.VolumeID) {
		seen[at.VolumeID] = true
		n++
	}
	if most := grant.MaxCopies - set.Most() - 1; n > most {
		return invalid("from", "must not be a clone of a clone, and so on, over more than %d volumes: copy the snapshot (`graven volume export %s@%s | graven volume create NAME --from -`)", most, o.Volume, o.Snapshot)
	}
	return nil
}

// rank orders copies for readers: complete copies first, then available copies.
func (c *VolumeCopy) rank() (n int) {
	if c.State == CopyOK || c.State == CopyDraining {
		n++
	}
	if c.Complete {
		n += 2
	}
	return n
}

// originOf returns the snapshot from which a volume was cloned, or nil. The volume may have been
// deleted before its clones.
func (t *tables) originOf(volumeID string) *VolumeOrigin {
	if v := t.volumes[volumeID]; v != nil && v.rec != nil {
		return v.rec.Origin
	}
	if retired := t.retired[volumeID]; retired != nil {
		return retired.Origin
	}
	return nil
}
