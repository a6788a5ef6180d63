package manage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/jobkind"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/replog/logopen"
	"github.com/gravenio/graven/volume/gateway"
	"github.com/gravenio/graven/volume/gateway/serving"
	"github.com/gravenio/graven/volume/internal/feedback"
	"github.com/gravenio/graven/volume/manage/internal/owner"
)

// job is a job that this process does. The requests of its Manager name the claim, and the
// Manager's feedback is also part of the job's reports.
type job struct {
	*Manager
	Job      *openapi.Job
	request  openapi.JobRequest
	volume   openapi.JobVolume // the first
	deadline time.Time         // of a snapshot; zero if there is none
	gateway  *gateway.Gateway  // nil unless the owner is the volume's gateway

	copyOf string // see withholdPolicies
}

// again reports whether an earlier owner may have done the job, or a part of it.
func (j *job) again() bool { return j.Job.Attempts > 1 }

// RunJob claims a job, and does it in this process. A command calls it for a job that no agent or
// gateway can take. RunJob returns the job as the control plane has it afterwards, with an error if
// the job has failed or was cancelled. The job is unfinished if it has another owner, or has to wait.
// If ctx ends, the job waits for its next owner. If this host can't reach a store that the job needs,
// RunJob leaves the job alone, and returns an error of the problem type store-unreachable.
func (m *Manager) RunJob(ctx context.Context, jobID string) (_ *openapi.Job, err error) {
	defer classify(ctx, &err)
	found, err := apiclient.NewJobs(m.cluster.API).Get(ctx, jobID)
	if err != nil {
		return nil, err
	}
	if apiclient.JobEnded(found) {
		return found, apiclient.JobError(found)
	}
	if name := found.Request.Target; name != "" && !found.Cancelling {
		if _, err := m.targets.Read(name); err != nil {
			return found, unreachable(ctx, "the target "+name, err)
		}
	}
	if err := reachStores(ctx, m.begin(), found); err != nil {
		return found, err
	}
	r := m.commandClaim(jobID, append(jobkind.Names(), jobkind.Undo, jobkind.Guest)...)
	return owner.One(ctx, m.cluster.API, r, func(ctx context.Context, c *owner.Claim) (*openapi.JobResult, error) {
		return m.doJob(ctx, c, &gateway.Owner{Name: "command"}, nil)
	})
}

// process returns this process as a job's owner.
func (m *Manager) process(role string) apicall.Process {
	return apicall.Process{Role: role, Host: m.cluster.Hostname, PID: os.Getpid()}
}

// commandClaim returns the request with which a command claims a job.
func (m *Manager) commandClaim(jobID string, kinds ...string) openapi.ClaimJobRequest {
	p := m.process(apicall.RoleCommand)
	return openapi.ClaimJobRequest{JobID: jobID, Kinds: kinds, Owner: p.String(), Host: p.Host, PID: int32(p.PID)}
}

// takeServedJobs does the jobs and the downloads of a volume that this process serves, until ctx ends.
func (m *Manager) takeServedJobs(ctx context.Context, g *gateway.Gateway) {
	quiet := m.WithFeedback(nil, nil)                    // the feedback is for the job's creator
	reaches := cmp.Or(g.Owner, &gateway.Owner{}).Reaches // an agent's gateway uses only the agent's places
	loop := &owner.Loop{
		API: m.cluster.API, Logger: m.cluster.Logger,
		Request: openapi.ClaimJobRequest{
			Owner: m.process(apicall.RoleGateway).String(), VolumeID: g.Record.VolumeID, WriterID: g.WriterID(),
		},
		// The control plane hands out one short and one long job at a time.
		Lanes: []owner.Lane{{Kinds: servedKinds(), Slots: 3}},
		Work: func(ctx context.Context, c *owner.Claim) (*openapi.JobResult, error) {
			return quiet.doJob(ctx, c, &gateway.Owner{Serves: true, Reaches: reaches}, g)
		},
	}
	defer wait.Background(ctx, func(ctx context.Context) {
		who := openapi.ClaimTransferRequest{VolumeID: g.Record.VolumeID, WriterID: g.WriterID()}
		m.sendDownloads(ctx, &gateway.Owner{Serves: true, Reaches: reaches, Listen: g.ListenNear}, who, gatewayDownloads)
	})()
	loop.Run(ctx)
}

