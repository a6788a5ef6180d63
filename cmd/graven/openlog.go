package main

import (
	"context"
	"errors"
	"time"

	sdk "github.com/gravenio/graven"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/rdmaio"
	"github.com/gravenio/graven/replog"
	"github.com/gravenio/graven/replog/core"
)

const (
	// settleBound is how long a command waits at its end for lagging replicas, so that all replicas
	// of a healthy log are complete.
	settleBound = time.Second

	// defaultReplaceAfter leaves a machine the minutes that a restart takes.
	defaultReplaceAfter = 10 * time.Minute
)

// logOpen is the open of a log by a command.
type logOpen struct {
	api     *openapi.ClientWithResponses
	control replog.Control
	request replog.OpenRequest
	options replog.Options
	// acceptLoss, unless nil, makes options.AcceptLoss. That calls quiet before it asks the user, and refuse to end the open.
	acceptLoss func(quiet func(), refuse context.CancelCauseFunc) func(context.Context, core.Loss) bool
}

// logOpenOf returns the usual open for a command with this name.
func logOpenOf(api *openapi.ClientWithResponses, daemons *sdk.Daemons, command string, r replog.OpenRequest, o replog.Options) logOpen {
	return logOpen{api: api, control: daemons.Control(api, command), request: r, options: daemons.Options(o)}
}

// openLog opens a log, and tells the user what it waits for. Its errors have hints, which a caller may replace.
func (a *app) openLog(ctx context.Context, o logOpen) (*replog.Writer, error) {
	quiet := a.explainWait(ctx, o.api, o.request.Log)
	defer quiet()
	ctx, refuse := context.WithCancelCause(ctx)
	defer refuse(nil)
	if o.acceptLoss != nil {
		o.options.AcceptLoss = o.acceptLoss(quiet, refuse)
	}
	w, err := replog.Open(ctx, o.control, o.request, o.options)
	if refused, ok := errors.AsType[*refusedLoss](context.Cause(ctx)); ok && err != nil {
		return nil, refused
	}
	return w, openFailed(err)
}

// laneHint is for errors with --via verbs.
const laneHint = "without --via verbs, replicas without RDMA are written by TCP; `graven agent --check-rdma` on a host shows what is missing"

// openFailed adds to the error of an open what to do next.
func openFailed(err error) error {
	switch {
	case errors.Is(err, replog.ErrInUse):
		return withHint(err, "wait until that writer has closed the log (if it crashed, until its lease expires), or fence it with --takeover")
	case errors.Is(err, rdmaio.ErrLane):
		return withHint(err, laneHint)
	case lacksReplicas(err):
		return withHint(err, "restart those daemons; if they are permanently lost, see `graven log recover --help`")
	}
	return err
}

// lacksReplicas reports whether an open has failed because of the replicas that its error names.
func lacksReplicas(err error) bool {
	_, named := errors.AsType[*replog.ReplicasError](err)
	return named && !errors.Is(err, rdmaio.ErrLane)
}

func settle(ctx context.Context, w *replog.Writer) {
	ctx, cancel := context.WithTimeout(ctx, settleBound)
	defer cancel()
	_ = w.Settle(ctx) // a replica that needs longer is brought up to date at the next open
}

// closeLog closes a log whose work is done, so that a failure is only worth a note.
func (a *app) closeLog(w *replog.Writer) {
	if err := w.Close(); err != nil {
		note(a.err, "note: %v; the writer's lease will expire", err)
	}
}

// refusedLoss is the error when the user has not agreed to give up data.
type refusedLoss struct{ text string }

func (e *refusedLoss) Error() string { return e.text }
