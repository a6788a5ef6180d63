package main

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/rdmaio/verbs"
	"github.com/gravenio/graven/volume/objects"
)

const (
	// tendGrace is for how long a copy may be away that a volume without a gateway has: the control plane has waited long enough before it asks.
	tendGrace = 10 * time.Second
	tendPoll  = time.Second
	// tendTidy is for how long an agent frees space. A deletion of the volume waits for it.
	tendTidy = 30 * time.Second
	// tendStall is after how long without progress an agent turns to other volumes.
	tendStall = 5 * time.Minute
)

var errStalled = errors.New("nothing was copied for 5 minutes")

// errNotForAgents is the error of a store outside the cluster: an agent may lack its mounts and keys, and its files would belong to the agent's user.
var errNotForAgents = errors.New("an agent repairs the copies, and does not use the other store; `graven volume move` continues the move")

// notForAgents stands for opening such a store. If it has the volume, the copies are only the target of a move, and the agent can do nothing.
func (g *gateway) notForAgents(context.Context) (objects.Store, error) {
	if g.own() == nil {
		g.endTending(errNotForAgents)
	}
	return nil, errNotForAgents
}

// tend makes the copies of a volume complete that no gateway serves. A gateway takes the volume over at once.
func (a *app) tend(ctx context.Context, name, volumeID string, log *slog.Logger) error {
	api, err := a.client()
	if err != nil {
		return err
	}
	if _, err := findVolume(ctx, api, volumeID); openapi.IsProblem(err, openapi.ProblemNotFound) {
		return a.tendDeleted(ctx, api, volumeID, log)
	}
	dir, err := os.MkdirTemp("", "graven-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }() // it holds nothing but a socket
	g := gateway{
		app: a, log: log, brief: true, tending: name,
		serveFlags: serveFlags{socket: filepath.Join(dir, "s"), replaceAfter: tendGrace, way: way{via: string(verbs.TCP)}},
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	g.endTending = cancel
	stalled := time.AfterFunc(tendStall, func() { cancel(errStalled) })
	defer stalled.Stop()
	return g.with(ctx, volumeID, func() error {
		stopReports := runAside(ctx, g.report.Run)
		isSettled := func() bool {
			own := g.own()
			return own == nil || own.Settled() && g.origins.isSettled()
		}
		ok := true
		for last := int64(0); ok && !isSettled(); {
			if left := g.own().Progress().Bytes + g.origins.uncopied(); left != last {
				last = left
				stalled.Reset(tendStall)
			}
			select {
			case <-time.After(tendPoll):
				v, err := findVolume(ctx, g.api, volumeID)
				ok = err != nil || v.State != openapi.VolumeDeleting // the deletion waits for this agent
			case <-g.vol.Done(): // a gateway has the volume
				ok = false
			case <-ctx.Done():
				ok = false
			}
		}
		if stopReports(); ok && len(g.record.Stores) == 1 { // a move waits for the agent
			g.tidy(ctx)
		}
		return errors.Join(g.close(context.WithoutCancel(ctx)), context.Cause(ctx))
	})
}

// tidy removes what the volume no longer needs from its copies: a host that was unavailable has missed deletions.
func (g *gateway) tidy(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, tendTidy)
	defer cancel()
	if err := g.vol.Tidy(ctx, g.report.Record); err != nil {
		g.log.Debug("not all space is freed; the next command or gateway frees the rest", "err", err)
	}
}
