package schema

import (
	"slices"
	"time"
)

// DiskRecord is a daemon's last report about its disk.
type DiskRecord struct {
	Header
	Disk
	// Incarnation identifies the daemon process that offers the disk. A later process may have a
	// different disk, or no disk.
	Incarnation uint64       `json:"incarnation"`
	Copies      []StoredCopy `json:"copies,omitempty"`
	// Unreachable has the disks of other daemons to which this daemon can't connect.
	Unreachable []UnreachableDisk `json:"unreachable,omitempty"`
	ReportedAt  time.Time         `json:"reported_at"`
	// FailingSince is when the daemon began to report an error; zero without one.
	FailingSince time.Time `json:"failing_since,omitzero"`
	// AuditRound is not 0 while the daemon is being removed as lost. The other copies of its
	// volumes must be audited in this round or a later round.
	AuditRound int64 `json:"audit_round,omitempty"`
	// Leaving has the IDs of the copies that are being moved away because the disk is nearly full.
	Leaving []string `json:"leaving,omitempty"`
	// Draining says that an operator wants all copies moved off this disk.
	Draining bool `json:"draining,omitempty"`
}

// The record of a further disk of a daemon has SpreadVersion.
func (DiskRecord) newestSchema() int { return SpreadVersion }

// UnreachableDisk returns the daemon's failure to connect to another daemon's disk, or nil if the
// report has none.
func (d *DiskRecord) UnreachableDisk(daemonID, address string) *UnreachableDisk {
	i := slices.IndexFunc(d.Unreachable, func(u UnreachableDisk) bool { return u.DaemonID == daemonID && u.Address == address })
	if i < 0 {
		return nil
	}
	return &d.Unreachable[i]
}

// SameReport reports whether two reports are equal, apart from their times.
func (d *DiskRecord) SameReport(o *DiskRecord) bool {
	return d.Disk == o.Disk && d.AuditRound == o.AuditRound && d.Incarnation == o.Incarnation && slices.Equal(d.Copies, o.Copies) && slices.Equal(d.Unreachable, o.Unreachable) &&
		slices.Equal(d.Leaving, o.Leaving)
}

// Disk is a store disk: the folder in which a daemon keeps copies of volumes.
type Disk struct {
	// DiskID is stored in the folder's marker file, so a different folder is a different disk.
	DiskID string `json:"disk_id"`
	// Address is the host and port at which gateways reach it, and Dir its folder on the daemon's
	// host.
	Address string `json:"address"`
	Dir     string `json:"dir,omitempty"`
	// Place is the kind of its file system, for display. Volatile says that it is lost when the
	// host restarts.
	Place    string `json:"place,omitempty"`
	Volatile bool   `json:"volatile,omitempty"`
	// Untested exempts the disk from the connectivity tests of other daemons.
	Untested bool `json:"untested,omitempty"`
	// Audits says that the daemon supports audits of copies; see store.CopyAudit.
	Audits bool `json:"audits,omitempty"`
	// ClientLevel is the agent's release.ClientLevel.
	ClientLevel int `json:"client_level,omitempty"`
	// Weight scales the disk's share of the data; 0 means 1. With ZeroWeight, the disk gets no new copies.
	Weight     float64 `json:"weight,omitempty"`
	ZeroWeight bool    `json:"zero_weight,omitempty"`

	SizeBytes int64 `json:"size_bytes"`
	UsedBytes int64 `json:"used_bytes"`
	FreeBytes int64 `json:"free_bytes"`
	// FewInodes says that the free inodes of its file system limit FreeBytes.
	FewInodes bool `json:"few_inodes,omitempty"`
	// SlowRate is the disk's throughput in bytes per second while it is too slow; otherwise 0.
	SlowRate int64 `json:"slow_bytes_per_second,omitempty"`
	// Error says why the disk currently accepts no writes; "" if it does.
	Error string `json:"error,omitempty"`
}

// Percent returns how full the disk is, rounded down. Space that other programs use on a shared
// file system counts neither as used nor as free.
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
	// Audited is the round of the copy's last audit; 0 if an audit is due.
	Audited int64 `json:"audited,omitempty"`
}

// UnreachableDisk is another daemon's disk to which the reporting daemon could not connect.
type UnreachableDisk struct {
	DaemonID string `json:"daemon_id"`
	Address  string `json:"address"`
	Error    string `json:"error"`
}
