package manage

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/gateway"
)

const (
	maxGroup = 16          // volumes
	undoTime = time.Minute // for the removal of a failed group's snapshots
)

// groupMember is a volume of a group of snapshots.
type groupMember struct {
	*target
	name   string         // of the snapshot
	id     uuid.UUID      // of the snapshot; each attempt has new IDs
	opened *volume.Volume // nil if a gateway serves the volume
	begun  bool           // the snapshot may exist
	made   openapi.Snapshot
	// freezeError says why the guest was not frozen. isThawed says that it was frozen, and is no longer.
	freezeError error
	isThawed    bool
}

// CreateSnapshotGroup takes a snapshot of each of up to 16 volumes. The snapshots are
// crash-consistent together: if a write began after another was acknowledged, they never have only
// the later write. Writes pause meanwhile, for at most 5 seconds. The results are in the order of names.
//
// After a failure it deletes the snapshots that it has taken, and its error names those that may
// remain. If the process is killed, some snapshots may remain without the others.
func (m *Manager) CreateSnapshotGroup(ctx context.Context, names ...SnapshotName) (_ []SnapshotResult, err error) {
	defer classify(ctx, &err)
	group, err := m.findGroup(ctx, names)
	if err != nil {
		return nil, err
	}
	if err := withIdleOpen(ctx, group, func() error { return snapshotTogether(ctx, group) }); err != nil {
		return nil, undoGroup(ctx, group, err)
	}
	results := make([]SnapshotResult, len(group))
	for i, c := range group {
		results[i] = SnapshotResult{c.result(), c.made}
	}
	return results, nil
}

func (m *Manager) findGroup(ctx context.Context, names []SnapshotName) (group []*groupMember, _ error) {
	if len(names) == 0 || len(names) > maxGroup {
		return nil, fault.Invalidf("the group has %d snapshots: name 1 to %d", len(names), maxGroup)
	}
	for _, name := range names {
		if err := name.checkNew(); err != nil {
			return nil, err
		}
		c, err := findTarget(ctx, m.begin(), name.Volume)
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(group, func(other *groupMember) bool { return other.volume.VolumeID == c.volume.VolumeID }) {
			return nil, fault.Invalidf("the group has volume %s twice: name each volume once", c.volume.Name)
		}
		switch _, err := c.findSnapshot(ctx, name.Snapshot); {
		case err == nil:
			return nil, c.explain(volume.ErrSnapshotExists, name.Snapshot)
		case !errors.Is(err, ErrNotFound):
			return nil, err
		}
		group = append(group, &groupMember{target: c, name: name.Snapshot, id: uuid.New()})
	}
	return group, nil
}

// withIdleOpen calls f while this process has the group's idle volumes open. That is their pause: a
// gateway that takes one over fences this process, whose snapshot then fails.
func withIdleOpen(ctx context.Context, group []*groupMember, f func() error) error {
	if len(group) == 0 {
		return f()
	}
	c := group[0]
	if c.volume.State == openapi.VolumeServed {
		return withIdleOpen(ctx, group[1:], f)
	}
	return c.open(ctx, "", func(v *volume.Volume) error {
		if u := gateway.UnfinishedImport(v); u != nil {
			return gateway.RefuseUnfinished(c.volume.Name, u)
		}
		c.opened = v
		return withIdleOpen(ctx, group[1:], f)
	})
}

// snapshotTogether takes no snapshot before all volumes have paused. Each snapshot is its volume as
// the pause found it, so each write in the group began before the first volume resumed.
func snapshotTogether(ctx context.Context, group []*groupMember) error {
	err := inParallel(group, func(c *groupMember) error { return c.pause(ctx) })
	if err == nil {
		err = inParallel(group, func(c *groupMember) error { return c.explain(c.take(ctx), c.name) })
	}
	if err != nil { // writes continue now, and not only when the idle volumes are closed
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), undoTime)
		defer cancel()
		_ = inParallel(group, func(c *groupMember) error { // a pause also ends by itself, and undoGroup deletes the snapshots
			if c.opened != nil {
				return nil
			}
			_, err := c.step(ctx, openapi.SnapshotTaskAbort)
			c.begun = c.begun && err != nil
			return err
		})
	}
	return err
}

// inParallel calls f for all members, and returns the error of the first member that has one.
func inParallel(group []*groupMember, f func(*groupMember) error) error {
	errs := make([]error, len(group))
	var running sync.WaitGroup
	for i, c := range group {
		running.Go(func() { errs[i] = f(c) })
	}
	running.Wait()
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	return nil
}

func (c *groupMember) pause(ctx context.Context) error {
	if c.opened != nil {
		return nil
	}
	_, err := c.step(ctx, openapi.SnapshotTaskPause)
	if openapi.IsProblem(err, openapi.ProblemConflict) {
		return fault.WithHint(err, "repeat the command")
	}
	return err
}

func (c *groupMember) take(ctx context.Context) error {
	c.begun = true
	if c.opened != nil {
		made, err := c.opened.TakeSnapshot(ctx, format.ID(c.id), c.name)
		c.made = snapshotOf(made)
		return err
	}
	body, err := c.step(ctx, openapi.SnapshotTaskTake)
	if err == nil {
		c.made, err = apicall.Decoded[openapi.Snapshot](body)
	}
	return err
}

// step has the volume's gateway do a step, and returns the body of the answer.
func (c *groupMember) step(ctx context.Context, kind openapi.SnapshotTaskKind) ([]byte, error) {
	step := &openapi.SnapshotGroupStep{Step: kind, SnapshotID: c.id.String(), Epoch: c.volume.Log.Epoch}
	rsp, err := apicall.Checked(c.API.CreateSnapshotWithResponse(apiclient.Repeatable(ctx), c.volume.VolumeID,
		&openapi.CreateSnapshotParams{}, openapi.CreateSnapshotRequest{Name: c.name, Group: step}))
	if err != nil {
		return nil, err
	}
	return rsp.Body, nil
}

// undoGroup deletes the snapshots of a group that has failed, and returns the group's error.
func undoGroup(ctx context.Context, group []*groupMember, failure error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), undoTime)
	defer cancel()
	var left []string
	for _, c := range group {
		if c.begun && c.undo(ctx) != nil {
			left = append(left, SnapshotName{c.volume.Name, c.name}.String())
		}
	}
	if len(left) == 0 {
		return failure
	}
	all := strings.Join(left, " ")
	return fault.WithHint(fmt.Errorf("%w; the group is incomplete, and these snapshots may remain: %s", failure, all), "delete them with `graven volume snapshot rm %s`", all)
}

func (c *groupMember) undo(ctx context.Context) error {
	if _, err := c.step(ctx, openapi.SnapshotTaskAbort); !openapi.IsProblem(err, openapi.ProblemNotServed) {
		return err
	}
	return c.openGateway(ctx, "", func(g *gateway.Gateway) error {
		_, err := g.Snapshots.Delete(ctx, format.ID(c.id))
		return err
	})
}
