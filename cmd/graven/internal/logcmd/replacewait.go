package logcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// replaceWait follows one replacement to its end.
type replaceWait struct {
	ui.WaitLine
	api     *openapi.ClientWithResponses
	log     string
	from    string
	learner openapi.Replica
}

// run shows the log when the learner has replaced the old replica. It goes on after errors of the
// API, which the replacement needs only at its end.
func (w *replaceWait) run(ctx context.Context) error {
	for {
		rsp, err := apicall.Checked(w.api.GetLogWithResponse(ctx, w.log))
		switch {
		case ctx.Err() != nil:
			return w.interrupted(ctx)
		case openapi.IsProblem(err, openapi.ProblemNotFound):
			return w.Ended(fmt.Errorf("log %s was deleted while its replica on %s was being replaced", w.log, w.from))
		case err != nil:
			w.Progress(fmt.Sprintf("can't get the progress: %v; retrying", err))
		default:
			if done, err := w.poll(rsp.Body); done || err != nil {
				return err
			}
		}
		if wait.Sleep(ctx, replacePoll) != nil {
			return w.interrupted(ctx)
		}
	}
}

// poll reports whether the replacement is complete, and then shows the log. It returns an error if
// the replacement was cancelled.
func (w *replaceWait) poll(body []byte) (done bool, err error) {
	l, err := apicall.Decoded[openapi.Log](body)
	if err != nil {
		return false, w.Ended(err)
	}
	i := slices.IndexFunc(l.Replicas, func(r openapi.Replica) bool { return r.ReplicaID == w.learner.ReplicaID })
	if i >= 0 && l.Replicas[i].State == openapi.ReplicaLearner {
		w.Progress(filledText(&l, &l.Replicas[i]) + "; " + carrier(&l, &l.Replicas[i]))
		return false, nil
	}
	// If both are gone, the new replica was complete and has been replaced again.
	stays := slices.ContainsFunc(l.Replicas, func(r openapi.Replica) bool { return r.ReplicaID == w.learner.Replaces })
	if i < 0 && stays {
		return false, w.Ended(fault.WithHint(
			fmt.Errorf("the replacement was cancelled: log %s keeps its replica on %s", w.log, w.from),
			"start it again with `graven log replace %s --from %s`", w.log, w.from))
	}
	return true, errors.Join(w.Ended(nil), w.App.Show(body, func(t *ui.Table) { logDetails(t, &l) }))
}

// filledText compares the learner with the fullest other replica, by the daemons' last reports.
func filledText(l *openapi.Log, learner *openapi.Replica) string {
	if learner.Reported == nil {
		return learner.DaemonID + " has not started"
	}
	var most int64
	for _, r := range l.Replicas {
		if r.Reported != nil && r.State != openapi.ReplicaLearner {
			most = max(most, r.Reported.DurableLSN-r.Reported.TrimLSN)
		}
	}
	has := max(0, learner.Reported.DurableLSN-learner.Reported.TrimLSN)
	return fmt.Sprintf("%s has %s of %s", learner.DaemonID, words.Size(has), words.Size(max(has, most)))
}

func (w *replaceWait) interrupted(ctx context.Context) error {
	why := "interrupted"
	if cause := context.Cause(ctx); !errors.Is(cause, ui.ErrSignal) {
		why = cause.Error()
	}
	return w.Ended(fault.WithHint(
		fmt.Errorf("%s while waiting; the replacement of the replica on %s continues", why, w.from),
		"follow it with `graven log show %s`, or cancel it with `graven log replace %s --abandon`", w.log, w.log))
}
