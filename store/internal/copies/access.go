package copies

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/gravenio/graven/internal/auth/grant"
	"github.com/gravenio/graven/internal/auth/revocation"
	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/rollback"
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
// returns the copies with a grant to use them.
func (s *Service) ChangeCopies(ctx context.Context, idOrName string, r ChangeCopiesRequest) (*CopySet, error) {
	if err := r.check(); err != nil {
		return nil, err
	}
	use := copyUse{key: r.Writer.ClientKey, holder: revocation.HolderIn(ctx)}
	var c *copyChange
	err := s.DB.Run(ctx, "copies of volume "+idOrName, func(ctx context.Context, tx *txn.Txn) error {
		v, err := s.ReadVolume(ctx, idOrName)
		switch {
		case errors.Is(err, refuse.ErrNotFound) && refuse.IsUUID(idOrName):
			if c, err = s.retiredCopiesFor(ctx, tx, idOrName, &r, &use); errors.Is(err, refuse.ErrNotFound) &&
				r.Unlisted && !r.changes() {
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
	return s.copySet(c, &use)
}

// copyUse holds a client's rights to the copies of a volume.
type copyUse struct {
	ident    *rollback.Identity
	volumeID string
	logID    string // "" if it was deleted
	origin   *schema.VolumeOrigin
	owners   grant.Owners
	write    bool
	key      string // the client's, or ""
	holder   string // of the client's certificate, or ""
}

// ownersAt returns the owners that a record names, as a grant has them.
func (u *copyUse) ownersAt(record etcd.Entry, owner string, groups []string) grant.Owners {
	return grant.Owners{
		Digest: grant.OwnersDigest(owner, groups), Generation: u.ident.Generation, Revision: record.ModRevision,
	}
}

// copiesFor checks the client's rights, and changes the copies of a volume if the request has a
// change.
func (s *Service) copiesFor(
	ctx context.Context, tx *txn.Txn, v *records.Volume, r *ChangeCopiesRequest, use *copyUse,
) (*copyChange, error) {
	if !v.Rec.UsesStoreDisks() {
		return nil, fmt.Errorf("volume %s has no copies on the cluster's own disks, its store is elsewhere: %w",
			v.Rec.Name, refuse.ErrNotFound)
	}
	gateway := r.Writer.WriterID != ""
	if r.changes() && !gateway {
		return nil, refuse.Invalid("writer_id",
			"is required for a change: only the volume's gateway may change its copies")
	}
	// A clone in stored data may lack the record.
	stored := txn.At[schema.CopySetRecord](schema.PrefixCopies + v.ID)
	l, err := s.ReadLog(ctx, v.Rec.LogID, stored)
	if err != nil {
		return nil, err
	}
	if gateway {
		err = errors.Join(s.MayWrite(ctx, l, l.Rec.IsRecovering()), l.CheckWriter(r.Writer))
	} else {
		err = s.MayWrite(ctx, l, true) // a daemon that repairs the volume asks before it opens the log
	}
	if err != nil {
		return nil, err
	}
	if use.ident, err = s.Rollback.IdentityIn(ctx, l.AsOf); err != nil {
		return nil, err
	}
	use.volumeID, use.logID, use.origin, use.write = v.ID, v.Rec.LogID, v.Rec.Origin, gateway ||
		!v.Rec.DeletingSince.IsZero()
	if use.origin != nil { // a clone takes an object for absent if no part in the answer has it
		if err := s.view.WaitRevision(ctx, l.AsOf.Revision); err != nil {
			return nil, err
		}
	}
	use.owners = use.ownersAt(l.Entry, l.Rec.Owner, l.Rec.Groups)
	tx.If(l.Entry.Unchanged(), stored.Unchanged())
	set := stored.Rec.InGeneration(use.ident.Generation)
	if !r.changes() {
		return &copyChange{record: &set}, nil
	}
	return s.tryChangeCopies(ctx, tx, v, l, &set, r)
}

// copySet returns the answer for a client with these rights.
func (s *Service) copySet(c *copyChange, use *copyUse) (*CopySet, error) {
	g, err := s.view.Granting()
	if err != nil {
		return nil, err
	}
	out := &CopySet{
		Number: c.record.Number, Wanted: c.record.Wanted(), MinCopies: c.record.MinCopies, NoDisk: c.noDisk,
		PartBytes: s.settings.PartBytes,
	}
	var snapshots map[string]string
	s.view.RLock() // an origin's first part says whether its list of parts is complete, at the same revision
	out.Copies, out.Origins, snapshots = s.view.t.copiesWithOrigins(use.volumeID, c.record, use.origin)
	out.Parts = s.view.t.furtherParts(use.volumeID, c.record, slices.Sorted(maps.Keys(snapshots)))
	s.view.RUnlock()
	claims := grant.StoreClaims{
		Cluster: use.ident.ClusterID, VolumeID: use.volumeID, Read: IDsOfCopies(out.Origins), Owners: use.owners,
		ClientKey: use.key, Holder: use.holder,
	}
	if own := IDsOfCopies(out.Copies); use.write {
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
		out.Grant, err = g.Store(claims)
	}

	for i := range out.Parts {
		if p := &out.Parts[i]; err == nil && len(p.Copies) > 0 {
			p.Grant, err = g.Store(use.claimsFor(p, snapshots[p.VolumeID]))
		}
	}
	return out, err
}

// claimsFor returns the client's rights to a further part. snapshot limits them if the part belongs to an origin.
func (u *copyUse) claimsFor(p *VolumePart, snapshot string) grant.StoreClaims {
	claims := grant.StoreClaims{
		Cluster: u.ident.ClusterID, VolumeID: u.volumeID, Owners: u.owners, ClientKey: u.key, Holder: u.holder,
	}
	switch ids := IDsOfCopies(p.Copies); {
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
func (t *Table) furtherParts(id string, rec *schema.CopySetRecord, origins []string) (all []VolumePart) {
	for _, p := range rec.Parts {
		all = append(all, VolumePart{
			VolumeID: id, PartID: p.PartID, Number: p.Number, Pending: p.Pending,
			Copies: t.PublicCopies(id, rec.Part(p.PartID)),
		})
	}
	for _, origin := range origins {
		if parts := t.VolumeParts(origin); parts != nil {
			all = append(all, parts[1:]...)
		}
	}
	return all
}

// IDsOfCopies returns the copies' IDs.
func IDsOfCopies(cs []VolumeCopy) []string {
	ids := make([]string, len(cs))
	for i := range cs {
		ids[i] = cs[i].CopyID
	}
	return ids
}

// copiesWithOrigins returns the copies of a volume and of its origins, the nearest origin first. If
// they exceed the limit of a grant, only the best copies of each origin are returned. snapshots
// has, by the ID of each origin, the snapshot through which the volume descends from that origin.
func (t *Table) copiesWithOrigins(
	id string, set *schema.CopySetRecord, o *schema.VolumeOrigin,
) (own, origins []VolumeCopy, snapshots map[string]string) {
	own, snapshots = t.PublicCopies(id, set), map[string]string{}
	var sets [][]VolumeCopy
	for seen := map[string]bool{id: true}; o != nil && !seen[o.VolumeID]; o = t.OriginOf(o.VolumeID) {
		seen[o.VolumeID], snapshots[o.VolumeID] = true, o.SnapshotID
		if first := t.Sets[o.VolumeID]; first != nil {
			cs := t.PublicCopies(o.VolumeID, new(first.InGeneration(t.Generation)))
			slices.SortStableFunc(cs, func(a, b VolumeCopy) int { return b.rank() - a.rank() })
			sets = append(sets, cs)
		}
	}
	most := MaxCopies
	for ; most > 1 && len(own)+len(sets)*most > grant.MaxCopies; most-- {
	}
	for _, cs := range sets {
		origins = append(origins, cs[:min(most, len(cs))]...)
	}
	return own, origins[:min(len(origins), grant.MaxCopies-len(own))], snapshots
}

// MaxOrigins is the maximum depth of a chain of clones with two copies. A grant must name one copy of each origin,
// and all copies of the volume itself.
const MaxOrigins = grant.MaxCopies - 2*schema.DefaultCopies

// checkOrigins returns an error if a clone's gateway could not read all volumes from which it was
// cloned.
func (v *View) checkOrigins(o *schema.VolumeOrigin, set *schema.CopySetRecord) error {
	v.RLock()
	defer v.RUnlock()
	n := 0
	seen := map[string]bool{}
	for at := o; at != nil && !seen[at.VolumeID]; at = v.t.OriginOf(at.VolumeID) {
		seen[at.VolumeID] = true
		n++
	}
	if most := grant.MaxCopies - set.Most() - 1; n > most {
		return refuse.Invalid("from", "must not be a clone of a clone, and so on, over more than %d volumes: "+
			"copy the snapshot (`graven volume export %s@%s | graven volume create NAME --from -`)", most, o.Volume,
			o.Snapshot)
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
