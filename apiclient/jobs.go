package apiclient

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
)

// ErrNoJobs means that the cluster can't take the job now, and that no job was created: the volume's gateway takes no
// such job, or etcd has just been restored.
var ErrNoJobs = errors.New("jobs are unavailable")

// jobPoll is how long a server holds a request for a job that has not ended.
const jobPoll = "wait=1"

// jobPatience is how long [Jobs.Wait] continues while no server answers.
const jobPatience = 2 * time.Minute

// Jobs creates and follows jobs. It is safe for concurrent use.
type Jobs struct {
	api *openapi.ClientWithResponses
}

// NewJobs returns the jobs of the cluster that api addresses.
func NewJobs(api *openapi.ClientWithResponses) *Jobs { return &Jobs{api} }

// Start creates a job and returns it without waiting. ifMatch is the ETag that the volume must
// have, or "". The job may have ended already; see [JobError].
func (j *Jobs) Start(ctx context.Context, r openapi.JobRequest, ifMatch string) (*openapi.Job, error) {
	params := &openapi.CreateJobParams{IdempotencyKey: new(uuid.NewString()), Prefer: new("wait=0")}
	if ifMatch != "" {
		params.IfMatch = &ifMatch
	}
	job, err := decodeJob(j.api.CreateJobWithResponse(ctx, params, r))
	if p, ok := errors.AsType[*openapi.ProblemError](err); ok {
		switch {
		case p.Problem.Type == openapi.ProblemJobsUnavailable:
			return nil, noJobsError{err}
		case p.Problem.JobID != "" && p.Problem.Type != openapi.ProblemJobConflict && p.Problem.Type != openapi.ProblemLogInUse:
			return j.Get(ctx, p.Problem.JobID)
		}
	}
	return job, err
}

type noJobsError struct{ error }

func (e noJobsError) Unwrap() []error { return []error{e.error, ErrNoJobs} }

// Get returns a job.
func (j *Jobs) Get(ctx context.Context, id string) (*openapi.Job, error) {
	return decodeJob(j.api.GetJobWithResponse(ctx, id, nil))
}

// Cancel cancels a job. With abandon it also ends a job that has begun, whose outcome is then unknown.
func (j *Jobs) Cancel(ctx context.Context, id string, abandon bool) (*openapi.Job, error) {
	return decodeJob(j.api.CancelJobWithResponse(ctx, id, &openapi.CancelJobParams{Abandon: abandon}))
}

// Wait waits for the end of a job, and returns the job with its [JobError]. It calls progress,
// unless nil, about once a second until then. It continues for two minutes while no server answers.
// If ctx ends, the job goes on; Wait returns the job as it last saw it, or nil.
func (j *Jobs) Wait(ctx context.Context, id string, progress func(*openapi.Job)) (*openapi.Job, error) {
	var last *openapi.Job
	for answered := time.Now(); ; {
		began := time.Now()
		rsp, err := j.api.GetJobWithResponse(ctx, id, &openapi.GetJobParams{Prefer: new(jobPoll)})
		pause := 250*time.Millisecond - time.Since(began)
		if err == nil {
			pause = max(pause, pauseAfter(rsp.HTTPResponse))
		}
		job, err := decodeJob(rsp, err)
		switch {
		case err == nil && JobEnded(job):
			return job, JobError(job)
		case err == nil:
			if last, answered = job, time.Now(); progress != nil {
				progress(job)
			}
		case ctx.Err() == nil && (!isTransient(err) || time.Since(answered) > jobPatience):
			return last, err
		}
		if err := wait.Sleep(ctx, pause); err != nil {
			return last, err
		}
	}
}

// isTransient reports whether the same request may succeed later.
func isTransient(err error) bool {
	p, ok := errors.AsType[*openapi.ProblemError](err)
	return !ok || p.Problem.Status >= http.StatusInternalServerError || p.Problem.Status == http.StatusTooManyRequests
}

// JobEnded reports whether a job is done, has failed or was cancelled.
func JobEnded(job *openapi.Job) bool {
	return job.State != openapi.JobWaiting && job.State != openapi.JobRunning
}

// JobError returns an *openapi.ProblemError for a job that has failed or was cancelled, and nil
// for any other job.
func JobError(job *openapi.Job) error {
	if job.Problem == nil {
		return nil
	}
	return &openapi.ProblemError{Problem: *job.Problem}
}

func decodeJob[R openapi.Response](rsp R, err error) (*openapi.Job, error) {
	if err == nil {
		err = openapi.Check(rsp)
	}
	if err != nil {
		return nil, err
	}
	job := &openapi.Job{}
	if err := json.Unmarshal(rsp.GetBody(), job); err != nil {
		return nil, fmt.Errorf("read the job in the API's answer: %w", err)
	}
	return job, nil
}
