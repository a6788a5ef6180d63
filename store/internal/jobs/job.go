package jobs

import (
	"encoding/json"
	"errors"
	"time"

	"github.com/gravenio/graven/store/internal/schema"
)

// Limits on jobs.
const (
	// MaxJobs limits the unfinished jobs of a cluster, and again the finished jobs that are kept.
	MaxJobs = 10_000
	// MaxVolumeJobs limits the unfinished jobs of one volume.
	MaxVolumeJobs = 256
	// JobClaimTTL is how long a claim lasts after its owner's last report.
	JobClaimTTL = 10 * time.Second

	// MaxClientJobs limits the unfinished jobs of a client that is no admin, so that it can't stop all others.
	MaxClientJobs = MaxJobs / 4
	// MaxJobVolumes limits the volumes of one job.
	MaxJobVolumes = 16
	// jobTTL is how long a finished job is kept, at least.
	jobTTL = 24 * time.Hour
	// callerTime is how long a job is reserved for a creator that wants to claim it.
	callerTime = 10 * time.Second
	// MaxLostOwners is how many claims on a job may expire. A job that crashes its owner would
	// otherwise crash agents for ever.
	MaxLostOwners = 10
)

// Errors of jobs.
var (
	// ErrJobConflict: another job of the volume has not ended; see JobError.
	ErrJobConflict = errors.New("store: another job has not ended")
	// ErrJobLost: the caller's claim on the job has ended.
	ErrJobLost = errors.New("store: the caller does not own the job")
	// ErrJobsUnavailable: the volume's gateway takes no such job, or etcd has just been restored.
	ErrJobsUnavailable = errors.New("store: jobs are unavailable")
	// ErrTooManyJobs: the cluster or the volume has too many unfinished jobs.
	ErrTooManyJobs = errors.New("store: too many jobs")
	// ErrLosesData: the job would destroy data, and the request does not allow that.
	ErrLosesData = errors.New("store: the job would lose data")
)

// JobError names the job that is in the way of a request.
type JobError struct {
	JobID string
	Text  string
	Err   error
}

func (e *JobError) Error() string { return e.Text }

// Unwrap returns ErrJobConflict, or an InUseError for a volume that the job has locked.
func (e *JobError) Unwrap() error { return e.Err }

// JobState is the state of a job.
type JobState string

// The states of a job. The last three are final.
const (
	JobWaiting   JobState = "waiting"
	JobRunning   JobState = "running"
	JobDone      JobState = "done"
	JobFailed    JobState = "failed"
	JobCancelled JobState = "cancelled"
)

// Ended reports whether the state is final.
func (s JobState) Ended() bool { return s != JobWaiting && s != JobRunning }

// The problems with which the store itself ends jobs, as the API names them.
const (
	problemFailed    = "job-failed"
	problemCancelled = "job-cancelled"
	problemExpired   = "job-expired"
	problemUnknown   = "outcome-unknown"
)

// Job is a change of a volume, which the volume's gateway, an agent or a command carries out.
type Job struct {
	JobID   string
	Kind    string
	State   JobState
	Volumes []schema.JobVolume
	Origin  *schema.JobVolume // of a clone
	Creator string
	// CreatorGroups and CreatorIsAdmin are the rights of the creator.
	CreatorGroups  []string
	CreatorIsAdmin bool
	// Owner and WaitsFor are texts for users.
	Owner, WaitsFor string
	// OwnerRole is "agent", "gateway" or "command", or "" if the job's record lacks it.
	// OwnerHost and OwnerPID are as in the owner's claim.
	OwnerRole, OwnerHost string
	OwnerPID             int
	// NeedsOwner says that no agent or gateway can take the job.
	NeedsOwner bool
	Attempts   int
	Cancelling bool
	// Request, Progress, Notices and Result are as the job's creator and its owners have passed them.
	Request, Progress, Notices, Result json.RawMessage
	// Problem is the last part of a problem type of the API; "" unless the job has failed or was cancelled.
	Problem, Detail               string
	CreatedAt, StartedAt, EndedAt time.Time
	// Repeated says, in the result of CreateJob, that an earlier request has created the job.
	Repeated bool

	created int64 // the revision of its creation, in the result of CreateJob
}

// publicJob returns the public form of a job, without the reason why it waits.
func publicJob(id string, rec *schema.JobRecord, owned bool) Job {
	state := JobState(rec.Outcome)
	switch {
	case state != "":
	case owned:
		state = JobRunning
	default:
		state = JobWaiting
	}
	return Job{
		JobID: id, Kind: rec.Kind, State: state, Volumes: rec.Volumes, Origin: rec.Origin, Creator: rec.Creator.Name, Owner: rec.Owner,
		OwnerRole: rec.OwnerRole, OwnerHost: rec.OwnerHost, OwnerPID: rec.OwnerPID,
		Attempts: rec.Attempts, Cancelling: rec.Cancelling && !state.Ended(),
		Request: rec.Request, Progress: rec.Progress, Notices: rec.Notices, Result: rec.Result, Problem: rec.Problem, Detail: rec.Detail,
		CreatorGroups: rec.Creator.Groups, CreatorIsAdmin: rec.Creator.Admin,
		CreatedAt: rec.CreatedAt, StartedAt: rec.StartedAt, EndedAt: rec.EndedAt,
	}
}
