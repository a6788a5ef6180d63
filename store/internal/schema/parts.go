package schema

import (
	"cmp"
	"slices"

	"github.com/gravenio/graven/internal/volumes/partid"
)

// PartRecord is a further part of a volume. It has the settings and the generation of its [CopySetRecord].
type PartRecord struct {
	PartID     string       `json:"part_id"`
	Number     int64        `json:"number"`
	Copies     []CopyRecord `json:"copies"`
	AuditRound int64        `json:"audit_round,omitempty"`
	// Pending says that the part has never had a complete copy, so it has no objects.
	Pending bool `json:"pending,omitempty"`
}

// FindPart returns a further part, or nil.
func (c *CopySetRecord) FindPart(id string) *PartRecord {
	i := slices.IndexFunc(c.Parts, func(p PartRecord) bool { return p.PartID == id })
	if i < 0 {
		return nil
	}
	return &c.Parts[i]
}

// AddPart returns a further part, which it adds without copies if the record lacks it. No request from an earlier
// generation matches the number of an added part.
func (c *CopySetRecord) AddPart(id string) *PartRecord {
	if c.FindPart(id) == nil {
		c.V, c.Parts = SpreadVersion, append(c.Parts, PartRecord{PartID: id, Number: int64(c.Generation)*numbersPerGeneration + 1})
	}
	return c.FindPart(id)
}

// Part returns the copy set of one part. It has no copies if the record lacks that part.
func (c *CopySetRecord) Part(id string) *CopySetRecord {
	set := *c
	set.Parts, set.PartID, set.Spread = nil, id, c.IsSpread()
	if id != partid.First {
		p := cmp.Or(c.FindPart(id), &PartRecord{})
		set.Number, set.Copies, set.AuditRound = p.Number, p.Copies, p.AuditRound
	}
	set.Copies = slices.Clone(set.Copies)
	return &set
}

// SetPart stores a changed result of Part.
func (c *CopySetRecord) SetPart(set *CopySetRecord) {
	if set.PartID == partid.First {
		c.Number, c.Copies, c.AuditRound = set.Number, set.Copies, set.AuditRound
		return
	}
	p := c.AddPart(set.PartID)
	p.Number, p.Copies, p.AuditRound, p.Pending = set.Number, set.Copies, set.AuditRound, p.Pending && set.CompleteCopies() == 0
}

// IsSpread reports whether the volume has several parts.
func (c *CopySetRecord) IsSpread() bool { return c.Spread || len(c.Parts) > 0 }

// PartIDs returns the IDs of the parts that may have objects, beginning with the first part.
func (c *CopySetRecord) PartIDs() []string {
	ids := []string{partid.First}
	for i := range c.Parts {
		if !c.Parts[i].Pending {
			ids = append(ids, c.Parts[i].PartID)
		}
	}
	return ids
}

// AllCopies returns the copies of all parts.
func (c *CopySetRecord) AllCopies() []CopyRecord {
	all := slices.Clone(c.Copies)
	for i := range c.Parts {
		all = append(all, c.Parts[i].Copies...)
	}
	return all
}

// Include adds each copy to its part.
func (c *CopySetRecord) Include(copies []CopyRecord) {
	for _, one := range copies {
		if id := partid.Of(one.CopyID); id == partid.First {
			c.Copies = append(c.Copies, one)
		} else {
			p := c.AddPart(id)
			p.Number, p.Copies = p.Number+1, append(p.Copies, one)
		}
	}
}

// Renumber makes all requests fail that are based on the record as it was.
func (c *CopySetRecord) Renumber() {
	c.Number++
	for i := range c.Parts {
		c.Parts[i].Number++
	}
}

// KnowsCompleteCopies reports whether each part that may have objects has a complete copy.
func (c *CopySetRecord) KnowsCompleteCopies() bool {
	return !slices.ContainsFunc(c.PartIDs(), func(id string) bool { return c.Part(id).CompleteCopies() == 0 })
}
