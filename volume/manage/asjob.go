package manage

import (
	"context"
	"errors"
	"time"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/volumes/spec"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/gateway"
	"github.com/gravenio/graven/volume/internal/feedback"
	"github.com/gravenio/graven/volume/manage/internal/owner"
)

const (
	// turnSeconds is how long an operation waits for the claim on its own job.
	turnSeconds = 2
	// afterInterruption is how long a request that must not be lost may take after its context has ended.
	afterInterruption = 2 * time.Second
)

// WithJobs returns a Manager that records its operations as jobs: Create without an image,
// CreateSnapshot, DeleteSnapshots of one snapshot, Rollback, Resize, Move, Check, Upgrade and Delete.
// Recover makes two jobs: a report, and after Confirm its confirmation.
// The operations still run in this process, and have the same results and errors. If the process
// dies, an agent or the volume's gateway completes the job. If the context ends, the job ends, too,
// except for a move that another owner can continue; a notice says which is the case.
//
// An operation runs without a job if the control plane refuses the job.
func (m *Manager) WithJobs() *Manager {
	with := *m
	with.asJobs = true
	return &with
}

// operation is the part of a Manager's method that follows its checks and its confirmation.
type operation struct {
	// request describes the operation to other owners. Without a kind, the operation is no job.
	request openapi.JobRequest
	// work does the operation. job is nil if the operation is no job.
	work func(ctx context.Context, job *openapi.Job) (*openapi.JobResult, error)
	// adopt, unless nil, takes the method's results from a job that another owner has done.
	adopt func(ctx context.Context, job *openapi.Job) error
}

// caller does an operation as the owner of a job that it creates.
type caller struct {
	operation
	*gateway.Cluster // the operation's

	m      *Manager
	jobs   *apiclient.Jobs
	record openapi.Volume // zero if the operation creates the volume
}

// do does an operation that uses the cluster c, as a job if m makes jobs.
func (m *Manager) do(ctx context.Context, c *gateway.Cluster, op operation) error {
	o := &caller{operation: op, Cluster: c, m: m, jobs: apiclient.NewJobs(c.API)}
	deletes := op.request.Kind == openapi.JobDelete && c.Owner == nil // it ends the volume's jobs in any case
	if !m.asJobs && !deletes || op.request.Kind == "" {
		return o.withoutJob(ctx)
	}
	joined, err := o.makeWay(ctx)
	switch {
	case joined != nil && joined.State == openapi.JobDone:
		return o.takeResult(ctx, joined)
	case joined != nil:
		return o.follow(ctx, joined)
	}
	var job *openapi.Job
	if err == nil && m.asJobs && !isInCommand(&o.record) {
		job, err = o.start(ctx)
	}
	switch {
	case job != nil:
		return o.own(ctx, job)
	case o.request.Kind == openapi.JobDelete && o.isGone(ctx, err): // an earlier job has ended since the checks
		return nil
	case openapi.IsProblem(err, openapi.ProblemLosesData): // the volume has changed since the checks
		return losesDataf("%w", err)
	case deletes && openapi.IsProblem(err, openapi.ProblemJobConflict): // it stops each deletion
		return err
	case err == nil, isRefusal(err):
		return o.withoutJob(ctx)
	}
	return err
}

func (o *caller) withoutJob(ctx context.Context) error {
	_, err := o.work(ctx, nil)
	return err
}

// isInCommand reports whether a command, alive or not, has the volume's log. No job gets an owner meanwhile.
func isInCommand(v *openapi.Volume) bool {
	return v.Log.Writer != nil && v.Log.Writer.Name == apicall.CommandWriter
}

// isRefusal reports whether a request has certainly had no effect.
func isRefusal(err error) bool {
	_, answered := errors.AsType[*openapi.ProblemError](err)
	return answered && !gateway.IsUnreachable(err) || errors.Is(err, apiclient.ErrNoJobs)
}

// isGone reports whether a request has failed because the volume no longer exists.
func (o *caller) isGone(ctx context.Context, err error) bool {
	if !openapi.IsProblem(err, openapi.ProblemNotFound) {
		return false
	}
	_, err = o.Find(ctx, o.request.Volume)
	return openapi.IsProblem(err, openapi.ProblemNotFound)
}

// outlasting returns a context that ends a moment after ctx.
func outlasting(ctx context.Context) (context.Context, context.CancelFunc) {
	longer, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() { _ = wait.Sleep(longer, afterInterruption); cancel(context.Cause(ctx)) })
	return longer, func() { stop(); cancel(nil) }
}

// start creates the job. It waits for the answer even after an interruption: an agent would do a
// job that its creator does not know of.
func (o *caller) start(ctx context.Context) (*openapi.Job, error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	asking, cancel := outlasting(ctx)
	defer cancel()
	r := o.request
	r.ByCaller = true
	job, err := apiclient.NewVolumes(o.API, nil).Start(asking, r)
	if job != nil {
		return job, nil
	}
	if !isRefusal(err) {
		o.say("a job may have been created, and then goes on: see `graven job ls --unfinished`")
	}
	return nil, err
}

