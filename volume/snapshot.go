package volume

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	logformat "github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/layout"
)

// Errors of snapshots; test with errors.Is.
var (
	// ErrNoSnapshot: the volume has no such snapshot, or no longer.
	ErrNoSnapshot = errors.New("volume: no such snapshot")
	// ErrSnapshotExists: another snapshot has the name.
	ErrSnapshotExists = errors.New("volume: a snapshot of this name exists")
	// ErrSnapshots: the volume can't have another snapshot; the text says why.
	ErrSnapshots = errors.New("volume: no further snapshot is possible")
)

const (
	// MaxSnapshots is how many snapshots a volume can have.
	MaxSnapshots = 1024

	// maxTaken bounds the snapshots without a checkpoint, and maxChanges bounds creations and
	// deletions together. Each checkpoint includes one new snapshot and all deletions.
	maxTaken   = 8
	maxChanges = format.MaxRecords - 8
)

// SnapshotInfo describes a snapshot.
type SnapshotInfo struct {
	ID   format.ID
	Name string
	Time time.Time // when it was taken
	Size uint64    // of the disk, in bytes
	// Alone is the number of stored bytes that only this snapshot references, and that its deletion
	// frees. It excludes blocks that a clone may pin.
	Alone uint64
}

// snapshotter commits the creation and the deletion of snapshots, on its caller's goroutine. A
// later checkpoint stores the snapshot's map, or frees its blocks: see merger.forgetDeleted.
type snapshotter struct {
	life            lifetime
	log             logSpace
	state           *state
	writer          snapshotWriter
	startCheckpoint func()

	// These are semaphores, so that a caller can give up waiting. They are separate so that a
	// deletion can pass a creation that waits for space.
	creating chan struct{} // serializes snapshot creation
	deleting chan struct{} // serializes snapshot deletion
}

// snapshotWriter is the part of the write path that snapshots use.
type snapshotWriter interface {
	settleAll(*request) error
	changeSnapshot(*request, *format.SnapshotChange) error
}

func newSnapshotter(life lifetime, log logSpace, st *state, w snapshotWriter, startCheckpoint func()) *snapshotter {
	return &snapshotter{
		life: life, log: log, state: st, writer: w, startCheckpoint: startCheckpoint,
		creating: make(chan struct{}, 1), deleting: make(chan struct{}, 1),
	}
}

// Snapshots returns the snapshots, the oldest first.
func (v *Volume) Snapshots() []SnapshotInfo { return v.snapshots.list() }

// list implements [Volume.Snapshots].
func (sn *snapshotter) list() []SnapshotInfo {
	sn.state.mu.Lock()
	all := sn.state.layout.Snapshots()
	sn.state.mu.Unlock()
	out := make([]SnapshotInfo, len(all))
	for i, s := range all {
		out[i] = SnapshotInfo{ID: s.ID, Name: s.Name, Time: time.UnixMilli(s.Time), Size: s.Size, Alone: s.Alone * block}
	}
	return out
}

// TakeSnapshot takes a crash-consistent snapshot. It has all writes that were acknowledged before
// the call, and no write that starts after the call returns. The call is idempotent for the same
// ID. A name has 1 to 63 of A-Z a-z 0-9 . _ : + -, and begins with a letter or a digit.
func (v *Volume) TakeSnapshot(ctx context.Context, id format.ID, name string) (SnapshotInfo, error) {
	return v.takeSnapshot(background(ctx), id, name)
}

func (v *Volume) takeSnapshot(r *request, id format.ID, name string) (SnapshotInfo, error) {
	if !format.IsSnapshotName(name) {
		return SnapshotInfo{}, fmt.Errorf("%w: the name is %.100q, must have 1 to 63 of A-Z a-z 0-9 . _ : + -, and begin with a letter or a digit", ErrSnapshots, name)
	}
	return v.snapshots.take(r, id, name)
}

// take implements [Volume.TakeSnapshot].
func (sn *snapshotter) take(r *request, id format.ID, name string) (SnapshotInfo, error) {
	if err := sn.beginChange(r, sn.creating); err != nil {
		return SnapshotInfo{}, err
	}
	defer func() { <-sn.creating }()
	all := sn.list()
	for _, s := range all {
		if s.ID == id {
			return s, nil
		}
	}
	switch {
	case slices.ContainsFunc(all, func(s SnapshotInfo) bool { return s.Name == name }):
		return SnapshotInfo{}, fmt.Errorf("%w: %s", ErrSnapshotExists, name)
	case len(all) >= MaxSnapshots:
		return SnapshotInfo{}, fmt.Errorf("%w: the volume has %d, which is the maximum", ErrSnapshots, len(all))
	}
	s := SnapshotInfo{ID: id, Name: name, Time: time.Now().Truncate(time.Millisecond), Size: sn.state.size.Load()}
	c := &format.SnapshotChange{ID: id, Name: name, Time: s.Time.UnixMilli(), Size: s.Size}
	err := sn.writer.changeSnapshot(r, c)
	s.Size = c.Size
	return s, err
}

