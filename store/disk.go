package store

import (
	"time"
)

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

// DaemonDisk is a daemon's disk in the view.
type DaemonDisk struct {
	Disk
	Copies, Damaged int
	// Volumes counts those that have a copy there on record.
	Volumes int
	// NearlyFull says that copies take more of it than [Options.FullPercent], and Leaving counts those that are moving to other disks for that reason.
	NearlyFull bool
	Leaving    int
	// Unreachable says which other daemons can't connect to it, and why; "" if they can.
	Unreachable string
	// Unlisted has the copies that no volume lists. They stay until an operator has them removed.
	Unlisted []StoredCopy
	// Offered says that the daemon's present process offers it.
	Offered bool
	// ReportedAt is when the daemon has first reported this: an unchanged report is not recorded again.
	ReportedAt time.Time
}

// diskRecord is a daemon's last report about its disk.
type diskRecord struct {
	version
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

// MaxStoredCopies is the maximum number of copies on a disk.
const MaxStoredCopies = 4096

const (
	maxDiskAddress = 300
	maxDiskDir     = 4 << 10
	maxDiskPlace   = 256
	maxDiskError   = 512
)

func checkDisk(d *Disk) error {
	if err := checkUUID("disk_id", d.DiskID); err != nil {
		return err
	}
	for _, f := range []struct {
		name, text string
		most       int
	}{{"address", d.Address, maxDiskAddress}, {"dir", d.Dir, maxDiskDir}, {"place", d.Place, maxDiskPlace}, {"error", d.Error, maxDiskError}} {
		if len(f.text) > f.most {
			return invalid(f.name, "must have at most %d bytes, not %d", f.most, len(f.text))
		}
	}
	if d.Address == "" {
		return invalid("address", "must be the host and port at which gateways reach the disk")
	}
	for _, f := range []struct {
		name string
		n    int64
	}{{"size_bytes", d.SizeBytes}, {"used_bytes", d.UsedBytes}, {"free_bytes", d.FreeBytes}} {
		if f.n < 0 || f.n > MaxBytes {
			return invalid(f.name, "must be 0 to %d, not %d", MaxBytes, f.n)
		}
	}
	return nil
}

func checkStoredCopies(cs []StoredCopy) error {
	if len(cs) > MaxStoredCopies {
		return invalid("copies", "must be at most %d, not %d", MaxStoredCopies, len(cs))
	}
	seen := make(map[string]bool, len(cs))
	for _, c := range cs {
		if err := checkUUID("copies.copy_id", c.CopyID); err != nil {
			return err
		}
		if err := checkUUID("copies.volume_id", c.VolumeID); err != nil {
			return err
		}
		switch {
		case seen[c.CopyID]:
			return invalid("copies.copy_id", "%s is listed twice", c.CopyID)
		case c.Bytes < 0 || c.Bytes > MaxBytes:
			return invalid("copies.bytes", "must be 0 to %d, not %d", MaxBytes, c.Bytes)
		case c.Damaged < 0:
			return invalid("copies.damaged", "must not be negative")
		case c.Missing < 0 || c.Audited < 0:
			return invalid("copies", "missing and audited must not be negative")
		}
		seen[c.CopyID] = true
	}
	return nil
}
