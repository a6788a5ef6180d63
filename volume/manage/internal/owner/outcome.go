package owner

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// The limits of a report, from the contract. Texts are limited in bytes.
const (
	maxNotices  = 32
	maxWarnings = 16
	maxText     = 1024
	maxLine     = 512
	maxDetail   = 4096
)

var (
	errLost      = errors.New("the job has ended, or has another owner")
	errCancelled = errors.New("the job was cancelled")
	// The control plane says what the job waits for, as long as it does.
	errUnavailable = errors.New("its volume was unavailable")
)

// verdict is an error with the report that it leads to.
type verdict struct {
	error
	state     openapi.JobState
	problem   openapi.ProblemType
	untouched bool
	final     bool // it applies even if the owner stops
	pending   bool // the job needs another owner even if it was cancelled
	leaves    bool // the owner leaves work that a cancellation must undo
	backsOff  bool // the owner pauses before it gives the job back
}

func (v *verdict) Unwrap() error { return v.error }

// Fail returns an error with which a job fails as a problem of this type.
func Fail(problem openapi.ProblemType, err error) error {
	return &verdict{error: err, state: openapi.JobFailed, problem: problem}
}

// Stop returns an error with which a job fails although its owner stops, and so gets no other owner.
func Stop(err error) error {
	return &verdict{error: err, state: openapi.JobFailed, problem: openapi.ProblemJobFailed, final: true}
}

// Wait returns an error with which a job is offered again. untouched says that this owner has
// changed nothing.
func Wait(err error, untouched bool) error {
	return &verdict{error: err, state: openapi.JobWaiting, untouched: untouched}
}

// Retry is [Wait] for a job that must not fail, and has no limit of attempts. The owner keeps its
// claim for a backoff first, so that no other owner repeats the job meanwhile.
func Retry(err error) error {
	return &verdict{error: err, state: openapi.JobWaiting, backsOff: true}
}

// NotUndone is [Retry] for an owner that has failed to undo the job's work. It applies to a cancelled job, too.
func NotUndone(err error) error {
	return &verdict{error: err, state: openapi.JobWaiting, backsOff: true, pending: true}
}

// LeftUndone marks the error of an owner that gives a job back with its work. If the job is cancelled before the
// report, such as during the backoff, it gets another owner, which undoes that work.
func LeftUndone(err error) error {
	if v, ok := errors.AsType[*verdict](err); ok {
		v.leaves = true
	}
	return err
}

// Cancelled returns the error with which an owner ends a job that was cancelled before it had the job.
func Cancelled() error { return &verdict{error: errCancelled, state: openapi.JobCancelled} }

// The backoff doubles with each attempt of a job.
const (
	firstBackoff = 500 * time.Millisecond
	maxBackoff   = 30 * time.Second
)

// backoff returns how long the claim is kept after work that has returned err.
func (c *Claim) backoff(err error) time.Duration {
	if v, ok := errors.AsType[*verdict](err); !ok || !v.backsOff {
		return 0
	}
	return min(maxBackoff, firstBackoff<<min(max(0, c.Job.Attempts-1), 16))
}

// IsDecided reports whether err comes from [Fail], [Wait] or another function of this file.
func IsDecided(err error) bool {
	_, ok := errors.AsType[*verdict](err)
	return ok
}

// Ends reports whether a job gets no further owner after work that has returned err. ctx is that of the work.
func Ends(ctx context.Context, err error) bool {
	return outcome(ctx, nil, err).State != openapi.JobWaiting
}

// outcome returns the last report for work that has returned. ctx is the context of that work.
func outcome(ctx context.Context, result *openapi.JobResult, err error) openapi.JobReport {
	v, decided := errors.AsType[*verdict](err)
	switch {
	case err == nil:
		if result != nil {
			result.Warnings = result.Warnings[:min(len(result.Warnings), maxWarnings)]
			for i, text := range result.Warnings {
				result.Warnings[i] = words.Clip(text, maxText)
			}
		}
		return openapi.JobReport{State: openapi.JobDone, Result: result}
	case decided && v.pending:
		return openapi.JobReport{State: openapi.JobWaiting, WaitsFor: words.Clip(err.Error(), maxText)}
	case decided && (v.untouched || v.leaves) && errors.Is(context.Cause(ctx), errCancelled):
		// Only the control plane knows whether an earlier owner has left something to undo.
		return openapi.JobReport{State: openapi.JobWaiting, WaitsFor: "an owner that ends it", Untouched: v.untouched}
	case errors.Is(context.Cause(ctx), errCancelled), errors.Is(err, errCancelled):
		return openapi.JobReport{State: openapi.JobCancelled}
	case decided && v.final:
	case ctx.Err() != nil:
		why := "its owner has stopped"
		if errors.Is(context.Cause(ctx), errUnavailable) {
			why = "an agent, since " + errUnavailable.Error()
		}
		return openapi.JobReport{State: openapi.JobWaiting, WaitsFor: why, Untouched: decided && v.untouched}
	case !decided:
		v = &verdict{problem: openapi.ProblemJobFailed}
	case v.state == openapi.JobWaiting:
		return openapi.JobReport{
			State: openapi.JobWaiting, WaitsFor: words.Clip(err.Error(), maxText),
			Untouched: v.untouched,
		}
	}
	// Clients append the problem's type to its detail.
	detail := strings.TrimSuffix(err.Error(), " ("+strings.TrimPrefix(string(v.problem), openapi.ProblemPrefix)+")")
	if hint := fault.Hint(err, func(error) string { return "" }); hint != "" {
		detail += "; " + hint
	}
	return openapi.JobReport{
		State: openapi.JobFailed, ProblemType: string(v.problem),
		Detail: words.Clip(detail, maxDetail),
	}
}
