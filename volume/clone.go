package volume

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/layout"
)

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
	tree, _, err := v.store.readCheckpointOrCopy(ctx, o.Volume, s.Checkpoint, 0)
	if err != nil {
		return nil, nil, err
	}
	top, name := layout.Clone(newest, s, tree), v.upload.name(format.KindCheckpoint, 1)
	object := top.Encode(format.Trailer{Name: name})
	if err := v.upload.putObject(ctx, name, object); err != nil {
		return nil, nil, err
	}
	return &format.Head{
		Version: format.Version2, Size: top.Size, LastSegment: top.LastSegment, LastTerm: top.LastTerm, Checkpoint: name.Number, Stores: []format.ID{v.opts.StoreID},
	}, top, nil
}
