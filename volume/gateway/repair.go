package gateway

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/copies/mirror"
	"github.com/gravenio/graven/volume/objects"
)

const (
	// repairGrace is how long a copy of an idle volume may be unavailable. The control plane has
	// waited long enough before it asks for a repair.
	repairGrace = 10 * time.Second
	repairPoll  = time.Second
	// repairTidy is how long an agent collects garbage. A deletion of the volume waits for the agent.
	repairTidy = 30 * time.Second
	// repairStall is the time without progress after which an agent turns to other volumes.
	repairStall = 5 * time.Minute
)

var errStalled = errors.New("nothing was copied for 5 minutes")

// errNotForAgents is the error of a store outside the cluster: an agent may lack its mounts and keys, and its files would belong to the agent's user.
var errNotForAgents = errors.New("an agent repairs the copies, and does not use the other store; `graven volume move` continues the move")

// notForAgents takes the place of opening such a store. If that store has the volume, the copies are only the target of a move, and the agent can do nothing.
func (g *Gateway) notForAgents(context.Context) (objects.Store, error) {
	if g.own() == nil {
		g.o.endRepair(errNotForAgents)
	}
	return nil, errNotForAgents
}

// RepairCopies rebuilds the copies of a volume that no gateway serves, as a writer with this name.
// A gateway takes the volume over at once.
func (c *Cluster) RepairCopies(ctx context.Context, writer, volumeID string) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stalled := time.AfterFunc(repairStall, func() { cancel(errStalled) })
	defer stalled.Stop()
	if _, err := c.Find(ctx, volumeID); openapi.IsProblem(err, openapi.ProblemNotFound) {
		return c.repairDeleted(ctx, volumeID, stalled)
	}
	defer wait.Background(ctx, func(ctx context.Context) { c.giveUpIfForgotten(ctx, volumeID, cancel) })()
	hasty := *c
	hasty.ReplaceAfter = repairGrace
	return hasty.Use(ctx, volumeID, Options{Mode: Background, Writer: writer, endRepair: cancel}, func(g *Gateway) error {
		stopReports := wait.Background(ctx, g.Reporter.Run)
		repaired := g.awaitRepair(ctx, stalled)
		if stopReports(); repaired && len(g.Record.Stores) == 1 { // a move waits for the agent
			g.Tidy(ctx, repairTidy) // a host that was unavailable has missed deletions
		}
		return errors.Join(g.Close(context.WithoutCancel(ctx)), context.Cause(ctx))
	})
}

// giveUpIfForgotten ends the repair of a volume that a restored etcd does not know. The agent's other
// volumes wait meanwhile.
func (c *Cluster) giveUpIfForgotten(ctx context.Context, volumeID string, giveUp context.CancelCauseFunc) {
	for wait.Sleep(ctx, repairGrace) == nil {
		if _, err := c.Find(ctx, volumeID); openapi.IsProblem(err, openapi.ProblemNotFound) {
			giveUp(err)
		}
	}
}

// giveUpWithoutCopies ends an agent's open that finds no complete copy. The volume may have been
// deleted after etcd's backup, and the agent's other volumes wait meanwhile.
func (g *Gateway) giveUpWithoutCopies(ctx context.Context, giveUp context.CancelCauseFunc) {
	for wait.Sleep(ctx, repairGrace) == nil {
		if v, err := g.Find(ctx, g.Record.VolumeID); err == nil && !slices.ContainsFunc(v.Copies, func(c openapi.VolumeCopy) bool { return c.Complete }) {
			giveUp(fmt.Errorf("%w: no complete copy of volume %s was found since etcd was restored", ErrStalled, v.Name))
		}
	}
}

// awaitRepair reports whether all copies have become complete. It resets stalled after each progress.
func (g *Gateway) awaitRepair(ctx context.Context, stalled *time.Timer) bool {
	for last := int64(0); ; {
		own := g.own()
		if own == nil || own.Settled() && g.origins.isSettled() {
			return true
		}
		if left := own.Progress().Bytes + g.origins.uncopied(); left != last {
			last = left
			stalled.Reset(repairStall)
		}
		select {
		case <-time.After(repairPoll):
			if v, err := g.Find(ctx, g.Record.VolumeID); err == nil && v.State == openapi.VolumeDeleting {
				return false // the deletion waits for this agent
			}
		case <-g.Volume.Done(): // a gateway has the volume
			return false
		case <-ctx.Done():
			return false
		}
	}
}

// repairDeleted rebuilds the copies of a volume that was deleted before its clones. It opens no log, so the clones' gateways go on.
func (c *Cluster) repairDeleted(ctx context.Context, volumeID string, stalled *time.Timer) error {
	store, list, err := c.openCopies(ctx, volumeID, mirror.Options{Logger: c.Logger, Grace: repairGrace})
	if err != nil {
		return unlessNotFound(err)
	}
	defer func() { _ = store.Close() }() // what it has done is durable
	if err := repairDeletedCopies(ctx, store); err != nil {
		return err
	}
	for last := int64(0); ; {
		if err := wait.Sleep(ctx, repairPoll); err != nil || store.Settled() {
			return err
		}
		if left := store.Progress().Bytes; left != last {
			last = left
			stalled.Reset(repairStall)
		}
		_, err := list.Change(ctx, mirror.Change{})
		if p, ok := errors.AsType[*openapi.ProblemError](err); ok && p.Problem.Status < http.StatusInternalServerError { // the last clone or this daemon's copy was deleted
			return unlessNotFound(err)
		}
	}
}

// unlessNotFound returns nil if the error says that the volume was deleted.
func unlessNotFound(err error) error {
	if openapi.IsProblem(err, openapi.ProblemNotFound) {
		return nil
	}
	return err
}
