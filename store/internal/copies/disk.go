package copies

import (
	"time"

	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
)

// DaemonDisk is a daemon's disk in the view.
type DaemonDisk struct {
	schema.Disk
	// Number tells the disks of a daemon apart; 0 if the daemon has only one.
	Number          int
	Draining        bool
	Copies, Damaged int
	// Volumes counts the volumes that have a registered copy on the disk.
	Volumes int
	// NearlyFull says that the disk is fuller than [Options.FullPercent], garbage aside. Leaving counts the copies
	// that are being moved to other disks for that reason.
	NearlyFull bool
	Leaving    int
	// Unreachable says which other daemons can't connect to it, and why; "" if they can.
	Unreachable string
	// Unlisted has the copies that no volume lists. They remain until an operator removes them.
	Unlisted []schema.StoredCopy
	// Offered says that the daemon's present process offers it.
	Offered bool
	// ReportedAt is when the report last changed; an unchanged report is not recorded again.
	ReportedAt time.Time
}

// MaxStoredCopies is the maximum number of copies on a disk.
const MaxStoredCopies = 4096

const (
	maxDiskAddress = 300
	maxDiskDir     = 4 << 10
	maxDiskPlace   = 256
	maxDiskError   = 512
)

func checkDisk(d *schema.Disk) error {
	if err := refuse.CheckUUID("disk_id", d.DiskID); err != nil {
		return err
	}
	for _, f := range []struct {
		name, text string
		most       int
	}{{"address", d.Address, maxDiskAddress}, {"dir", d.Dir, maxDiskDir}, {"place", d.Place, maxDiskPlace}, {"error", d.Error, maxDiskError}} {
		if len(f.text) > f.most {
			return refuse.Invalid(f.name, "must have at most %d bytes, not %d", f.most, len(f.text))
		}
	}
	if valid := d.Weight == 0 || d.Weight >= 0.01 && d.Weight <= 100; !valid {
		return refuse.Invalid("weight", "must be 0, or 0.01 to 100, not %v", d.Weight)
	}
	if d.Address == "" {
		return refuse.Invalid("address", "must be the host and port at which gateways reach the disk")
	}
	for _, f := range []struct {
		name string
		n    int64
	}{{"size_bytes", d.SizeBytes}, {"used_bytes", d.UsedBytes}, {"free_bytes", d.FreeBytes}} {
		if f.n < 0 || f.n > view.MaxBytes {
			return refuse.Invalid(f.name, "must be 0 to %d, not %d", view.MaxBytes, f.n)
		}
	}
	return nil
}

func checkStoredCopies(cs []schema.StoredCopy) error {
	if len(cs) > MaxStoredCopies {
		return refuse.Invalid("copies", "must be at most %d, not %d", MaxStoredCopies, len(cs))
	}
	seen := make(map[string]bool, len(cs))
	for _, c := range cs {
		if err := refuse.CheckUUID("copies.copy_id", c.CopyID); err != nil {
			return err
		}
		if err := refuse.CheckUUID("copies.volume_id", c.VolumeID); err != nil {
			return err
		}
		switch {
		case seen[c.CopyID]:
			return refuse.Invalid("copies.copy_id", "%s is listed twice", c.CopyID)
		case c.Bytes < 0 || c.Bytes > view.MaxBytes:
			return refuse.Invalid("copies.bytes", "must be 0 to %d, not %d", view.MaxBytes, c.Bytes)
		case c.Damaged < 0:
			return refuse.Invalid("copies.damaged", "must not be negative")
		case c.Missing < 0 || c.Audited < 0:
			return refuse.Invalid("copies", "missing and audited must not be negative")
		}
		seen[c.CopyID] = true
	}
	return nil
}
