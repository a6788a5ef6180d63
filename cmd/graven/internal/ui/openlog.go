package ui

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

	// DefaultReplaceAfter leaves a machine the minutes that a restart takes.
	DefaultReplaceAfter = 10 * time.Minute
)

// LogOpen has the parameters with which a command opens a log.
type LogOpen struct {
	api     *openapi.ClientWithResponses
	Control replog.Control
	request replog.OpenRequest
	options replog.Options
	// AcceptLoss, unless nil, returns the callback for [replog.Options.AcceptLoss]. The callback
	// calls quiet before it asks the user, and refuse to abort the open.
	AcceptLoss func(quiet func(), refuse context.CancelCauseFunc) func(context.Context, core.Loss) bool
}

// LogOpenOf returns the usual parameters. The command's name becomes the writer's name.
func LogOpenOf(api *openapi.ClientWithResponses, daemons *sdk.Daemons, command string, r replog.OpenRequest, o replog.Options) LogOpen {
	return LogOpen{api: api, Control: daemons.Control(api, command), request: r, options: daemons.Options(o)}
}

// OpenLog opens a log, and tells the user what it waits for. Its errors have hints, which a caller
// may replace.
func (a *App) OpenLog(ctx context.Context, o LogOpen) (*replog.Writer, error) {
	quiet := a.ExplainWait(ctx, o.api, o.request.Log)
	defer quiet()
	ctx, refuse := context.WithCancelCause(ctx)
	defer refuse(nil)
	if o.AcceptLoss != nil {
		o.options.AcceptLoss = o.AcceptLoss(quiet, refuse)
	}
	w, err := replog.Open(ctx, o.Control, o.request, o.options)
	if refused, ok := errors.AsType[*RefusedLoss](context.Cause(ctx)); ok && err != nil {
		return nil, refused
	}
	return w, OpenFailed(err)
}

// LaneHint is for errors with --via verbs.
const LaneHint = "without --via verbs, replicas without RDMA are written by TCP; `graven agent --check-rdma` on a host shows what is missing"

// OpenFailed adds a hint to the error of an open.
func OpenFailed(err error) error {
	switch {
	case errors.Is(err, replog.ErrInUse):
		return WithHint(err, "wait until that writer has closed the log (if it crashed, until its lease expires), or fence it with --takeover")
	case errors.Is(err, rdmaio.ErrLane):
		return WithHint(err, LaneHint)
	case LacksReplicas(err):
		return WithHint(err, "restart those daemons; if they are permanently lost, see `graven log recover --help`")
	}
	return err
}

// LacksReplicas reports whether an open has failed because of the replicas that its error names.
func LacksReplicas(err error) bool {
	_, named := errors.AsType[*replog.ReplicasError](err)
	return named && !errors.Is(err, rdmaio.ErrLane)
}

// Settle waits briefly until all replicas have the committed records.
func Settle(ctx context.Context, w *replog.Writer) {
	ctx, cancel := context.WithTimeout(ctx, settleBound)
	defer cancel()
	_ = w.Settle(ctx) // a replica that needs longer is brought up to date at the next open
}

// CloseLog closes a log after the command has done its work, so it reports a failure only as a
// note.
func (a *App) CloseLog(w *replog.Writer) {
	if err := w.Close(); err != nil {
		Note(a.Err, "note: %v; the writer's lease will expire", err)
	}
}

// RefusedLoss is the error when the user has not agreed to give up data.
type RefusedLoss struct{ Text string }

func (e *RefusedLoss) Error() string { return e.Text }
