package schema

import (
	"slices"
	"time"
)

const (
	// numbersPerGeneration is more than a set changes in one cluster generation.
	numbersPerGeneration = 1 << 24
)

// CopySetRecord lists the copies of a volume. It lasts until nothing needs the volume's objects.
type CopySetRecord struct {
	Header
	// Number changes with each change of the set.
	Number    int64 `json:"number"`
	MinCopies int   `json:"min_copies"`
	// FailureDomain is what no two copies share; "" is the host.
	FailureDomain string `json:"failure_domain,omitempty"`
	// Labels are those that the daemons with copies must have.
	Labels map[string]string `json:"labels,omitempty"`
	// Generation is the cluster generation of the last change. In a later one, the copies may lack what was stored after the backup of etcd, so
	// none counts as complete.
	Generation uint64       `json:"life,omitempty"`
	Copies     []CopyRecord `json:"copies"`
	// Owner and Groups are those of the volume's log, once the volume is deleted and only its clones need the copies.
	Owner  string   `json:"owner,omitempty"`
	Groups []string `json:"groups,omitempty"`
	// AuditRound is not 0 while the removal of a copy waits for audits of the others.
	AuditRound int64 `json:"audit_round,omitempty"`
}

// InGeneration returns the set as it counts in this cluster generation.
func (c CopySetRecord) InGeneration(life uint64) CopySetRecord {
	c.Header, c.MinCopies, c.Copies = NewHeader(), max(1, c.MinCopies), slices.Clone(c.Copies)
	for i := range c.Copies {
		c.Copies[i].Complete = c.Copies[i].Complete && c.Generation >= life
	}
	if c.Generation < life { // no request from before the restore may match
		c.Number, c.Generation = c.Number+int64(life-c.Generation)*numbersPerGeneration, life
	}
	return c
}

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

type CopyRecord struct {
	CopyID   string `json:"copy_id"`
	DaemonID string `json:"daemon_id"`
	DiskID   string `json:"disk_id"`
	Complete bool   `json:"complete,omitempty"`

	SetRevision int64 `json:"-"` // the revision of its set; 0 outside of the view
}

// UnneededRecord is a copy that its daemon has to remove.
type UnneededRecord struct {
	Header
	VolumeID string    `json:"volume_id"`
	Since    time.Time `json:"since"`
}
