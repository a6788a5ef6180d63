package schema

import (
	"slices"
	"time"
)

// numbersPerGeneration exceeds the number of changes to a copy set in one cluster generation.
const numbersPerGeneration = 1 << 24

const (
	// DefaultCopies is how many copies a volume has, unless it wants up to MaxWanted.
	DefaultCopies = 2
	// MaxWanted is the highest number of copies that a volume can want.
	MaxWanted = 3
	// SpreadVersion is the schema version of a copy set that wants three copies, or has several parts.
	SpreadVersion = 2
)

// CopySetRecord lists the copies of a volume. It exists as long as the volume or a clone needs the
// volume's objects.
type CopySetRecord struct {
	Header
	// Number changes with each change of the set.
	Number    int64 `json:"number"`
	MinCopies int   `json:"min_copies"`
	// FailureDomain is the kind of domain that no two copies may share; "" means the host.
	FailureDomain string `json:"failure_domain,omitempty"`
	// Labels are required of each daemon that holds a copy.
	Labels map[string]string `json:"labels,omitempty"`
	// Generation is the cluster generation of the last change. In a later generation, no copy
	// counts as complete, because a copy may lack objects that were stored after the backup of
	// etcd.
	Generation uint64       `json:"life,omitempty"`
	Copies     []CopyRecord `json:"copies"`
	// Owner and Groups are copied from the volume's log when the volume is deleted and only its
	// clones still need the copies.
	Owner  string   `json:"owner,omitempty"`
	Groups []string `json:"groups,omitempty"`
	// AuditRound is not 0 while the removal of a copy waits for audits of the others.
	AuditRound int64 `json:"audit_round,omitempty"`
	// WantedCopies is 0 for DefaultCopies. Use Wanted and Want.
	WantedCopies int `json:"wanted_copies,omitempty"`
	// NoLocality says that no copy moves to the host of the volume's gateway for that reason.
	NoLocality bool `json:"no_locality,omitempty"`
	// Parts are the volume's further parts. Number, Copies and AuditRound above belong to its first part.
	Parts []PartRecord `json:"parts,omitempty"`

	// PartID and Spread are set in a result of Part.
	PartID string `json:"-"`
	Spread bool   `json:"-"`
}

func (CopySetRecord) newestSchema() int { return SpreadVersion }

// Wanted returns how many copies the volume shall have.
func (c *CopySetRecord) Wanted() int { return max(c.WantedCopies, DefaultCopies) }

// Want sets that number, and the schema version that it needs.
func (c *CopySetRecord) Want(n int) {
	c.V, c.WantedCopies = Version, 0
	if n > DefaultCopies {
		c.V, c.WantedCopies = SpreadVersion, n
	}
	if c.IsSpread() {
		c.V = SpreadVersion
	}
}

// Most returns how many copies the set can have while all but one are being replaced.
func (c *CopySetRecord) Most() int { return 2*c.Wanted() - 1 }

// InGeneration returns a copy of the set that is valid in this cluster generation.
func (c CopySetRecord) InGeneration(generation uint64) CopySetRecord {
	c.Want(c.Wanted())
	restores := generation - min(generation, c.Generation)
	current := func(number int64, copies []CopyRecord) (int64, []CopyRecord) {
		copies = slices.Clone(copies)
		for i := range copies {
			copies[i].Complete = copies[i].Complete && restores == 0
		}
		return number + int64(restores)*numbersPerGeneration, copies // no request from before a restore may match
	}
	c.MinCopies, c.Generation, c.Parts = max(1, c.MinCopies), c.Generation+restores, slices.Clone(c.Parts)
	c.Number, c.Copies = current(c.Number, c.Copies)
	for i := range c.Parts {
		p := &c.Parts[i]
		p.Number, p.Copies = current(p.Number, p.Copies)
	}
	return c
}

// Find returns the copy with this ID, or nil.
func (c *CopySetRecord) Find(id string) *CopyRecord {
	i := slices.IndexFunc(c.Copies, func(r CopyRecord) bool { return r.CopyID == id })
	if i < 0 {
		return nil
	}
	return &c.Copies[i]
}

// CompleteCopies returns how many copies are complete.
func (c *CopySetRecord) CompleteCopies() (n int) {
	for _, r := range c.Copies {
		if r.Complete {
			n++
		}
	}
	return n
}

// CopyRecord is a copy in its volume's copy set. Complete says that the copy has received all
// objects that the volume needs.
type CopyRecord struct {
	CopyID   string `json:"copy_id"`
	DaemonID string `json:"daemon_id"`
	DiskID   string `json:"disk_id"`
	Complete bool   `json:"complete,omitempty"`
	// Replaces is the copy, on another disk of the same daemon, that this copy was placed to replace.
	Replaces string `json:"replaces,omitempty"`

	SetRevision int64 `json:"-"` // the ModRevision of its copy set; 0 outside the view
}

// UnneededRecord marks a copy that its daemon must remove.
type UnneededRecord struct {
	Header
	VolumeID string    `json:"volume_id"`
	Since    time.Time `json:"since"`
	DiskID   string    `json:"disk_id,omitempty"`
}
