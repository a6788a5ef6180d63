package copies

import (
	"fmt"
	"slices"

	"github.com/gravenio/graven/internal/volumes/partid"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
)

// A volume's record lists all of its parts whenever the first part has a complete copy. After a restore of etcd, the
// request that registers such a copy also names the parts. See package volume/copies/spread.

// VolumePart is a part of a volume on store disks.
type VolumePart struct {
	VolumeID string
	// PartID is "" for the first part.
	PartID string
	Copies []VolumeCopy
	// Number, Pending and Grant are set only in a [CopySet]. A pending part has no objects yet.
	Number  int64
	Pending bool
	Grant   string
}

// VolumeParts returns nil for a volume with one part.
func (t *Table) VolumeParts(volumeID string) (all []VolumePart) {
	sets := t.SetsOf(volumeID)
	if len(sets) < 2 {
		return nil
	}
	for _, rec := range sets {
		set := rec.InGeneration(t.Generation)
		all = append(all, VolumePart{
			VolumeID: volumeID, PartID: set.PartID, Number: set.Number, Copies: t.PublicCopies(volumeID, &set),
		})
	}
	return all
}

// weakestSet returns the part in which the fewest copies count, or nil. Of several, it prefers a part with work to do.
func (t *Table) weakestSet(volumeID string) *schema.CopySetRecord {
	sets := t.SetsOf(volumeID)
	if len(sets) == 0 {
		return nil
	}
	strength := func(set *schema.CopySetRecord) int {
		n := 2 * min(set.Wanted(), t.account(set).Independent.Len())
		if slices.ContainsFunc(set.Copies, func(c schema.CopyRecord) bool { return t.whyUnhealthy(volumeID, set, &c) != "" }) || len(set.Copies) > set.Wanted() {
			n--
		}
		return n
	}
	return new(slices.MinFunc(sets, func(a, b *schema.CopySetRecord) int {
		return strength(a) - strength(b)
	}).InGeneration(t.Generation))
}

func (r *ChangeCopiesRequest) checkParts() error {
	if len(r.Parts) >= partid.MaxParts || len(r.FullDisks) > maxFullDisks {
		return refuse.Invalid("parts", "must be fewer than %d, with at most %d full disks", partid.MaxParts,
			maxFullDisks)
	}
	for _, id := range r.Parts {
		if !partid.IsValid(id) {
			return refuse.Invalid("parts", "must each be 8 hexadecimal digits, not %q", refuse.Clip(id))
		}
	}
	if !partid.IsValid(r.Part) && (r.Part != partid.First || r.Create || r.Abandon) {
		return refuse.Invalid("part", "must be 8 hexadecimal digits, not %q", refuse.Clip(r.Part))
	}
	for _, id := range r.Adopt {
		if partid.Of(id) != r.Part {
			return refuse.Invalid("adopt", "must be copies of part %q, which %s is not", r.Part, id)
		}
	}
	return nil
}

// maxFullDisks limits ChangeCopiesRequest.FullDisks.
const maxFullDisks = partid.MaxParts * MaxCopies

// keepParts adds the parts that the gateway knows, and that a restored record lacks. For a recovery, it adds the copies
// of further parts that daemons have reported.
func (c *copyChange) keepParts(v *View, volumeID string, r *ChangeCopiesRequest) error {
	ids := r.Parts
	if r.Discover {
		found := v.reportedOfParts(volumeID, c.record)
		ids = slices.Clone(ids)
		for _, one := range found {
			ids = append(ids, partid.Of(one.CopyID))
			if set := c.record.Part(partid.Of(one.CopyID)); set.Find(one.CopyID) == nil && len(set.Copies) < MaxCopies {
				c.record.Include([]schema.CopyRecord{one})
				c.details = append(c.details, "found again: "+DescribeCopies([]schema.CopyRecord{one}))
			}
		}
	}
	for _, id := range ids {
		if p := c.record.FindPart(id); p == nil || p.Pending {
			c.record.AddPart(id).Pending, c.details = false, append(c.details, "found again: part "+id)
		}
	}
	if n := len(c.record.PartIDs()); n > partid.MaxParts {
		return refuse.Invalid("parts", "would give the volume %d parts, and it can have %d", n, partid.MaxParts)
	}
	return nil
}

