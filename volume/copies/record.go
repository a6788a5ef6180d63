package copies

import (
	"maps"
	"path"
	"slices"
	"time"

	"github.com/gravenio/graven/internal/auth/grant"
)

// record is the content of the copy's own file.
type record struct {
	Volume string `json:"volume"`
	// Grants are the digests of store grants that the copy has accepted, the newest last.
	Grants  []string `json:"grants,omitempty"`
	Damaged []string `json:"damaged,omitempty"` // names of objects
	Scrub   progress `json:"scrub"`

	// Owners are the newest that an accepted grant has named for the volume.
	Owners grant.Owners `json:"owners,omitzero"`
	// Cluster has issued these grants. The revisions of one cluster say nothing in another one, which may adopt the volume.
	Cluster string `json:"cluster,omitempty"`
}

// progress says how far the scrub of a copy is.
type progress struct {
	Done  time.Time `json:"done"`            // when the last one ended, or the copy was created
	After string    `json:"after,omitempty"` // the last object that the present one has read
}

// record returns what the copy's file should have. The disk's lock is held.
func (c *volumeCopy) record() *record {
	return &record{Volume: c.volume.String(), Grants: slices.Clone(c.grants), Damaged: slices.Sorted(maps.Keys(c.damaged)), Scrub: c.scrub, Owners: c.owners, Cluster: c.cluster}
}

// keep stores the copy's record, unless the copy is being removed.
func (d *Disk) keep(c *volumeCopy) error {
	c.keeping.Lock()
	defer c.keeping.Unlock()
	c.visible.RLock()
	defer c.visible.RUnlock()
	if c.removing {
		return nil
	}
	d.mu.Lock()
	r := c.record()
	c.changed = false
	d.mu.Unlock()
	err := save(d.root, path.Join(c.dir(), recordName), r)
	if err != nil {
		d.mu.Lock()
		defer d.mu.Unlock()
		c.changed = true
	}
	return err
}

// keepChanged stores the records that have changed. What fails is tried again by the next call.
func (d *Disk) keepChanged() {
	d.mu.Lock()
	var changed []*volumeCopy
	for _, c := range d.copies {
		if c.changed {
			changed = append(changed, c)
		}
	}
	d.mu.Unlock()
	for _, c := range changed {
		_ = d.keep(c) // the disk's status says more
	}
}
