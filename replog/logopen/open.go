package logopen

import (
	"context"
	"errors"
	"time"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/rdmaio"
	"github.com/gravenio/graven/replog"
	"github.com/gravenio/graven/replog/control"
	"github.com/gravenio/graven/replog/core"
)

// Daemons connects to the daemons of a log. *graven.Daemons implements it.
type Daemons interface {
	Control(api *openapi.ClientWithResponses, name string) *control.Client
	Options(o replog.Options) replog.Options
}

// Request says how a log is opened.
type Request struct {
	API     *openapi.ClientWithResponses
	Control replog.Control
	Open    replog.OpenRequest
	Options replog.Options

	// AcceptLoss, unless nil, returns Options.AcceptLoss. That callback calls quiet before it asks
	// the user, and calls refuse to end the open.
	AcceptLoss func(quiet func(), refuse context.CancelCauseFunc) func(context.Context, core.Loss) bool
}

// For returns the usual request of a writer with this name.
func For(api *openapi.ClientWithResponses, daemons Daemons, writer string, r replog.OpenRequest, o replog.Options) Request {
	return Request{API: api, Control: daemons.Control(api, writer), Open: r, Options: daemons.Options(o)}
}

// RefusedLoss is the error when the user has not agreed to give up data.
type RefusedLoss struct{ Text string }

func (e *RefusedLoss) Error() string { return e.Text }

// Open opens a log. While Open waits, it calls note with the reason. Its errors have hints, which
// a caller may replace.
func Open(ctx context.Context, r Request, note func(text string)) (*replog.Writer, error) {
	quiet := ExplainWait(ctx, r.API, r.Open.Log, note)
	defer quiet()
	ctx, refuse := context.WithCancelCause(ctx)
	defer refuse(nil)
	if r.AcceptLoss != nil {
		r.Options.AcceptLoss = r.AcceptLoss(quiet, refuse)
	}
	w, err := replog.Open(ctx, r.Control, r.Open, r.Options)
	if refused, ok := errors.AsType[*RefusedLoss](context.Cause(ctx)); ok && err != nil {
		return nil, refused
	}
	return w, Failed(err)
}

// LaneHint is for errors with --via verbs.
const LaneHint = "without --via verbs, replicas without RDMA are written by TCP; `graven agent --check-rdma` on a host shows what is missing"

// Failed adds to the error of an open what to do next.
func Failed(err error) error {
	switch {
	case errors.Is(err, replog.ErrInUse):
		return fault.WithHint(err, "wait until that writer has closed the log (if it crashed, until its lease expires), or fence it with --takeover")
	case errors.Is(err, rdmaio.ErrLane):
		return fault.WithHint(err, LaneHint)
	case errors.Is(err, rdmaio.ErrNoSpace):
		return fault.WithHint(err, "`graven daemon show` says how full each pool is; the log has lost nothing, and opens once there is room")
	case errors.Is(err, rdmaio.ErrVersion):
		return fault.WithHint(err, "upgrade the older program; the log has lost nothing")
	case LacksReplicas(err):
		return fault.WithHint(err, "restart those daemons; if they are permanently lost, see `graven log recover --help`")
	}
	return err
}

// LacksReplicas reports whether an open has failed because of the replicas that its error names. A full pool or an
// old agent is no such case: a recovery would give up records that only need room or an upgrade.
func LacksReplicas(err error) bool {
	_, named := errors.AsType[*replog.ReplicasError](err)
	return named && !errors.Is(err, rdmaio.ErrLane) && !errors.Is(err, rdmaio.ErrNoSpace) &&
		!errors.Is(err, rdmaio.ErrVersion)
}

// settleBound is how long Settle waits.
const settleBound = time.Second

// Settle gives replicas that lag behind a moment to catch up, before the log is closed.
func Settle(ctx context.Context, w *replog.Writer) {
	ctx, cancel := context.WithTimeout(ctx, settleBound)
	defer cancel()
	_ = w.Settle(ctx) // a replica that needs longer is brought up to date at the next open
}