// reportedOfParts returns the reported copies that have objects, and belong to a further part without a complete copy.
// Once the list of parts is confirmed, only available disks count, or each recovery would have to give a lost part up again.
func (v *View) reportedOfParts(volumeID string, rec *schema.CopySetRecord) (found []schema.CopyRecord) {
	v.RLock()
	defer v.RUnlock()
	confirmed := rec.KnowsCompleteCopies()
	for diskID, on := range v.t.diskOwners {
		for _, c := range v.t.Disks[on].Rec.Copies {
			if c.VolumeID != volumeID || confirmed && (!v.t.Offers(on) || rec.FindPart(partid.Of(c.CopyID)) != nil) {
				continue
			}
			_, removed := v.t.unneeded[DaemonOfDisk(on)][c.CopyID]
			if part := partid.Of(c.CopyID); part != partid.First && c.Bytes > 0 && !removed && rec.Part(part).CompleteCopies() == 0 {
				found = append(found, schema.CopyRecord{CopyID: c.CopyID, DaemonID: DaemonOfDisk(on), DiskID: diskID})
			}
		}
	}
	return found
}

// createPart adds a pending part, which replaces the part of an earlier attempt.
func (c *copyChange) createPart(v *View, volumeID string, r *ChangeCopiesRequest) error {
	if c.record.FindPart(r.Part) != nil || c.record.CompleteCopies() == 0 {
		return fmt.Errorf("part %s exists, or the volume's parts are not all known: %w", r.Part, refuse.ErrConflict)
	}
	v.RLock()
	defer v.RUnlock()
	added, err := v.t.PlacePart(volumeID, c.record, r.Part, r.FullDisks)
	if err != nil {
		c.noDisk = err.Error()
		return nil //nolint:nilerr // the answer says why
	}
	for _, p := range c.record.Parts {
		for _, one := range p.Copies {
			if p.Pending && v.t.reported(&one).Bytes == 0 { // otherwise it stays, as an unlisted copy
				c.removed = append(c.removed, one)
			}
		}
	}
	c.record.Parts = slices.DeleteFunc(c.record.Parts, func(p schema.PartRecord) bool { return p.Pending })
	c.record.AddPart(r.Part).Pending = true
	c.record.Include(added)
	c.added, c.details = added, append(c.details, "new part: "+DescribeCopies(added))
	return nil
}

// abandonPart gives up a part of which no copy can be read. A copy that returns is unlisted, so it keeps its objects.
func (c *copyChange) abandonPart(set *schema.CopySetRecord) {
	c.record.Parts = slices.DeleteFunc(c.record.Parts, func(p schema.PartRecord) bool { return p.PartID == set.PartID })
	c.details = append(c.details,
		fmt.Sprintf("given up with its data: part %s %s", set.PartID, DescribeCopies(set.Copies)))
}

// MayHideParts returns the daemons that have not reported since etcd was restored,
// if they could have all copies of a part that a
// volume's record lacks. Once the volume's log is gone, only reports can tell its parts.
func (t *Table) MayHideParts(volumeID string) []string {
	if t.knowsCompleteCopies(volumeID) {
		return nil
	}
	silent := slices.DeleteFunc(slices.Clone(t.WithDisks), func(id string) bool {
		return !slices.ContainsFunc(t.disksOf[id], func(name string) bool { return t.Disks[name].mod < t.RestoredAt })
	})
	if len(silent) < schema.DefaultCopies {
		return nil
	}
	return silent
}

// CheckPartsKnown refuses to delete the log of such a volume before its clones.
func (v *View) CheckPartsKnown(vol *records.Volume) error {
	v.RLock()
	defer v.RUnlock()
	if silent := v.t.MayHideParts(vol.ID); silent != nil {
		return refuse.As(refuse.ErrConflict, "volume %s can't be deleted before its clones yet: "+
			"%s may have parts of it, and have not reported since etcd was restored; "+
			"start these agents, or remove them", vol.Rec.Name, refuse.ListNames(silent))
	}
	return nil
}

// MinPartBytes is the lowest value of [Options.PartBytes].
const MinPartBytes = 1 << 20

// CheckPartBytes checks the setting for the size of parts.
func CheckPartBytes(n int64) error {
	if n != 0 && n < MinPartBytes {
		return refuse.Invalid("PartBytes", "must be 0, or at least %d, not %d", MinPartBytes, n)
	}
	return nil
}
