package volumecmd

import (
	"context"
	"errors"

	"github.com/spf13/pflag"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/cmd/graven/internal/jobcmd"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage"
)

// jobFlags are the flags of a command that can leave its work to a job.
type jobFlags struct{ noWait bool }

func (j *jobFlags) register(f *pflag.FlagSet) {
	f.BoolVar(&j.noWait, "no-wait", false, "leave the work to a job, print the job, and return")
}

// run creates a job, and returns it when it is done. With --no-wait, run prints the job and returns nil.
func (j *jobFlags) run(ctx context.Context, a *ui.App, m *manage.Manager, r openapi.JobRequest) (*openapi.Job, error) {
	job, err := jobcmd.Start(ctx, a, r)
	switch {
	case openapi.IsProblem(err, openapi.ProblemNameTaken):
		return nil, fault.WithHint(err, "choose another name")
	case errors.Is(err, apiclient.ErrNoJobs):
		return nil, fault.WithHint(err, "most commands work without --no-wait")
	case openapi.IsProblem(err, openapi.ProblemNotFound) && (r.From != nil || r.Kind == openapi.JobDeleteSnapshot):
		return nil, fault.WithHint(err, "`graven volume ls` lists the volumes, and `graven volume snapshot ls VOLUME` their snapshots")
	case err != nil && fault.HasHint(err):
		return nil, err
	case err != nil:
		return nil, apicall.VolumeHint(err)
	case j.noWait:
		return nil, jobcmd.ShowStarted(a, job)
	}
	return jobcmd.Await(ctx, a, m, job.JobID)
}

// leave creates and prints the job of a command with --no-wait.
func (j *jobFlags) leave(ctx context.Context, a *ui.App, r openapi.JobRequest) error {
	_, err := j.run(ctx, a, nil, r)
	return err
}

// errLeftToJob ends an operation after its checks and its question, when a job is to do the rest.
var errLeftToJob = errors.New("the work is left to a job")

// confirmed returns what the Confirm function of an operation returns, given the user's answer.
func (j *jobFlags) confirmed(answer error) error {
	if answer == nil && j.noWait {
		return errLeftToJob
	}
	return answer
}
