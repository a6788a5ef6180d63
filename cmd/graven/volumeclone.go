package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/format"
)

const (
	// holdTime is how long the first gateway of a clone waits until the snapshot is kept for it, and originTime how long for a checkpoint that says so.
	holdTime   = 30 * time.Second
	originTime = 10 * time.Second
	originPoll = 100 * time.Millisecond
)

// pollPause returns how long to wait before asking again: what is asked for usually takes milliseconds.
func pollPause(begun time.Time) time.Duration {
	return min(originPoll, time.Millisecond+time.Since(begun)/8)
}

// errNeverHeld means that a clone can't ever be served.
var errNeverHeld = errors.New("the snapshot can't be kept for the clone")

// openDisk opens the volume. The first gateway of a clone makes its disk, for which the gateway of the other volume has to keep the snapshot.
func (g *gateway) openDisk(ctx context.Context, o volume.Options) (*volume.Volume, error) {
	if g.record.ClonedFrom == nil || o.Log.Tail() > 0 {
		return volume.Open(ctx, o)
	}
	if err := g.awaitHold(ctx); err != nil {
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
		if err := sleep(ctx, pollPause(begun)); err != nil {
			return nil, err
		}
	}
}

// awaitHold returns when the other volume's gateway keeps the snapshot. If there is no gateway, this process opens that volume.
func (g *gateway) awaitHold(ctx context.Context) error {
	for begun := time.Now(); ; {
		v, err := findVolume(ctx, g.api, g.record.VolumeID)
		if err != nil {
			return err
		}
		from := v.ClonedFrom
		switch {
		case from == nil || from.Held:
			return nil
		case from.Error != "":
			return withHint(fmt.Errorf("%w of %s@%s: %s", errNeverHeld, from.Volume, from.Snapshot, from.Error), "delete this volume with `graven volume rm %s`, and clone again", v.Name)
		case time.Since(begun) > holdTime:
			return withHint(fmt.Errorf("the gateway of volume %s does not keep the snapshot %s for volume %s", from.Volume, from.Snapshot, v.Name),
				"if that gateway is older than 0.4.0, upgrade and restart it; then `graven volume serve %s` continues", v.Name)
		}
		if err := g.holdHere(ctx, from); err != nil {
			return err
		}
		if err := sleep(ctx, pollPause(begun)); err != nil {
			return err
		}
	}
}

// holdHere opens the other volume, unless a gateway serves it, and does what waits to be done there.
func (g *gateway) holdHere(ctx context.Context, from *openapi.ClonedFrom) error {
	other, err := findVolume(ctx, g.api, from.VolumeID)
	if err != nil || other.State != openapi.VolumeIdle {
		return err
	}
	o := gateway{app: g.app, serveFlags: serveFlags{replaceAfter: g.replaceAfter, way: g.way}, log: g.log, brief: true}
	err = o.with(ctx, other.VolumeID, func() error {
		return errors.Join(o.snaps.Settle(ctx), o.close(context.WithoutCancel(ctx)))
	})
	if err != nil {
		if other, ferr := findVolume(ctx, g.api, from.VolumeID); ferr == nil && other.State == openapi.VolumeServed {
			return nil // a gateway has opened it since
		}
	}
	return err
}

// origin returns the origin of a clone with the newest checkpoint of that volume, which may be deleted between the two requests.
func (g *gateway) origin(ctx context.Context) (*volume.Origin, error) {
	o, err := g.tryOrigin(ctx)
	if openapi.IsProblem(err, openapi.ProblemNotFound) {
		return g.tryOrigin(ctx)
	}
	return o, err
}

func (g *gateway) tryOrigin(ctx context.Context) (*volume.Origin, error) {
	now, err := findVolume(ctx, g.api, g.record.VolumeID)
	if err != nil {
		return nil, err
	}
	from := now.ClonedFrom
	if from == nil {
		return nil, fmt.Errorf("volume %s: the API server is too old for clones: upgrade it", now.Name)
	}
	out := &volume.Origin{}
	out.Volume, _ = format.ParseID(from.VolumeID)
	out.Snapshot, _ = format.ParseID(from.SnapshotID)
	if from.Retired != nil {
		out.Checkpoint = from.Retired.Checkpoint
		return out, nil
	}
	other, err := findVolume(ctx, g.api, from.VolumeID)
	if err == nil && other.Report != nil {
		out.Checkpoint = other.Report.Checkpoint
	}
	return out, err
}

// isOriginOld reports whether the checkpoint was not the newest any more, or not yet.
func (g *gateway) isOriginOld(err error) bool {
	damage, ok := errors.AsType[*volume.DamagedError](err)
	return errors.Is(err, volume.ErrNotHeld) || ok && strings.HasPrefix(damage.Object, g.record.ClonedFrom.VolumeID+"/")
}

func (g *gateway) explainOrigin(err error) error {
	if errors.Is(err, volume.ErrNotHeld) {
		return withHint(fmt.Errorf("%w of %s@%s", errNeverHeld, g.record.ClonedFrom.Volume, g.record.ClonedFrom.Snapshot),
			"delete this volume with `graven volume rm %s`, and clone again", g.record.Name)
	}
	return err
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
