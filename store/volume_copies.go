package store

import (
	"fmt"
	"slices"
	"time"
)

// ClusterStore is the store URL of volumes whose objects are on the disks of the cluster's own daemons.
const ClusterStore = "cluster://"

const (
	newCopies = 2 // of a new volume
	// maxCopies is how many copies a volume may have when another one is added.
	maxCopies = 3
	// numbersPerLife is more than a set changes in one cluster generation.
	numbersPerLife = 1 << 24
)

// CopyState says whether a copy can be used.
type CopyState string

// The states of a copy. Only one that is lost never returns: its daemon was deleted, or has another disk now.
const (
	CopyOK       CopyState = "ok"
	CopyDraining CopyState = "draining"
	CopyDown     CopyState = "down"
	CopyFailed   CopyState = "failed"
	CopyLost     CopyState = "lost"
)

// VolumeCopy is a copy of a volume's objects on a daemon's disk.
type VolumeCopy struct {
	CopyID, VolumeID string
	DaemonID, DiskID string
	// Complete says that it has all objects that the volume needs.
	Complete bool
	// Retired says that its volume was deleted before its clones.
	Retired bool
	State   CopyState
	// Away is for how long the daemon has been down, or its disk has failed.
	Away time.Duration
	// Bytes, Damaged and Missing are as in the daemon's last report.
	Bytes            int64
	Damaged, Missing int
	// Address and Dir are those of the disk.
	Address, Dir string
}

// copySetRecord lists the copies of a volume. It lasts until nothing needs the volume's objects.
type copySetRecord struct {
	version
	// Number changes with each change of the set.
	Number    int64 `json:"number"`
	MinCopies int   `json:"min_copies"`
	// FailureDomain is what no two copies share; "" is the host.
	FailureDomain string `json:"failure_domain,omitempty"`
	// Labels are those that the daemons with copies must have.
	Labels map[string]string `json:"labels,omitempty"`
	// Life is the cluster generation of the last change. In a later one, the copies may lack what was stored after the backup of etcd, so
	// none counts as complete.
	Life   uint64       `json:"life,omitempty"`
	Copies []copyRecord `json:"copies"`
	// Owner and Groups are those of the volume's log, once the volume is deleted and only its clones need the copies.
	Owner  string   `json:"owner,omitempty"`
	Groups []string `json:"groups,omitempty"`
	// AuditRound is not 0 while the removal of a copy waits for audits of the others.
	AuditRound int64 `json:"audit_round,omitempty"`
}

type copyRecord struct {
	CopyID   string `json:"copy_id"`
	DaemonID string `json:"daemon_id"`
	DiskID   string `json:"disk_id"`
	Complete bool   `json:"complete,omitempty"`

	mod int64 // the revision of its set; 0 outside of the view
}

// in returns the set as it counts in this cluster generation.
func (c copySetRecord) in(life uint64) copySetRecord {
	c.version, c.MinCopies, c.Copies = current(), max(1, c.MinCopies), slices.Clone(c.Copies)
	for i := range c.Copies {
		c.Copies[i].Complete = c.Copies[i].Complete && c.Life >= life
	}
	if c.Life < life { // no request from before the restore may match
		c.Number, c.Life = c.Number+int64(life-c.Life)*numbersPerLife, life
	}
	return c
}

func (c *copySetRecord) find(id string) *copyRecord {
	i := slices.IndexFunc(c.Copies, func(r copyRecord) bool { return r.CopyID == id })
	if i < 0 {
		return nil
	}
	return &c.Copies[i]
}

// complete returns how many copies are complete.
func (c *copySetRecord) complete() (n int) {
	for _, r := range c.Copies {
		if r.Complete {
			n++
		}
	}
	return n
}

// onDisks says whether the volume has copies on the cluster's own disks.
func (v *volumeRecord) onDisks() bool {
	return slices.ContainsFunc(v.Stores, func(st VolumeStore) bool { return st.URL == ClusterStore })
}

// isMoving says whether the volume is on its way from one store to another.
func (v *volumeRecord) isMoving() bool { return len(v.Stores) > 1 }

