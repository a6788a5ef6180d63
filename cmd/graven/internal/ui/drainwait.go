package ui

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
)

const (
	drainPoll = 500 * time.Millisecond
	// maxUndrained is how many answers in a row must show that a drain has ended: a server may be behind.
	maxUndrained = 4
	// pollsPerStatus spares a large cluster, whose status is expensive.
	pollsPerStatus = 10
)

// DrainState is what an answer of the API says about a drain.
type DrainState struct {
	Empty, Undrained, Removed bool
	HasCopies                 bool
	Left                      string // what has yet to move
}

// Drain is a daemon, or one of its disks, that is being emptied.
type Drain struct {
	DaemonID string
	Name     string // such as "daemon d1"
	Hint     string // for an interrupted wait
	State    func(*openapi.Daemon) DrainState
}

// AwaitDrain shows the progress of a drain, and returns the API's last answer about the daemon. It outlasts API servers that
// are down, since the drain continues without this command.
func (a *App) AwaitDrain(ctx context.Context, api *openapi.ClientWithResponses, d Drain) ([]byte, error) {
	line := WaitLine{App: a}
	for polls, undrained, alarms := 0, 0, ""; ; polls++ {
		body, now, err := d.look(ctx, api)
		switch {
		case ctx.Err() != nil:
		case now.Removed:
			return nil, line.Ended(fmt.Errorf("%s was removed while it drained", d.Name))
		case isDenied(err):
			return nil, line.Ended(fmt.Errorf("%s keeps draining, but its progress can't be read: %w", d.Name, err))
		case err != nil:
			line.Progress(fmt.Sprintf("can't get the progress: %v; retrying", err))
		case now.Undrained:
			if undrained++; undrained == maxUndrained {
				return nil, line.Ended(fmt.Errorf("%s was undrained", d.Name))
			}
		case now.Empty:
			return body, line.Ended(nil)
		default:
			if undrained = 0; !now.HasCopies {
				alarms = ""
			} else if polls%pollsPerStatus == 0 {
				alarms = d.diskAlarms(ctx, api)
			}
			line.Progress(now.Left + alarms)
		}
		if wait.Sleep(ctx, drainPoll) != nil {
			why := "interrupted"
			if cause := context.Cause(ctx); !errors.Is(cause, ErrSignal) {
				why = cause.Error()
			}
			return nil, line.Ended(fault.WithHint(fmt.Errorf("%s while waiting; %s keeps draining", why, d.Name), "%s", d.Hint))
		}
	}
}

func (d *Drain) look(ctx context.Context, api *openapi.ClientWithResponses) ([]byte, DrainState, error) {
	rsp, err := apicall.Checked(api.GetDaemonWithResponse(ctx, d.DaemonID))
	if err != nil {
		return nil, DrainState{Removed: openapi.IsProblem(err, openapi.ProblemNotFound)}, err
	}
	daemon, err := apicall.Decoded[openapi.Daemon](rsp.Body)
	if err != nil {
		return nil, DrainState{}, err
	}
	return rsp.Body, d.State(&daemon), nil
}

// diskAlarms returns the alarms about the daemon's store disks, which say why copies can't move.
func (d *Drain) diskAlarms(ctx context.Context, api *openapi.ClientWithResponses) (text string) {
	status, err := apicall.Answer[openapi.Status](api.GetStatusWithResponse(ctx))
	if err != nil {
		return "; the alarms of its disks are unknown: " + Printable(err.Error())
	}
	for i := range status.Alarms {
		if a := &status.Alarms[i]; a.Kind == openapi.AlarmStoreDisk && a.DaemonID == d.DaemonID {
			text += "; " + Printable(a.Detail)
		}
	}
	return text
}

func isDenied(err error) bool {
	p, ok := errors.AsType[*openapi.ProblemError](err)
	return ok && (p.Problem.Status == http.StatusUnauthorized || p.Problem.Status == http.StatusForbidden)
}
