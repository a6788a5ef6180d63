package jobclient

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
)

// claimPause is the time between two attempts to become a job's owner.
const claimPause = time.Second

// ErrNotOwner is returned by [Follower.Run] if this process will never be the job's owner.
var ErrNotOwner = errors.New("this process can't own the job")

var errStopped = errors.New("the job is no longer awaited")

// Follower waits for jobs.
type Follower struct {
	API *openapi.ClientWithResponses
	// Run tries once to do a job here, as manage.Manager.RunJob does.
	Run func(ctx context.Context, jobID string) (*openapi.Job, error)
	// Show, unless nil, gets the job about once a second during a wait.
	Show func(*openapi.Job)
	// Waited, unless nil, is called after each wait, with the job as it was last seen, or with nil.
	Waited func(*openapi.Job)
}

// Follow waits for the end of a job, and does the job whenever it needs an owner. job is its last
// known state, or nil. The error is nil only if the job is done.
func (f Follower) Follow(ctx context.Context, id string, job *openapi.Job) (*openapi.Job, error) {
	mayOwn := true
	needsUs := func(now *openapi.Job) bool { return now.NeedsOwner && mayOwn }
	for waits := job == nil || !apiclient.JobEnded(job) && !needsUs(job); ; waits = true {
		if waits {
			now, err := f.Until(ctx, id, needsUs)
			if job = cmp.Or(now, job); err != nil {
				return job, err
			}
		}
		if apiclient.JobEnded(job) {
			return job, apiclient.JobError(job)
		}
		now, err := f.Run(ctx, id)
		switch job = cmp.Or(now, job); {
		case apiclient.JobEnded(job):
			return job, cmp.Or(err, apiclient.JobError(job))
		case errors.Is(err, ErrNotOwner):
			mayOwn = false
		case err != nil:
			return job, err
		}
		if err := wait.Sleep(ctx, claimPause); err != nil {
			return job, err
		}
	}
}

// Until waits until a job has ended, or until stop says so. A job that has failed is no error.
func (f Follower) Until(ctx context.Context, id string, stop func(*openapi.Job) bool) (*openapi.Job, error) {
	waiting, end := context.WithCancelCause(ctx)
	defer end(nil)
	job, err := apiclient.NewJobs(f.API).Wait(waiting, id, func(now *openapi.Job) {
		if stop(now) {
			end(errStopped)
		} else if f.Show != nil {
			f.Show(now)
		}
	})
	if f.Waited != nil {
		f.Waited(job)
	}
	if errors.Is(err, errStopped) || job != nil && apiclient.JobEnded(job) {
		return job, nil
	}
	return job, err
}
