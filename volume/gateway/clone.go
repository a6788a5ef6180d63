package gateway

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/format"
)

const (
	// holdTime is how long the first gateway of a clone waits until the origin keeps the snapshot.
	holdTime = 30 * time.Second
	// originTime is how long that gateway then waits for a checkpoint that records the hold.
	originTime = 10 * time.Second
)

// ErrNeverHeld means that a clone can't ever be served.
var ErrNeverHeld = errors.New("the snapshot can't be kept for the clone")

// openDisk opens the volume. The first gateway of a clone makes its disk, for which the origin's gateway has to keep the snapshot.
func (g *Gateway) openDisk(ctx context.Context, o volume.Options) (*volume.Volume, error) {
	if g.Record.ClonedFrom == nil || o.Log.Tail() > 0 {
		return volume.Open(ctx, o)
	}
	if err := g.AwaitHold(ctx, g.Record.VolumeID); err != nil {
		return nil, err
	}
	for begun := time.Now(); ; {
		var err error
		if o.Origin, err = g.origin(ctx); err != nil {
			return nil, err
		}
		vol, err := volume.Open(ctx, o)
		if !g.isOriginOld(err) || time.Since(begun) > originTime {
			return vol, g.explainOrigin(err)
		}
		if err := wait.Sleep(ctx, wait.PollPause(begun)); err != nil {
			return nil, err
		}
	}
}

// AwaitHold returns when the origin's gateway keeps the snapshot of a clone. If there is no gateway, this process opens the origin.
func (c *Cluster) AwaitHold(ctx context.Context, cloneID string) error {
	for begun := time.Now(); ; {
		v, err := c.Find(ctx, cloneID)
		if err != nil {
			return err
		}
		from := v.ClonedFrom
		switch {
		case from == nil || from.Held:
			return nil
		case from.Error != "":
			return fault.WithHint(fmt.Errorf("%w of %s@%s: %s", ErrNeverHeld, from.Volume, from.Snapshot, from.Error), "delete this volume with `graven volume rm %s`, and clone again", v.Name)
		case time.Since(begun) > holdTime && c.Owner != nil: // the job is repeated
			return fault.Mark(fmt.Errorf("volume %s, which must keep the snapshot, is in use or has lost its gateway", from.Volume), ErrInUse)
		case time.Since(begun) > holdTime:
			return fault.WithHint(fmt.Errorf("the gateway of volume %s does not keep the snapshot %s for volume %s", from.Volume, from.Snapshot, v.Name),
				"see that gateway's log; then `graven volume serve %s` continues", v.Name)
		}
		if err := c.holdHere(ctx, from); err != nil {
			return err
		}
		if err := wait.Sleep(ctx, wait.PollPause(begun)); err != nil {
			return err
		}
	}
}

// holdHere opens the origin, unless a gateway serves it, and records the holds that clones wait for.
func (c *Cluster) holdHere(ctx context.Context, from *openapi.ClonedFrom) error {
	other, err := c.Find(ctx, from.VolumeID)
	if err != nil || other.State != openapi.VolumeIdle {
		return err
	}
	if c.Owner != nil && apicall.RoleOf(other.Log.Writer) == apicall.RoleJob {
		return nil
	}
	err = c.Use(ctx, other.VolumeID, Options{Mode: Command}, func(o *Gateway) error {
		return errors.Join(o.Snapshots.Settle(ctx), o.Close(context.WithoutCancel(ctx)))
	})
	if c.Owner != nil && IsTakenOver(err) { // the owners of the other clones' jobs take turns
		return nil
	}
	if err != nil {
		if other, ferr := c.Find(ctx, from.VolumeID); ferr == nil && other.State == openapi.VolumeServed {
			return nil // a gateway has opened it since
		}
	}
	return err
}

// origin returns the origin of a clone with the newest checkpoint of that volume, which may be deleted between the two requests.
func (g *Gateway) origin(ctx context.Context) (*volume.Origin, error) {
	o, err := g.tryOrigin(ctx)
	if openapi.IsProblem(err, openapi.ProblemNotFound) {
		return g.tryOrigin(ctx)
	}
	return o, err
}

func (g *Gateway) tryOrigin(ctx context.Context) (*volume.Origin, error) {
	now, err := g.Find(ctx, g.Record.VolumeID)
	if err != nil {
		return nil, err
	}
	from := now.ClonedFrom
	if from == nil {
		return nil, fmt.Errorf("volume %s is no longer a clone", now.Name)
	}
	out := &volume.Origin{}
	out.Volume, _ = format.ParseID(from.VolumeID)
	out.Snapshot, _ = format.ParseID(from.SnapshotID)
	if from.Retired != nil {
		out.Checkpoint = from.Retired.Checkpoint
		return out, nil
	}
	other, err := g.Find(ctx, from.VolumeID)
	if err == nil && other.Report != nil {
		out.Checkpoint = other.Report.Checkpoint
	}
	return out, err
}

// isOriginOld reports whether the checkpoint was not the newest any more, or not yet.
func (g *Gateway) isOriginOld(err error) bool {
	damage, ok := errors.AsType[*volume.DamagedError](err)
	return errors.Is(err, volume.ErrNotHeld) || ok && strings.HasPrefix(damage.Object, g.Record.ClonedFrom.VolumeID+"/")
}

func (g *Gateway) explainOrigin(err error) error {
	if errors.Is(err, volume.ErrNotHeld) {
		return fault.WithHint(fmt.Errorf("%w of %s@%s", ErrNeverHeld, g.Record.ClonedFrom.Volume, g.Record.ClonedFrom.Snapshot),
			"delete this volume with `graven volume rm %s`, and clone again", g.Record.Name)
	}
	return err
}
