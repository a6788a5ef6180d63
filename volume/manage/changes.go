package manage

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/gateway"
)

// storeTime is how long an operation waits for a checkpoint that has a new snapshot.
const storeTime = 2 * time.Minute

// notStored is the error after storeTime. It is not ErrNotFound: the snapshot exists.
func notStored(name SnapshotName) error {
	return fault.Mark(fmt.Errorf("the store does not have snapshot %s after %v", name, storeTime), ErrUnavailable)
}

// Changes calls f for the ranges, from an offset on, in which a snapshot may differ from an older
// snapshot, or from an empty disk if older is "". It reads only the store, from any host.
func (m *Manager) Changes(ctx context.Context, name SnapshotName, older string, from int64, f func(off, n int64) error) (err error) {
	defer classify(ctx, &err)
	if from < 0 {
		return fault.Mark(fmt.Errorf("the offset %d is not within the disk", from), ErrRange)
	}
	c := m.begin()
	for begun := time.Now(); ; { // a newer checkpoint is needed when the gateway has freed pages of an older checkpoint
		err := compareStored(ctx, c, name, older, uint64(from), func(off, n uint64) error {
			from, begun = int64(off+n), time.Now()
			return f(int64(off), int64(n))
		})
		if !errors.Is(err, volume.ErrNoSnapshot) && !errors.Is(err, volume.ErrDamaged) {
			return err
		}
		if late := time.Since(begun) > storeTime; late && errors.Is(err, volume.ErrDamaged) {
			return err
		} else if late {
			return notStored(name)
		}
		if name.Snapshot, older, err = listedNames(ctx, c, name, older); err != nil {
			return err
		}
		if err := wait.Sleep(ctx, time.Second); err != nil {
			return err
		}
	}
}

func compareStored(ctx context.Context, c *gateway.Cluster, name SnapshotName, older string, from uint64, f func(off, n uint64) error) error {
	v, err := findCurrent(ctx, c, name.Volume)
	if err != nil {
		return err
	}
	store, err := c.OpenStore(ctx, &v)
	if err != nil {
		return err
	}
	defer func() { _ = store.Close() }() // nothing was written
	id, _ := format.ParseID(v.VolumeID)
	changes, err := volume.Compare(ctx, store, id, gateway.RecordedCheckpoint(&v), older, name.Snapshot)
	if err != nil {
		return err
	}
	defer changes.Close()
	return changes.Ranges(ctx, from, f)
}

// listedNames returns the names of two snapshots, which may be given by their IDs, or an error unless
// the control plane lists them. older may be "".
func listedNames(ctx context.Context, c *gateway.Cluster, name SnapshotName, older string) (to, from string, _ error) {
	t, err := findTarget(ctx, c, name.Volume)
	if err != nil {
		return "", "", err
	}
	e := exporter{target: t, to: name.Snapshot, from: older}
	_, err = e.lookUp(ctx)
	return e.to, e.from, err
}
