package schema

import (
	"slices"
	"time"
)

// DiskRecord is a daemon's last report about its disk.
type DiskRecord struct {
	Header
	Disk
	// Incarnation is that of the process that offers the disk. A later one may have another disk, or none.
	Incarnation uint64       `json:"incarnation"`
	Copies      []StoredCopy `json:"copies,omitempty"`
	// Unreachable has the disks of other daemons to which this one can't connect.
	Unreachable []UnreachableDisk `json:"unreachable,omitempty"`
	ReportedAt  time.Time         `json:"reported_at"`
	// FailingSince is when the daemon began to report an error; zero without one.
	FailingSince time.Time `json:"failing_since,omitzero"`
	// AuditRound is not 0 while the daemon is being given up: the other copies of its volumes are audited in this round or later.
	AuditRound int64 `json:"audit_round,omitempty"`
	// Leaving has the IDs of the copies that have to leave the disk because it is nearly full.
	Leaving []string `json:"leaving,omitempty"`
}

// UnreachableDisk returns what the daemon's last report says about another one's disk, or nil if it says nothing.
func (d *DiskRecord) UnreachableDisk(daemonID, address string) *UnreachableDisk {
	i := slices.IndexFunc(d.Unreachable, func(u UnreachableDisk) bool { return u.DaemonID == daemonID && u.Address == address })
	if i < 0 {
		return nil
	}
	return &d.Unreachable[i]
}

// SameReport says whether both reports say the same.
func (d *DiskRecord) SameReport(o *DiskRecord) bool {
	return d.Disk == o.Disk && d.AuditRound == o.AuditRound && d.Incarnation == o.Incarnation && slices.Equal(d.Copies, o.Copies) && slices.Equal(d.Unreachable, o.Unreachable) &&
		slices.Equal(d.Leaving, o.Leaving)
}

// Disk is what a daemon offers for copies of volumes.
type Disk struct {
	// DiskID is in the disk's marker, so another folder is another disk.
	DiskID string `json:"disk_id"`
	// Address is the host and port at which gateways reach it, and Dir its folder on the daemon's host.
	Address string `json:"address"`
	Dir     string `json:"dir,omitempty"`
	// Place is the kind of its file system, for display. Volatile says that it is lost when the host restarts.
	Place    string `json:"place,omitempty"`
	Volatile bool   `json:"volatile,omitempty"`
	// Untested says that other daemons need not be able to connect to it.
	Untested bool `json:"untested,omitempty"`
	// Audits says that the daemon audits copies: see [CopyAudit].
	Audits bool `json:"audits,omitempty"`

	SizeBytes int64 `json:"size_bytes"`
	UsedBytes int64 `json:"used_bytes"`
	FreeBytes int64 `json:"free_bytes"`
	// SlowRate is how many bytes a second it moves while that is too slow; else 0.
	SlowRate int64 `json:"slow_bytes_per_second,omitempty"`
	// Error says why nothing can be stored there at present; "" if it can.
	Error string `json:"error,omitempty"`
}

// Percent returns how much copies take of the room that they have, rounded down. What others take of a shared file system is not such room.
func (d *Disk) Percent() int {
	if d.UsedBytes+d.FreeBytes == 0 {
		return 100
	}
	return int(100 * d.UsedBytes / (d.UsedBytes + d.FreeBytes))
}

// StoredCopy is a copy that a daemon has found on its disk.
type StoredCopy struct {
	CopyID   string `json:"copy_id"`
	VolumeID string `json:"volume_id"`
	Bytes    int64  `json:"bytes"`
	// Damaged counts its damaged and missing objects, and Missing the latter.
	Damaged int `json:"damaged,omitempty"`
	Missing int `json:"missing,omitempty"`
	// MissingSum is a checksum of the names of the missing objects.
	MissingSum int64 `json:"missing_sum,omitempty"`
	// Audited is the round of its last audit; 0 if one is due.
	Audited int64 `json:"audited,omitempty"`
}

// UnreachableDisk is a disk of another daemon to which the reporting one could not connect.
type UnreachableDisk struct {
	DaemonID string `json:"daemon_id"`
	Address  string `json:"address"`
	Error    string `json:"error"`
}