// own claims the job, and does the operation under that claim.
func (o *caller) own(ctx context.Context, job *openapi.Job) error {
	var ran, lost bool
	var failed error
	r := o.m.commandClaim(job.JobID, string(job.Kind))
	r.WaitSeconds = turnSeconds
	after, err := owner.One(ctx, o.API, r, func(working context.Context, c *owner.Claim) (result *openapi.JobResult, _ error) {
		defer o.under(c)()
		result, failed = o.work(working, c.Job)
		ran, lost = true, working.Err() != nil || openapi.IsProblem(failed, openapi.ProblemJobLost)
		if failed == nil {
			result.Warnings = o.Feedback.Warnings()
		}
		return result, verdictOf(ctx, job.Kind, failed)
	})
	switch {
	case ran && failed == nil:
		return nil
	case ran && ctx.Err() != nil:
		o.interrupted(ctx, job, after)
		return failed
	case !ran:
		return o.unclaimed(ctx, job)
	case after == nil:
		o.sayFate(job, nil)
		return failed
	case after.Problem != nil && lost:
		return err
	case after.Problem != nil:
		return failed
	}
	return o.follow(ctx, after) // the claim has expired
}

// under makes the operation's requests and feedback part of a claim, until restore is called.
func (o *caller) under(c *owner.Claim) (restore func()) {
	api, sink := o.API, o.Feedback
	notify, progress := sink.Notify, sink.Progress
	o.API = c.API
	sink.Notify = func(n feedback.Notice) {
		if c.Notify(n); notify != nil {
			notify(n)
		}
	}
	sink.Progress = func(p feedback.Progress) {
		if c.Progress(p); progress != nil {
			progress(p)
		}
	}
	return func() { o.API, sink.Notify, sink.Progress = api, notify, progress }
}

// verdictOf decides what an operation's error means for its job. A job whose caller reports an
// error must not go on unnoticed, so it never waits for a second attempt.
func verdictOf(ctx context.Context, kind openapi.JobKind, err error) error {
	switch classify(ctx, &err); {
	case err == nil:
		return nil
	case ctx.Err() == nil:
		return owner.Fail(problemOf(err), err)
	case kind == openapi.JobMove: // the volume's record has both stores until an owner completes the move
		return owner.Wait(err, false)
	}
	return owner.Stop(errors.New("the job's command was interrupted, so its work may be done wholly, partly or not at all"))
}

// interrupted ends a job that was given back if no other owner can take it, and says what has become of the job.
func (o *caller) interrupted(ctx context.Context, job, after *openapi.Job) {
	ctx, cancel := outlasting(ctx)
	defer cancel()
	if after != nil && !apiclient.JobEnded(after) {
		if after, _ = o.jobs.Get(ctx, job.JobID); after != nil && after.NeedsOwner { // nil if no server answers
			after, _ = o.jobs.Cancel(ctx, job.JobID, true)
		}
	}
	o.sayFate(job, after)
}

// unclaimed withdraws a job whose turn has not come, and does the operation without a job.
func (o *caller) unclaimed(ctx context.Context, job *openapi.Job) error {
	asking, cancel := outlasting(ctx)
	defer cancel()
	after, err := o.jobs.Cancel(asking, job.JobID, ctx.Err() != nil) // an interrupted claim may have been granted
	switch {
	case ctx.Err() != nil:
		o.sayFate(job, after)
		return context.Cause(ctx)
	case err == nil:
		return o.withoutJob(ctx)
	case openapi.IsProblem(err, openapi.ProblemConflict): // another owner has begun
		return o.follow(ctx, job)
	}
	o.sayFate(job, nil)
	return err
}

// follow waits for a job of the operation that this process does not own, and does the job if no other owner can.
func (o *caller) follow(ctx context.Context, job *openapi.Job) error {
	last, err := o.follower().Follow(ctx, job.JobID, nil)
	switch {
	case last == nil || !apiclient.JobEnded(last):
		o.sayFate(job, last)
		return err
	case last.State == openapi.JobDone:
		return o.takeResult(ctx, last)
	}
	return apiclient.JobError(last)
}

// takeResult completes the operation with a job that another owner has done.
func (o *caller) takeResult(ctx context.Context, job *openapi.Job) error {
	if job.Result == nil {
		job.Result = &openapi.JobResult{}
	}
	for _, warning := range job.Result.Warnings {
		if spec.NamesHostRisk(warning) { // a result does not tell warnings from notes
			o.Feedback.Warnf("%s", warning)
		} else {
			o.Feedback.Notef("%s", warning)
		}
	}
	if o.adopt == nil {
		return nil
	}
	return o.adopt(ctx, job)
}

// sayFate says whether a job goes on without this process. now is nil if the job's state is unknown.
func (o *caller) sayFate(job, now *openapi.Job) {
	switch id := job.JobID; {
	case now == nil:
		o.say("job " + id + " may go on: see `graven job show " + id + "`")
	case apiclient.JobEnded(now):
		o.say("job " + id + " has ended, and does not go on")
	case now.NeedsOwner:
		o.say("job " + id + " waits for an owner: `graven job wait " + id + "` continues it")
	default:
		o.say("job " + id + " goes on: `graven job wait " + id + "` waits for it")
	}
}

// say sends a note that is no warning of the result.
func (o *caller) say(text string) { o.Feedback.Waiting(text) }