// DeleteSnapshot deletes a snapshot. It succeeds if the snapshot does not exist.
func (v *Volume) DeleteSnapshot(ctx context.Context, id format.ID) error {
	return v.snapshots.delete(ctx, id)
}

// delete implements [Volume.DeleteSnapshot].
func (sn *snapshotter) delete(ctx context.Context, id format.ID) error {
	r := background(ctx)
	if err := sn.beginChange(r, sn.deleting); err != nil {
		return err
	}
	defer func() { <-sn.deleting }()
	if _, err := sn.state.findSnapshot(func(s *format.Snapshot) bool { return s.ID == id }); err != nil {
		return nil
	}
	err := sn.writer.changeSnapshot(r, &format.SnapshotChange{ID: id, Delete: true, Time: time.Now().UnixMilli()})
	if err == nil && hasHeadRoom(sn.log) { // in a full store, no head would begin a checkpoint
		sn.startCheckpoint()
	}
	return err
}

// beginChange acquires the semaphore turn, and waits until all earlier changes are in the layout
// and there is room for another change. On success, the caller releases turn.
func (sn *snapshotter) beginChange(r *request, turn chan struct{}) error {
	select {
	case turn <- struct{}{}:
	case <-r.Done():
		return context.Cause(r)
	case <-sn.life.ctx.Done():
		return sn.life.err()
	}
	err := sn.writer.settleAll(r)
	if err == nil {
		err = sn.state.await(r, func() bool {
			all, taken := sn.state.layout.Changes()
			// Including deleted snapshots that are still in the table.
			known := len(sn.state.layout.Top().Snapshots)
			return all < maxChanges && (turn == sn.deleting || taken < maxTaken && known < format.MaxSnapshots-2*maxTaken)
		})
	}
	if err != nil {
		<-turn
	}
	return err
}

// changeSnapshot commits the creation or deletion of a snapshot. In a full log, a deletion may use
// the reserve for heads, because it frees space too.
func (v *Volume) changeSnapshot(r *request, c *format.SnapshotChange) error {
	payload, came := c.Encode(), time.Now()
	for {
		v.order.mu.Lock()
		if r.Err() != nil {
			v.order.mu.Unlock()
			return context.Cause(r)
		}
		if err := v.order.checkPause(r, c.ID); err != nil {
			v.order.mu.Unlock()
			return err
		}
		wait, err := v.full(logformat.RecordSize(len(payload)), false, came)
		if c.Delete && !errors.Is(err, ErrClosed) && hasHeadRoom(v.log) {
			wait, err = nil, nil
		}
		if wait == nil {
			var t Ticket
			if !c.Delete { // the disk may have grown and been written meanwhile
				c.Size = v.Size()
				payload = c.Encode()
			}
			if err == nil {
				t, err = v.submit(r, format.Change{Op: format.OpSnapshot}, payload, layout.Change{Snapshot: c})
			}
			v.order.mu.Unlock()
			if err = v.commit(r, t, err); err != nil {
				v.settler.notify()
			}
			return err
		}
		v.order.mu.Unlock()
		select {
		case <-wait:
		case <-r.Done():
			return context.Cause(r)
		case <-v.life.ctx.Done():
			return v.life.err()
		}
	}
}

// Rollback restores the disk to a snapshot, and keeps all snapshots. Nothing may use the disk
// meanwhile, and the volume accepts no writes afterwards: close it. Writes that only the log has
// are not stored, unless a snapshot needs them. The error is ErrFull if the store has no space for
// those writes or for a checkpoint.
func (v *Volume) Rollback(ctx context.Context, id format.ID) error {
	v.state.mu.Lock()
	v.state.closed = true
	v.state.mu.Unlock()
	if err := v.settleAll(background(ctx)); err != nil {
		return err
	}
	ctx, stop := v.unlessFull(ctx)
	defer stop()
	defer v.checkpoints.expedite(layout.AnySnapshot)()
	var s format.Snapshot
	isIt := func(s *format.Snapshot) bool { return s.ID == id }
	err := v.state.await(ctx, func() bool {
		return v.state.layout.Abandon() && !slices.ContainsFunc(v.state.layout.Snapshots(), func(s format.Snapshot) bool { return isIt(&s) && s.Checkpoint.Number == 0 })
	})
	if err == nil {
		s, err = v.state.findSnapshot(isIt)
	}
	if err != nil {
		return err
	}
	tree, err := v.reader.treeOf(ctx, &s)
	if err != nil {
		return err
	}
	return v.checkpoints.runUntil(ctx, func() *layout.Merge { return v.state.layout.RollbackMerge(id, tree) }, (*layout.Merge).Reverts)
}
