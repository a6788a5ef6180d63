package owner

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/internal/feedback"
)

const (
	// answerTime is how long a server may take to answer. A claim lasts for 10 s, so an owner has
	// time to ask another server.
	answerTime = 4 * time.Second
	// lastReportTime is how long an owner repeats its last report, and stopTime how long an owner
	// that stops does so.
	lastReportTime = 30 * time.Second
	stopTime       = 3 * time.Second
	retryPause     = 250 * time.Millisecond
)

// Work does a job until ctx ends. It returns [Wait] or [Fail] to choose the job's next state; any
// other error is the problem job-failed.
type Work func(ctx context.Context, c *Claim) (*openapi.JobResult, error)

// Claim is a job while this process owns it.
type Claim struct {
	Job *openapi.Job
	// API names the claim in each request.
	API *openapi.ClientWithResponses
	// Deadline is the time until which the job may begin; zero if the job has no deadline.
	Deadline time.Time

	plain *openapi.ClientWithResponses
	id    string
	every time.Duration

	mu       sync.Mutex
	progress *openapi.JobProgress
	notices  []openapi.JobNotice // at most maxNotices
}

// claim asks for a job. It returns nil if there is none.
func claim(ctx context.Context, api *openapi.ClientWithResponses, r *openapi.ClaimJobRequest) (*Claim, error) {
	ctx = apiclient.WithTimeout(apiclient.Repeatable(ctx), time.Duration(r.WaitSeconds)*time.Second+answerTime)
	got, err := apicall.Answer[openapi.JobClaim](api.ClaimJobWithResponse(ctx, *r))
	if err != nil {
		return nil, fmt.Errorf("claim a job: %w", err)
	}
	if got.Job == nil {
		return nil, nil //nolint:nilnil // there is no job
	}
	c := &Claim{
		Job: got.Job, API: apicall.WithHeader(api, "Graven-Job", got.Job.JobID+"."+r.ClaimID),
		plain: api, id: r.ClaimID, every: time.Duration(max(1, got.RenewEverySeconds)) * time.Second,
	}
	if got.SecondsLeft != nil {
		c.Deadline = time.Now().Add(time.Duration(*got.SecondsLeft) * time.Second)
	}
	return c, nil
}

// One claims the job that r names, and does it. It returns the job as the server has it afterwards,
// with the error of the work if the job has failed. The job is unfinished if it could not be
// claimed, or was given back.
func One(ctx context.Context, api *openapi.ClientWithResponses, r openapi.ClaimJobRequest, work Work) (*openapi.Job, error) {
	r.ClaimID = uuid.NewString()
	c, err := claim(ctx, api, &r)
	if err != nil {
		return nil, err
	}
	if c != nil {
		job, failed := c.run(ctx, work)
		switch {
		case job != nil && job.State == openapi.JobFailed && failed != nil:
			return job, failed
		case job != nil && apiclient.JobEnded(job):
			return job, apiclient.JobError(job)
		case job != nil || ctx.Err() != nil:
			return job, context.Cause(ctx)
		}
	}
	job, err := apiclient.NewJobs(api).Get(ctx, r.JobID)
	if err != nil {
		return nil, err
	}
	return job, apiclient.JobError(job)
}

// run does the job, and reports the outcome. It returns the server's answer, or nil if no server
// has taken the report, and the error of the work.
func (c *Claim) run(ctx context.Context, work Work) (*openapi.Job, error) {
	working, end := context.WithCancelCause(ctx)
	defer end(nil)
	stop := wait.Background(context.WithoutCancel(ctx), func(ctx context.Context) { c.renew(ctx, end) }) // also while the work ends
	result, failed := work(working, c)
	if pause := c.backoff(failed); pause > 0 && working.Err() == nil {
		c.Progress(feedback.Progress{Step: feedback.Wait, Text: fmt.Sprintf("the next attempt begins after a pause of %s: %v", pause, failed)})
		_, _ = c.report(working, openapi.JobReport{State: openapi.JobRunning}) // the renewals repeat it
		_ = wait.Sleep(working, pause)
	}
	stop()
	if errors.Is(context.Cause(working), errLost) {
		return nil, errLost
	}
	return c.finish(ctx, outcome(working, result, failed)), failed
}

// renew reports until ctx ends, and calls end when the work has to stop.
func (c *Claim) renew(ctx context.Context, end context.CancelCauseFunc) {
	for pause := c.every; wait.Sleep(ctx, pause) == nil; {
		job, err := c.report(ctx, openapi.JobReport{State: openapi.JobRunning})
		switch pause = c.every; {
		case isLost(err):
			end(errLost)
			return
		case err != nil:
			pause = retryPause
		case job.Cancelling:
			end(errCancelled)
		case job.WaitsFor != "":
			end(errUnavailable)
		}
	}
}

func isLost(err error) bool {
	return openapi.IsProblem(err, openapi.ProblemJobLost) || openapi.IsProblem(err, openapi.ProblemNotFound)
}

// finish sends the last report. If that fails, the claim expires, and another owner repeats the job.
func (c *Claim) finish(owner context.Context, r openapi.JobReport) *openapi.Job {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(owner), lastReportTime)
	defer cancel()
	defer context.AfterFunc(owner, func() { _ = wait.Sleep(ctx, stopTime); cancel() })()
	for {
		job, err := c.report(ctx, r)
		if err == nil || isRefusal(err) || wait.Sleep(ctx, retryPause) != nil {
			return job
		}
	}
}

// isRefusal reports whether a server would give the same answer again.
func isRefusal(err error) bool {
	p, ok := errors.AsType[*openapi.ProblemError](err)
	return ok && p.Problem.Status < http.StatusInternalServerError && p.Problem.Status != http.StatusTooManyRequests && p.Problem.Type != openapi.ProblemConflict
}

func (c *Claim) report(ctx context.Context, r openapi.JobReport) (*openapi.Job, error) {
	c.mu.Lock()
	r.ClaimID, r.Progress, r.Notices = c.id, c.progress, slices.Clone(c.notices)
	c.mu.Unlock()
	ctx = apiclient.WithTimeout(apiclient.Repeatable(ctx), answerTime)
	job, err := apicall.Answer[openapi.Job](c.plain.ReportJobWithResponse(ctx, c.Job.JobID, r))
	if err != nil {
		return nil, err
	}
	return &job, nil
}

// NoticeOf returns a notice as a report has it.
func NoticeOf(n feedback.Notice) openapi.JobNotice {
	levels := [...]string{feedback.Detail: "detail", feedback.Info: "info", feedback.Note: "note", feedback.Warning: "warning"}
	return openapi.JobNotice{Level: levels[n.Level], Text: words.Clip(n.Text, maxText)}
}

// Notify adds a notice to the next reports, unless they have too many.
func (c *Claim) Notify(n feedback.Notice) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.notices) < maxNotices {
		c.notices = append(c.notices, NoticeOf(n))
	}
}

// Progress sets the progress of the next reports.
func (c *Claim) Progress(p feedback.Progress) {
	now := &openapi.JobProgress{
		Step: string(p.Step), Text: words.Clip(p.Text, maxLine), Done: max(0, p.Done),
		Unit: "bytes",
	}
	if p.Left > 0 {
		now.Total = now.Done + p.Left
	}
	switch {
	case p.Done == 0 && p.Left == 0:
		now.Unit = ""
	case p.Step == feedback.Open, p.Step == feedback.Remove:
		now.Unit = "objects"
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !p.Ended {
		c.progress = now
	} else if c.progress != nil && c.progress.Step == now.Step {
		c.progress = nil
	}
}
