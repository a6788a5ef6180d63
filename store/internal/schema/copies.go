package schema

import (
	"slices"
	"time"
)

// numbersPerGeneration exceeds the number of changes to a copy set in one cluster generation.
const numbersPerGeneration = 1 << 24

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
}

// InGeneration returns a copy of the set that is valid in this cluster generation.
func (c CopySetRecord) InGeneration(generation uint64) CopySetRecord {
	c.Header, c.MinCopies, c.Copies = NewHeader(), max(1, c.MinCopies), slices.Clone(c.Copies)
	for i := range c.Copies {
		c.Copies[i].Complete = c.Copies[i].Complete && c.Generation >= generation
	}
	if c.Generation < generation { // no request from before the restore may match
		c.Number, c.Generation = c.Number+int64(generation-c.Generation)*numbersPerGeneration, generation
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

	SetRevision int64 `json:"-"` // the ModRevision of its copy set; 0 outside the view
}

// UnneededRecord marks a copy that its daemon must remove.
type UnneededRecord struct {
	Header
	VolumeID string    `json:"volume_id"`
	Since    time.Time `json:"since"`
}
