package store

import (
	"context"

	"github.com/gravenio/graven/store/internal/copies"
	"github.com/gravenio/graven/store/internal/schema"
)

// Disk is a store disk: the folder in which a daemon keeps copies of volumes.
type Disk = schema.Disk

// StoredCopy is a copy that a daemon has found on its disk.
type StoredCopy = schema.StoredCopy

// DaemonDisk is a daemon's disk in the view.
type DaemonDisk = copies.DaemonDisk

// UnlistedVolumes returns the IDs of unregistered volumes for which daemons have reported copies,
// and the IDs of deleted volumes whose objects are kept for clones.
func (v *View) UnlistedVolumes() (unlisted, retired []string) {
	return v.copies.UnlistedVolumes()
}

// CopyAudit asks a daemon to check that a complete copy has all objects that its volume needs.
type CopyAudit = copies.CopyAudit

// KeptFor returns the last checkpoint of a deleted volume and the clones that still need its
// objects, or nil for another volume. A clone that is being deleted needs nothing, unless it has
// clones.
func (v *View) KeptFor(volumeID string) *RetiredVolume {
	return v.copies.KeptFor(volumeID)
}

// CopySort groups copies.
type CopySort = copies.CopySort

// DiskCounts sums up the disks that daemons offer, and the copies on them.
type DiskCounts = copies.DiskCounts

// CountDisks counts the disks and the copies.
func (v *View) CountDisks() DiskCounts {
	return v.copies.CountDisks()
}

// DrainDisk moves all copies off one store disk of a daemon, or with drain false ends that. It is idempotent.
//
// Errors: ErrInvalid; ErrNotFound; ErrConflict; ErrUnavailable.
func (s *Store) DrainDisk(ctx context.Context, daemonID string, number int, drain bool) error {
	return s.copies.DrainDisk(ctx, daemonID, number, drain)
}

// ForgetDisk deletes the record of a store disk that its daemon no longer offers, and that no volume uses.
//
// Errors: those of DrainDisk.
func (s *Store) ForgetDisk(ctx context.Context, daemonID string, number int) error {
	return s.copies.ForgetDisk(ctx, daemonID, number)
}

// SplitDiskName returns the daemon and the number of a disk that a task names.
func SplitDiskName(name string) (daemonID string, number int) {
	return copies.SplitDiskName(name)
}

// DiskAddress is where gateways reach a daemon's disk.
type DiskAddress = copies.DiskAddress

// UnreachableDisk is another daemon's disk to which the reporting daemon could not connect.
type UnreachableDisk = schema.UnreachableDisk

// ReportDiskRequest is a daemon's report about its disk.
type ReportDiskRequest = copies.ReportDiskRequest

// DiskTasks are the tasks for a daemon's store disk.
type DiskTasks = copies.DiskTasks

// ReportDisk records what a daemon reports about its disk. An unchanged report writes nothing.
//
// Errors: ErrInvalid; ErrLeaseExpired, ErrStaleIncarnation and ErrGone, as for Heartbeat;
// ErrConflict if another daemon that is up has the disk; ErrUnavailable.
func (s *Store) ReportDisk(ctx context.Context, r ReportDiskRequest) (*DiskTasks, error) {
	return s.copies.ReportDisk(ctx, r)
}

// DefaultFullPercent is the default of [Options.FullPercent].
const DefaultFullPercent = copies.DefaultFullPercent

// RemoveCopy marks a copy that no volume lists for removal by its daemon. It is idempotent.
//
// Errors: ErrInvalid; ErrNotFound if the daemon has not reported the copy; ErrConflict if a volume
// lists it, or may need it; ErrUnavailable.
func (s *Store) RemoveCopy(ctx context.Context, daemonID, copyID string) error {
	return s.copies.RemoveCopy(ctx, daemonID, copyID)
}

// Space sums up the store disks, and the volumes on them.
type Space = copies.Space

// Backlog is data that has to be copied.
type Backlog = copies.Backlog

// Space returns the state of the store disks in the view. Its cost grows with the number of copies.
func (s *Store) Space() Space {
	return s.copies.Space()
}

// HostLoss says whether the other hosts could take the copies of any one host.
type HostLoss = copies.HostLoss

// HostLoss returns the figure of [Store.Space]. Its cost grows with the number of copies.
func (v *View) HostLoss() HostLoss {
	return v.copies.HostLoss()
}