// copyState returns the state of a copy, and the daemon that offers its disk.
func (t *tables) copyState(c *copyRecord) (CopyState, string) {
	holder := t.diskOwners[c.DiskID]
	d, row := t.daemons[holder], t.disks[holder]
	switch {
	case d == nil || d.rec == nil || row == nil:
		return CopyLost, c.DaemonID
	case d.live == nil:
		return CopyDown, holder
	case !t.offers(holder) || row.rec.Error != "", isCopyMissing(c, row):
		return CopyFailed, holder
	case d.rec.Draining, slices.Contains(row.rec.Leaving, c.CopyID):
		return CopyDraining, holder
	}
	return CopyOK, holder
}

// isCopyMissing says whether a disk has reported since the copy was complete, and without it.
func isCopyMissing(c *copyRecord, row *diskRow) bool {
	return c.Complete && c.mod > 0 && row.mod > c.mod && row.copies[c.CopyID] == nil
}

// reported returns what the copy's daemon has last reported about it; zero if nothing.
func (t *tables) reported(c *copyRecord) StoredCopy {
	if row := t.disks[t.diskOwners[c.DiskID]]; row != nil && row.copies[c.CopyID] != nil {
		return *row.copies[c.CopyID]
	}
	return StoredCopy{}
}

// isRepairable says whether the copy's daemon has reported damaged objects, or missing ones that another copy at hand may have.
func (t *tables) isRepairable(set *copySetRecord, c *copyRecord) bool {
	stored := t.reported(c)
	return stored.Damaged > stored.Missing || stored.Missing > 0 && slices.ContainsFunc(set.Copies, func(o copyRecord) bool {
		state, _ := t.copyState(&o)
		return (state == CopyOK || state == CopyDraining) && t.reported(&o).MissingSum != stored.MissingSum
	})
}

// shownCopies returns the public form of a volume's copies. set may be newer than the view's.
func (t *tables) shownCopies(volumeID string, set *copySetRecord) []VolumeCopy {
	out := make([]VolumeCopy, len(set.Copies))
	for i := range set.Copies {
		c := &set.Copies[i]
		state, daemonID := t.copyState(c)
		out[i] = VolumeCopy{CopyID: c.CopyID, VolumeID: volumeID, DaemonID: daemonID, DiskID: c.DiskID, Complete: c.Complete, State: state}
		out[i].Retired = t.retired[volumeID] != nil
		if state == CopyLost {
			continue
		}
		row := t.disks[daemonID]
		out[i].Address, out[i].Dir, out[i].Away = row.rec.Address, row.rec.Dir, t.failingFor(daemonID)
		if stored := row.copies[c.CopyID]; stored != nil {
			out[i].Bytes, out[i].Damaged, out[i].Missing = stored.Bytes, stored.Damaged, stored.Missing
		}
	}
	return out
}

// volumeCopies returns the public form of the copies that the view has, or nil.
func (t *tables) volumeCopies(volumeID string) []VolumeCopy {
	set := t.sets[volumeID]
	if set == nil {
		return nil
	}
	now := set.in(t.life)
	return t.shownCopies(volumeID, &now)
}

func (v *View) volumeCopies(volumeID string) []VolumeCopy {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.t.volumeCopies(volumeID)
}

// copyHolders returns the daemons with a copy of the volume that a log belongs to.
func (t *tables) copyHolders(logID string, rec *logRecord) (ids []string) {
	id := volumeOfLogName(rec.Name)
	set := t.sets[id]
	if set == nil || t.volumeNameOf(logID, rec.Name) == "" {
		return nil
	}
	for i := range set.Copies {
		if state, daemonID := t.copyState(&set.Copies[i]); state != CopyLost {
			ids = append(ids, daemonID)
		}
	}
	return ids
}

func (v *View) copyHolders(logID string, rec *logRecord) []string {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.t.copyHolders(logID, rec)
}

// describeCopies names the copies and their daemons in one line.
func describeCopies(cs []copyRecord) string {
	text := ""
	for i, c := range cs {
		if i > 0 {
			text += ", "
		}
		text += fmt.Sprintf("on %s (copy %.8s)", c.DaemonID, c.CopyID)
	}
	return text
}
