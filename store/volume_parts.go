package store

import (
	"fmt"
	"slices"

	"github.com/gravenio/graven/internal/volumes/partid"
	"github.com/gravenio/graven/store/internal/schema"
)

// A volume's record lists all of its parts whenever the first part has a complete copy. After a restore of etcd, the
// request that registers such a copy also names the parts. See package volume/internal/spread.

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

// volumeParts returns nil for a volume with one part.
func (t *tables) volumeParts(volumeID string) (all []VolumePart) {
	sets := t.setsOf(volumeID)
	if len(sets) < 2 {
		return nil
	}
	for _, rec := range sets {
		set := rec.InGeneration(t.generation)
		all = append(all, VolumePart{VolumeID: volumeID, PartID: set.PartID, Number: set.Number, Copies: t.publicCopies(volumeID, &set)})
	}
	return all
}

// weakestSet returns the part in which the fewest copies count, or nil. Of several, it prefers a part with work to do.
func (t *tables) weakestSet(volumeID string) *schema.CopySetRecord {
	sets := t.setsOf(volumeID)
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
	return new(slices.MinFunc(sets, func(a, b *schema.CopySetRecord) int { return strength(a) - strength(b) }).InGeneration(t.generation))
}

func (r *ChangeCopiesRequest) checkParts() error {
	if len(r.Parts) >= partid.MaxParts || len(r.FullDisks) > maxFullDisks {
		return invalid("parts", "must be fewer than %d, with at most %d full disks", partid.MaxParts, maxFullDisks)
	}
	for _, id := range r.Parts {
		if !partid.IsValid(id) {
			return invalid("parts", "must each be 8 hexadecimal digits, not %q", clip(id))
		}
	}
	if !partid.IsValid(r.Part) && (r.Part != partid.First || r.Create || r.Abandon) {
		return invalid("part", "must be 8 hexadecimal digits, not %q", clip(r.Part))
	}
	for _, id := range r.Adopt {
		if partid.Of(id) != r.Part {
			return invalid("adopt", "must be copies of part %q, which %s is not", r.Part, id)
		}
	}
	return nil
}

// maxFullDisks limits ChangeCopiesRequest.FullDisks.
const maxFullDisks = partid.MaxParts * maxCopies

// keepParts adds the parts that the gateway knows, and that a restored record lacks. For a recovery, it adds the copies
// of further parts that daemons have reported.
func (c *copyChange) keepParts(v *View, volumeID string, r *ChangeCopiesRequest) error {
	ids := r.Parts
	unaware := r.ClientLevel < schema.SpreadLevel && len(r.Complete) > 0 // it must not confirm a list without the parts
	if r.Discover || unaware && !c.record.KnowsCompleteCopies() {
		found := v.reportedOfParts(volumeID, c.record)
		if unaware && len(found) > 0 {
			return errPartsUnknown(v.nameOfVolume(volumeID))
		}
		ids = slices.Clone(ids)
		for _, one := range found {
			ids = append(ids, partid.Of(one.CopyID))
			if set := c.record.Part(partid.Of(one.CopyID)); set.Find(one.CopyID) == nil && len(set.Copies) < maxCopies {
				c.record.Include([]schema.CopyRecord{one})
				c.details = append(c.details, "found again: "+describeCopies([]schema.CopyRecord{one}))
			}
		}
	}
	for _, id := range ids {
		if p := c.record.FindPart(id); p == nil || p.Pending {
			c.record.AddPart(id).Pending, c.details = false, append(c.details, "found again: part "+id)
		}
	}
	if n := len(c.record.PartIDs()); n > partid.MaxParts {
		return invalid("parts", "would give the volume %d parts, and it can have %d", n, partid.MaxParts)
	}
	return nil
}

// reportedOfParts returns the reported copies that have objects, and belong to a further part without a complete copy.
// Once the list of parts is confirmed, only available disks count, or each recovery would have to give a lost part up again.
func (v *View) reportedOfParts(volumeID string, rec *schema.CopySetRecord) (found []schema.CopyRecord) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	confirmed := rec.KnowsCompleteCopies()
	for diskID, on := range v.t.diskOwners {
		for _, c := range v.t.disks[on].rec.Copies {
			if c.VolumeID != volumeID || confirmed && (!v.t.offers(on) || rec.FindPart(partid.Of(c.CopyID)) != nil) {
				continue
			}
			_, removed := v.t.unneeded[daemonOfDisk(on)][c.CopyID]
			if part := partid.Of(c.CopyID); part != partid.First && c.Bytes > 0 && !removed && rec.Part(part).CompleteCopies() == 0 {
				found = append(found, schema.CopyRecord{CopyID: c.CopyID, DaemonID: daemonOfDisk(on), DiskID: diskID})
			}
		}
	}
	return found
}

// createPart adds a pending part, which replaces the part of an earlier attempt.
func (c *copyChange) createPart(v *View, volumeID string, r *ChangeCopiesRequest) error {
	if c.record.FindPart(r.Part) != nil || c.record.CompleteCopies() == 0 {
		return fmt.Errorf("part %s exists, or the volume's parts are not all known: %w", r.Part, ErrConflict)
	}
	v.mu.RLock()
	defer v.mu.RUnlock()
	added, err := v.t.placePart(volumeID, c.record, r.Part, r.FullDisks)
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
	c.added, c.details = added, append(c.details, "new part: "+describeCopies(added))
	return nil
}

// abandonPart gives up a part of which no copy can be read. A copy that returns is unlisted, so it keeps its objects.
func (c *copyChange) abandonPart(set *schema.CopySetRecord) {
	c.record.Parts = slices.DeleteFunc(c.record.Parts, func(p schema.PartRecord) bool { return p.PartID == set.PartID })
	c.details = append(c.details, fmt.Sprintf("given up with its data: part %s %s", set.PartID, describeCopies(set.Copies)))
}

// mayHideParts returns the daemons that have not reported since etcd was restored, if they could have all copies of a part that a
// volume's record lacks. Once the volume's log is gone, only reports can tell its parts.
func (t *tables) mayHideParts(volumeID string) []string {
	if t.knowsCompleteCopies(volumeID) {
		return nil
	}
	silent := slices.DeleteFunc(slices.Clone(t.withDisks), func(id string) bool {
		return !slices.ContainsFunc(t.disksOf[id], func(name string) bool { return t.disks[name].mod < t.restoredAt })
	})
	if len(silent) < newCopies {
		return nil
	}
	return silent
}

// checkPartsKnown refuses to delete the log of such a volume before its clones.
func (v *View) checkPartsKnown(vol *volumeEntries) error {
	v.mu.RLock()
	defer v.mu.RUnlock()
	if silent := v.t.mayHideParts(vol.id); silent != nil {
		return &messageError{ErrConflict, fmt.Sprintf("volume %s can't be deleted before its clones yet: %s may have parts of it, and have not reported since etcd was restored; "+
			"start these agents, or remove them", vol.rec.Name, listNames(silent))}
	}
	return nil
}

// MinPartBytes is the lowest value of [Options.PartBytes].
const MinPartBytes = 1 << 20

func checkPartBytes(n int64) error {
	if n != 0 && n < MinPartBytes {
		return invalid("PartBytes", "must be 0, or at least %d, not %d", MinPartBytes, n)
	}
	return nil
}
