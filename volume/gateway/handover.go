package gateway

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/volumes/successor"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/replog"
	"github.com/gravenio/graven/replog/logopen"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/gateway/socket"
)

const (
	// originGap is how far beyond the old log's tail the successor begins. The guest may write that much while
	// the successor is being opened.
	originGap = 1 << 38
	// stepTime bounds a request that must be made even if the job has been stopped.
	stepTime = 15 * time.Second
	// removalTime is how long daemons may take to free the space of a deleted log.
	removalTime = 10 * time.Second
)

// HandOver moves the volume to a new log, which differs from the present log in what to has. The volume ends, and a
// gateway that serves opens it again. After an error, the volume may have ended, too, and may have either log.
// The volume must have no successor: see [Gateway.AbortHandover]. api has the rights of the volume's owner.
func (g *Gateway) HandOver(
	ctx context.Context, api *openapi.ClientWithResponses, to openapi.ReplaceVolumeLogRequest,
) (_ *openapi.Volume, err error) {
	if err := g.storeOutage(); err != nil {
		return nil, g.storeStalled(err)
	}
	if g.memory > 0 && to.LogCapacityBytes > 0 {
		if _, err := volume.PlanMemory(g.memory, uint64(to.LogCapacityBytes)); err != nil {
			return nil, err
		}
	}
	defer func() {
		if err != nil {
			_ = g.AbortHandover(ctx, api) // else the next change or the volume's deletion removes the successor
		}
	}()
	if err := g.prepareHandover(ctx, api, to); err != nil {
		return nil, err
	}
	next, err := g.openSuccessor(ctx, api)
	if err != nil {
		return nil, fmt.Errorf("volume %s keeps its log, since the new log can't be opened: %s",
			g.Record.Name, err.Error())
	}
	defer func() { _ = next.Close() }() // at worst, its lease expires

	g.restarts.Store(true)
	if err := g.Volume.HandOver(ctx, volume.LogOf(next)); err != nil {
		g.restarts.Store(g.Volume.Err() != nil)
		return nil, err
	}
	return g.commitHandover(ctx, api, next.Grant())
}

// prepareHandover waits a moment for space, since a change that has just ended may still hold some.
func (g *Gateway) prepareHandover(
	ctx context.Context, api *openapi.ClientWithResponses, to openapi.ReplaceVolumeLogRequest,
) error {
	for begun := time.Now(); ; {
		_, err := g.handoverStep(ctx, api, to, openapi.Handover{Step: openapi.HandoverPrepare})
		p, refused := errors.AsType[*openapi.ProblemError](err)
		lacksSpace := refused && p.Problem.Placement != nil && p.Problem.Placement.NeededBytes > 0
		if !lacksSpace || time.Since(begun) > removalTime || wait.Sleep(ctx, lockPoll) != nil {
			return err
		}
	}
}

// openSuccessor proves that this host can use the new log, while the guest still uses the old log.
func (g *Gateway) openSuccessor(ctx context.Context, api *openapi.ClientWithResponses) (*replog.Writer, error) {
	ctx, cancel := context.WithTimeout(ctx, firstOpenTime)
	defer cancel()
	writer, like := g.openRequest()
	r := replog.OpenRequest{
		Log: successor.LogName(g.Record.VolumeID), Host: like.Host, Recovering: like.Recovering, Role: like.Role,
	}
	open := logopen.For(api, g.Daemons, writer, r, replog.Options{
		Origin: g.writer.Tail() + originGap, ReplaceAfter: -1, NoDeferral: true, Log: g.Logger, Short: g.memory > 0,
	})
	open.Control = keptLease{open.Control, func() bool { return g.o.Mode == serve && g.restarts.Load() }}
	next, err := logopen.Open(ctx, open, g.Feedback.Waiting)
	if err == nil {
		logopen.Settle(ctx, next)
	}
	return next, err
}

func (g *Gateway) commitHandover(
	ctx context.Context, api *openapi.ClientWithResponses, next replog.Grant,
) (*openapi.Volume, error) {
	v, err := g.handoverStep(ctx, api, openapi.ReplaceVolumeLogRequest{}, openapi.Handover{
		Step: openapi.HandoverCommit, NextLogID: next.Log.String(), NextWriterID: next.Writer,
	})
	if err != nil {
		return nil, err
	}
	g.handedOver.Store(true)
	if err := g.lock.Update(v.VolumeID, func(r *socket.Record) { r.WriterID = next.Writer }); err != nil {
		g.Logger.Warn("if this gateway is killed now, the next one waits for its lease", "err", err)
	}
	return &v, nil
}

// AbortHandover deletes the successor of the volume's log, if there is one.
func (g *Gateway) AbortHandover(ctx context.Context, api *openapi.ClientWithResponses) error {
	_, err := g.handoverStep(ctx, api, openapi.ReplaceVolumeLogRequest{}, openapi.Handover{Step: openapi.HandoverAbort})
	return err
}

func (g *Gateway) handoverStep(
	ctx context.Context, api *openapi.ClientWithResponses, r openapi.ReplaceVolumeLogRequest, step openapi.Handover,
) (openapi.Volume, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stepTime) // the volume's end stops its jobs
	defer cancel()
	step.WriterID, step.Epoch, step.Nonce = g.who.WriterID, int64(g.who.Epoch), g.who.Nonce
	r.LogID, r.Handover = g.writer.Grant().Log.String(), &step
	params := &openapi.ReplaceVolumeLogParams{IdempotencyKey: new(uuid.NewString())}
	return apicall.Answer[openapi.Volume](api.ReplaceVolumeLogWithResponse(ctx, g.Record.VolumeID, params, r))
}

// keepsLease reports whether the log's lease is not to be released: the log is gone, or the gateway is about to open
// it again. A volume without a lease would count as idle, and could be rolled back under its guest.
func (g *Gateway) keepsLease() bool {
	return g.handedOver.Load() || (g.o.Mode == serve && g.restarts.Load())
}

// keptLease does not release a lease while keeps returns true.
type keptLease struct {
	replog.Control
	keeps func() bool
}

// Close implements replog.Control.
func (c keptLease) Close(ctx context.Context, grant replog.Grant) error {
	if c.keeps() {
		return nil
	}
	return c.Control.Close(ctx, grant)
}