// doJob does a claimed job. g is nil unless this process serves the job's volume.
func (m *Manager) doJob(ctx context.Context, c *owner.Claim, as *gateway.Owner, g *gateway.Gateway) (*openapi.JobResult, error) {
	run, known := jobFuncs()[c.Job.Kind]
	if !known || len(c.Job.Volumes) == 0 {
		return nil, fmt.Errorf("this release can't do a job of the kind %q with %d volumes", c.Job.Kind, len(c.Job.Volumes))
	}
	own := &Manager{cluster: m.cluster, targets: m.targets, offered: m.offered, silent: m.silent}
	own.cluster.API, own.cluster.Owner = c.API, as
	own.notify = func(n feedback.Notice) {
		if c.Notify(n); m.notify != nil {
			m.notify(n)
		}
	}
	own.progress = func(p feedback.Progress) {
		if c.Progress(p); m.progress != nil {
			m.progress(p)
		}
	}
	j := &job{Manager: own, Job: c.Job, request: c.Job.Request, volume: c.Job.Volumes[0], deadline: c.Deadline, gateway: g}
	if !j.again() && c.Job.Kind == openapi.JobSnapshot { // a later owner must look whether the snapshot exists
		as.Deadline = c.Deadline
	}
	if c.Job.Cancelling {
		return nil, j.undoIfEnded(ctx, owner.Cancelled())
	}
	claimed := ctx
	ctx, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)
	if as.Once = c.Job.Kind == openapi.JobImport; !as.Once { // no other owner could continue an upload
		as.GiveUp = giveUp
	}
	result, err := run(j, ctx)
	if classify(ctx, &err); err != nil && !owner.IsDecided(err) {
		result, err = nil, j.verdictOn(err, as)
	}
	return result, j.undoIfEnded(claimed, err)
}

// verdictOn decides whether the job fails with an error, or waits for its next owner.
func (j *job) verdictOn(err error, as *gateway.Owner) error {
	kind := jobkind.Of(j.Job.Kind)
	switch unnamed, isUnnamed := errors.AsType[*unnamedError](err); {
	case isUnnamed && kind.Served && unnamed.asGiven != j.request.Store:
		// the gateway that was to do the work has stopped
		return owner.Wait(err, kind.Opens && !as.HasOpened())
	case errors.Is(err, serving.ErrGone) && errors.Is(err, ErrInUse): // another cluster has adopted the volume
	case gateway.IsTakenOver(err), errors.Is(err, ErrInUse), logopen.LacksReplicas(err),
		errors.Is(err, gateway.ErrStalled):
		return owner.Wait(err, kind.Opens && !as.HasOpened())
	case isPassing(err):
		return owner.Wait(err, false)
	}
	return owner.Fail(problemOf(err), withNames(err, j.Job))
}

// namedError is an error with names in place of the IDs by which a job finds its volumes and snapshots.
type namedError struct {
	error
	names *strings.Replacer
}

func (e *namedError) Error() string { return e.names.Replace(e.error.Error()) }
func (e *namedError) Unwrap() error { return e.error }

func withNames(err error, job *openapi.Job) error {
	all, pairs := slices.Clone(job.Volumes), []string(nil)
	if job.Origin != nil {
		all = append(all, *job.Origin)
	}
	for _, v := range all {
		if pairs = append(pairs, "volume "+v.VolumeID, "volume "+v.Name); v.SnapshotID != "" {
			pairs = append(pairs, "snapshot "+v.SnapshotID, "snapshot "+v.Snapshot)
		}
	}
	return &namedError{err, strings.NewReplacer(pairs...)}
}

// isPassing reports whether a job may succeed when it is repeated, without the help of its creator.
func isPassing(err error) bool {
	for _, t := range []openapi.ProblemType{openapi.ProblemGatewaySilent, openapi.ProblemNotServed, openapi.ProblemRateLimited, openapi.ProblemJobLost} {
		if openapi.IsProblem(err, t) {
			return true
		}
	}
	return fault.Declares(err, ErrUnavailable) || errors.Is(err, ErrFenced) || errors.Is(err, context.DeadlineExceeded)
}

// problemOf returns the type of problem for the error of an operation.
func problemOf(err error) openapi.ProblemType {
	for _, one := range []struct {
		kind    error
		problem openapi.ProblemType
	}{
		{ErrInvalid, openapi.ProblemInvalidRequest},
		{ErrNotFound, openapi.ProblemNotFound},
		{ErrExists, openapi.ProblemNameTaken},
		{ErrLosesData, openapi.ProblemLosesData},
		{ErrFull, openapi.ProblemStoreFull},
		{ErrDamaged, openapi.ProblemVolumeDamaged},
	} {
		if fault.Declares(err, one.kind) {
			return one.problem
		}
	}
	for _, t := range []openapi.ProblemType{
		openapi.ProblemQuotaExceeded, openapi.ProblemNoPlacement, openapi.ProblemConflict, openapi.ProblemKeyUnusable,
	} {
		if openapi.IsProblem(err, t) {
			return t
		}
	}
	return openapi.ProblemJobFailed
}
