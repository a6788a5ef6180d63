package store

import (
	"context"

	"github.com/gravenio/graven/store/internal/copies"
	"github.com/gravenio/graven/store/internal/schema"
)

// MoveCopy starts a task that moves a copy of a volume to another daemon's disk. from is the ID of the copy or of its
// daemon. If to is "", MoveCopy chooses the target. If that move runs already, MoveCopy returns its task.
//
// Errors: ErrInvalid; ErrNotFound; ErrConflict if the volume's copies are not all healthy, or the target is unsuitable;
// NoDiskError; ErrUnavailable.
func (s *Store) MoveCopy(ctx context.Context, idOrName, from, to string) (*Operator, error) {
	return s.copies.MoveCopy(ctx, idOrName, from, to)
}

// Redundancy is what the cluster's volumes and logs lack in safety.
type Redundancy = copies.Redundancy

// WeakCopies is a degraded volume: too few of its copies count.
type WeakCopies = copies.WeakCopies

// StuckDrain is a draining disk, one of the volumes that can't leave it, and why.
type StuckDrain = copies.StuckDrain

// WeakCopies returns the degraded volumes of [View.Redundancy].
func (v *View) WeakCopies() []WeakCopies {
	return v.copies.WeakCopies()
}

// Redundancy examines all copies and replicas. It omits the copies of volumes that no gateway has
// opened, because these have no objects yet.
func (v *View) Redundancy() Redundancy {
	return v.copies.Redundancy()
}

// ClusterStore is the store URL of volumes whose objects are on the daemons' store disks.
const ClusterStore = schema.ClusterStore

// CopyState says whether a copy can be used.
type CopyState = copies.CopyState

// The states of a copy. Only CopyLost is permanent: the copy's daemon was deleted, or now has a
// different disk.
const (
	CopyOK       = copies.CopyOK
	CopyDraining = copies.CopyDraining
	CopyDown     = copies.CopyDown
	CopyFailed   = copies.CopyFailed
	CopyLost     = copies.CopyLost
)

// VolumeCopy is a copy of a volume's objects on a daemon's disk.
type VolumeCopy = copies.VolumeCopy

// CopySet answers ChangeCopies.
type CopySet = copies.CopySet

// ChangeCopies applies the requested change, if any, to a volume's copies on store disks, and
// returns the copies with a grant to use them. A volume that was deleted before its clones is found
// by its ID.
//
// Errors: ErrInvalid; ErrNotFound, also if the volume's store is elsewhere; ErrForeignLog;
// ErrSuperseded, as a SupersededError; ErrEpochAhead; ErrWriterClosed; ErrConflict if the set has
// another number or does not allow the change; ErrUnavailable.
func (s *Store) ChangeCopies(ctx context.Context, idOrName string, r ChangeCopiesRequest) (*CopySet, error) {
	return s.copies.ChangeCopies(ctx, idOrName, r)
}

// ChangeCopiesRequest changes a volume's copies on behalf of its gateway.
type ChangeCopiesRequest = copies.ChangeCopiesRequest

// NoDiskError says why copies of a volume can't be placed.
type NoDiskError = copies.NoDiskError

// HasDisks says whether volumes can be created on the cluster's own disks, which survive a restart
// of their hosts.
func (v *View) HasDisks() bool {
	return v.copies.HasDisks()
}

// DefaultCopies returns how many copies a new volume on store disks gets, unless its request says so.
func (s *Store) DefaultCopies() int {
	return s.copies.DefaultCopies()
}

// CopyPolicy is a change of the settings for a volume's copies on store disks.
type CopyPolicy = copies.CopyPolicy

// SetCopyPolicy changes these settings. The volume's gateway, or an agent, then adds or removes a copy.
//
// Errors: ErrInvalid; ErrNotFound; ErrForeignLog; NoDiskError; ErrConflict; ErrUnavailable.
func (s *Store) SetCopyPolicy(ctx context.Context, idOrName string, p CopyPolicy) error {
	return s.copies.SetCopyPolicy(ctx, idOrName, p)
}

// VolumePart is a part of a volume on store disks.
type VolumePart = copies.VolumePart

// MinPartBytes is the lowest value of [Options.PartBytes].
const MinPartBytes = copies.MinPartBytes
