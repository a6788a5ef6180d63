package manage

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/volumes/jobkind"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage/internal/backup"
	"github.com/gravenio/graven/volume/manage/internal/owner"
)

const (
	// outageTime is how long a job's owner waits for a target, before another owner may try.
	outageTime = 10 * time.Minute
	// briefOutageTime is for what can't be cancelled, or must not wait for long. It outlasts a server's restart.
	briefOutageTime = time.Minute
	// commandOutageTime is how long an operation without a job waits, since nobody could continue it.
	commandOutageTime = 24 * time.Hour
	// handOverTime is how long an agent gives jobs back after it has begun to fail. By then the control plane knows,
	// and offers it only the jobs that no other agent can take.
	handOverTime = 15 * time.Second
)

// outlasts reports whether the job waits for its target until it is cancelled. A standby's jobs don't: their lock
// would be in the way of a forced promotion.
func (j *job) outlasts() bool {
	return jobkind.Of(j.Job.Kind).Stoppable && j.Job.Kind != openapi.JobFollow
}

// outageTime returns how long this owner repeats a request to the job's target.
func (j *job) outageTime() time.Duration {
	if j.outlasts() {
		return outageTime
	}
	return briefOutageTime
}

// afterTarget decides what an error of the target means for the job. A job that has begun outlasts any outage. Any
// job goes to another agent if the fault may be this host's. opened says that this owner has opened the target.
func (j *job) afterTarget(ctx context.Context, err error, opened bool) error {
	isOutage := errors.Is(err, backup.ErrOutage)
	if err == nil {
		j.offered.noteSuccess(j.request.Target)
	}
	if ctx.Err() != nil || owner.IsDecided(err) || (!isOutage && !errors.Is(err, backup.ErrDenied)) {
		return err
	}

	since := j.offered.noteFailure(j.request.Target, err, opened && !isOutage)
	switch {
	case isOutage && j.outlasts() && (opened || j.again()):
		return owner.Retry(err)
	case time.Since(since) < handOverTime && j.hasBetterAgent(ctx):
		return owner.Wait(err, !opened)
	}
	return err
}

// hasBetterAgent reports whether another agent has the job's target, and knows of no error.
func (j *job) hasBetterAgent(ctx context.Context) bool {
	list, _ := apicall.Answer[openapi.TargetList](j.cluster.API.ListTargetsWithResponse(ctx))
	for _, t := range list.Items { // none after an error
		isBetter := func(id string) bool {
			fails := slices.ContainsFunc(t.Errors, func(e openapi.TargetError) bool { return e.DaemonID == id })
			return id != j.cluster.Owner.DaemonID && !fails
		}
		if t.Name == j.request.Target {
			return slices.ContainsFunc(t.Daemons, isBetter)
		}
	}
	return false
}
