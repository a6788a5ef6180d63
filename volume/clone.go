package volume

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/layout"
)

// # Clones
//
// A clone is a volume whose first checkpoint has the map of another volume's snapshot. That other
// volume is its origin. Creating a clone copies no blocks: the clone's table names the origin's
// objects, and the clone reads them directly from the store. The two volumes have separate logs
// and gateways, which never talk to each other. All that the origin knows of a clone is a hold:
// the clone's ID in the snapshot's entry in the origin's checkpoint.
//
// # Invariants
//
//   - A clone starts only from a registered checkpoint that has its hold. A recovery of the origin
//     from that checkpoint, or from a later checkpoint, therefore knows of the clone.
//   - A held snapshot stays in the origin's checkpoint. Deleting the snapshot only hides it.
//   - An object that a held snapshot references is pinned: the origin neither compacts nor deletes
//     it. The clone's table has the object's name, and the origin has no way to update that table.
//   - A clone never changes or deletes another volume's object. It stores its own objects under its
//     own ID.
//   - A clone continues the origin's numbering of objects, so within the clone a reference names
//     only one block.
//   - The clone's table may name objects that the snapshot does not reference, and that the origin
//     has since deleted. Only the maps show which shared objects a clone needs; see findShared.
//
// # Steps
//
//  1. The control plane accepts the clone, and gives the origin's writer a task (volume/gateway/control).
//  2. Volume.HoldSnapshot waits for a checkpoint with the hold. A hold is not a log record, so
//     after a crash the control plane repeats the task.
//  3. The origin's writer registers that checkpoint, and only then reports the task as done.
//  4. The clone's first Open, with Options.Origin, reads the origin's checkpoint and verifies the
//     hold. It stores checkpoint 1 (layout.Clone), and commits a head. If it is interrupted before
//     the head, the next Open starts again. Later opens read no checkpoint of the origin.
//  5. After the clone is deleted or flattened (flatten.go), another task releases the hold, and the
//     origin's garbage collection frees the space.
//
// An origin that is deleted before its clones has no log, and so no further checkpoints. Instead,
// Retired.Prune deletes the objects that the remaining clones don't need.
//
// # Rejected alternatives
//
//   - Refusing to delete a snapshot until its waiting clones have started could block the deletion
//     for months. The writer announces the deletion, and places the outstanding holds first.
//   - Keeping a deleted origin as a hidden volume would occupy pool space for a log that no gateway
//     writes.
//
// The price of pinning is that one shared block retains its whole object. docs/internals/design.md
// has these decisions, under "The deletion of a snapshot is announced first" and "A volume that is
// deleted before its clones leaves a folder, and no log". "The daemon determines what a clone may
// read" covers access control.

// Origin is the snapshot from which a clone starts. It belongs to another volume in the same store.
type Origin struct {
	Volume, Snapshot format.ID
	// Checkpoint names the newest registered checkpoint of that volume; see [Stats].
	Checkpoint string
}

// ErrNotHeld means that the origin's checkpoint has no hold on the snapshot for the clone.
var ErrNotHeld = errors.New("volume: the snapshot is not kept for the clone")

// ErrClones means that a snapshot can't have another clone.
var ErrClones = fmt.Errorf("volume: the snapshot has %d clones, which is the maximum", format.MaxHolders)

// HoldSnapshot places a hold on a snapshot for a clone, or releases the hold if needs is false. It
// returns when a committed checkpoint has the change. The clone can be opened once that checkpoint,
// or a newer checkpoint, is registered.
func (v *Volume) HoldSnapshot(ctx context.Context, snapshot, clone format.ID, needs bool) error {
	if err := v.settleAll(background(ctx)); err != nil {
		return err
	}
	v.state.mu.Lock()
	ok := v.state.layout.Hold(snapshot, clone, needs)
	v.state.mu.Unlock()
	if !ok {
		return ErrClones
	}
	v.checkpoints.startIfDue()
	held := false
	err := v.state.await(ctx, func() bool {
		held = v.state.layout.Holds(snapshot, clone)
		return held == needs && !v.state.layout.HoldWaits(snapshot, clone) || needs && !slices.ContainsFunc(v.state.layout.Snapshots(), func(s format.Snapshot) bool { return s.ID == snapshot })
	})
	if err == nil && needs && !held {
		err = ErrNoSnapshot
	}
	return err
}

// clone stores a clone's first checkpoint, and returns it with the head that names it.
func (v *Volume) clone(ctx context.Context, o *Origin) (*format.Head, *format.Checkpoint, error) {
	at, ok := format.ParseNumber(o.Checkpoint)
	if !ok {
		return nil, nil, fmt.Errorf("volume: the checkpoint %.100q of the volume that it is cloned from has no name", o.Checkpoint)
	}
	newest, _, err := v.store.readCheckpointOrCopy(ctx, o.Volume, at, 0)
	if err != nil {
		return nil, nil, err
	}
	i := slices.IndexFunc(newest.Snapshots, func(s format.Snapshot) bool { return s.ID == o.Snapshot && slices.Contains(s.Holders, v.opts.ID) })
	if i < 0 {
		return nil, nil, ErrNotHeld
	}
	s := &newest.Snapshots[i]
	tree, _, err := v.store.readMapOrCopy(ctx, o.Volume, s.Checkpoint, 0)
	if err != nil {
		return nil, nil, err
	}
	top, name := layout.Clone(newest, s, tree), v.upload.name(format.KindCheckpoint, 1)
	if err := v.giveKeys(ctx, top, newest.Keys); err != nil {
		return nil, nil, err
	}
	object := top.Encode(format.Trailer{Name: name})
	if err := v.upload.putObject(ctx, name, object); err != nil {
		return nil, nil, err
	}
	return &format.Head{
		Size: top.Size, LastSegment: top.LastSegment, LastTerm: top.LastTerm, Checkpoint: name.Number,
		Stores: []format.ID{v.opts.StoreID},
	}, top, nil
}
