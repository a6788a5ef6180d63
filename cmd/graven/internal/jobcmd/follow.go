package jobcmd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/jobkind"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage"
	"github.com/gravenio/graven/volume/manage/jobclient"
)

// Start creates a job, with If-Match if the job is exclusive. It does not wait.
func Start(ctx context.Context, a *ui.App, r openapi.JobRequest) (*openapi.Job, error) {
	api, err := a.Client()
	if err != nil {
		return nil, err
	}
	job, err := apiclient.NewVolumes(api, nil).Start(ctx, r)
	switch {
	case job != nil:
		return job, apiclient.JobError(job)
	case ctx.Err() != nil:
		return nil, fault.WithHint(context.Cause(ctx), "the job may have been created, and then goes on: see `graven job ls --unfinished`")
	}
	return nil, err
}

// StartOrJoin is Start, but returns the volume's unfinished job if that job is in the way and has the same kind.
func StartOrJoin(ctx context.Context, a *ui.App, r openapi.JobRequest) (*openapi.Job, error) {
	job, err := Start(ctx, a, r)
	p, ok := errors.AsType[*openapi.ProblemError](err)
	if job != nil || !ok || p.Problem.Type != openapi.ProblemJobConflict {
		return job, err
	}
	api, cerr := a.Client()
	if cerr != nil {
		return nil, cerr
	}
	if other, gerr := apiclient.NewJobs(api).Get(ctx, p.Problem.JobID); gerr == nil && other.Kind == r.Kind {
		ui.Note(a.Err, "note: waiting for the earlier job %s, which keeps its settings", other.JobID)
		return other, nil
	}
	return nil, err
}

// ShowStarted prints a job for which the command does not wait.
func ShowStarted(a *ui.App, job *openapi.Job) error {
	if err := show(a, job); err != nil {
		return err
	}
	switch {
	case job.NeedsOwner:
		ui.Note(a.Err, "warning: no agent or gateway can take the job: run `graven job wait %s` on a host that reaches the volume's store", job.JobID)
	case !apiclient.JobEnded(job) && a.Output != ui.OutputJSON:
		ui.Note(a.Err, "\n`graven job wait %s` waits for the job.", job.JobID)
	}
	return nil
}

// Owner does a job in this process. *manage.Manager implements it.
type Owner interface {
	RunJob(ctx context.Context, jobID string) (*openapi.Job, error)
}

// Await waits until a job is done, and shows its notices and its progress. If the job needs an
// owner, Await passes it to owner. If ctx ends, the error's hint says that the job goes on.
func Await(ctx context.Context, a *ui.App, owner Owner, id string) (*openapi.Job, error) {
	api, err := a.Client()
	if err != nil {
		return nil, err
	}
	f := &follower{app: a, owner: owner, progress: a.ProgressLines(), said: map[string]bool{}}
	job, err := jobclient.Follower{API: api, Run: f.run, Show: f.show, Waited: f.waited}.Follow(ctx, id, nil)
	if ctx.Err() != nil && job != nil && !apiclient.JobEnded(job) {
		job = latest(ctx, api, job)
	}
	switch {
	case err == nil:
		return job, nil
	case job != nil && apiclient.JobEnded(job):
		return nil, fault.DefaultHint(err, "`graven job show "+id+"` shows the job")
	case ctx.Err() != nil && job != nil && job.NeedsOwner:
		return nil, fault.WithHint(context.Cause(ctx), "the job waits for an owner: `graven job wait %s` continues it, and `%s` ends it", id, cancelCommand(job))
	case ctx.Err() != nil && job != nil:
		return nil, fault.WithHint(context.Cause(ctx), "the job goes on: `graven job wait %s` waits for it, and `%s` ends it", id, cancelCommand(job))
	case ctx.Err() != nil:
		return nil, fault.WithHint(context.Cause(ctx), "the job goes on: `graven job wait %s` waits for it", id)
	}
	return nil, explain(err)
}

// cancelCommand returns the command that ends a job in its present state.
func cancelCommand(j *openapi.Job) string {
	if j.Attempts == 0 || jobkind.Of(j.Kind).Stoppable {
		return "graven job cancel " + j.JobID
	}
	return "graven job cancel " + j.JobID + " --abandon"
}

// follower shows what the owners of a job report.
type follower struct {
	app      *ui.App
	owner    Owner
	progress func(manage.Progress)
	step     manage.Step     // whose line is shown, or ""
	said     map[string]bool // notices
}

// run tries to do the job here. A command that can't goes on waiting for another owner.
func (f *follower) run(ctx context.Context, id string) (*openapi.Job, error) {
	job, err := f.owner.RunJob(ctx, id)
	switch {
	case job != nil && apiclient.JobEnded(job):
	case openapi.IsProblem(err, openapi.ProblemForbidden), openapi.IsProblem(err, openapi.ProblemForeignLog):
		return job, jobclient.ErrNotOwner
	case job != nil && openapi.IsProblem(err, openapi.ProblemStoreUnreachable):
		const text = "%s. The job waits: run `graven job wait %s` on a host that reaches the store, or `%s`"
		f.say(manage.LevelNote, fmt.Sprintf(text, err, id, cancelCommand(job)))
		return job, nil
	}
	return job, err
}

// latest returns a job as it is after an interruption. A job that this command has just given back may need an owner.
func latest(ctx context.Context, api *openapi.ClientWithResponses, last *openapi.Job) *openapi.Job {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	if now, err := apiclient.NewJobs(api).Get(ctx, last.JobID); err == nil && !apiclient.JobEnded(now) {
		return now
	}
	return last
}

func (f *follower) show(j *openapi.Job) {
	f.showNotices(j)
	f.showProgress(j)
}

func (f *follower) waited(j *openapi.Job) {
	if j != nil {
		f.showNotices(j)
	}
	f.endLine()
}

func (f *follower) showNotices(j *openapi.Job) {
	levels := map[string]manage.Level{"info": manage.LevelInfo, "note": manage.LevelNote, "warning": manage.LevelWarning}
	for _, n := range j.Notices {
		f.say(levels[n.Level], n.Text)
	}
}

// say shows a notice, unless it has been shown.
func (f *follower) say(level manage.Level, text string) {
	if !f.said[text] {
		f.said[text] = true
		f.endLine()
		f.app.Notify(manage.Notice{Level: level, Text: ui.Printable(text)})
	}
}

func (f *follower) showProgress(j *openapi.Job) {
	p := manage.Progress{Step: manage.StepWait, Text: ui.JobNote(j)}
	if p.Text == "" {
		return
	}
	if at := j.Progress; j.State == openapi.JobRunning && at != nil {
		p.Step, p.Done, p.Left = manage.Step(at.Step), at.Done, max(0, at.Total-at.Done)
	}
	if p.Step != f.step {
		f.endLine()
	}
	f.step = p.Step
	f.progress(p)
}

func (f *follower) endLine() {
	if f.step != "" {
		f.progress(manage.Progress{Step: f.step, Ended: true})
		f.step = ""
	}
}
