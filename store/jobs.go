package store

import (
	"context"

	"github.com/gravenio/graven/store/internal/jobs"
	"github.com/gravenio/graven/store/internal/schema"
)

// Limits on jobs.
const (
	// MaxJobs limits the unfinished jobs of a cluster, and again the finished jobs that are kept.
	MaxJobs = jobs.MaxJobs
	// MaxVolumeJobs limits the unfinished jobs of one volume.
	MaxVolumeJobs = jobs.MaxVolumeJobs
	// JobClaimTTL is how long a claim lasts after its owner's last report.
	JobClaimTTL = jobs.JobClaimTTL
)

// Errors of jobs.
var (
	// ErrJobConflict: another job of the volume has not ended; see JobError.
	ErrJobConflict = jobs.ErrJobConflict
	// ErrJobLost: the caller's claim on the job has ended.
	ErrJobLost = jobs.ErrJobLost
	// ErrJobsUnavailable: the volume's gateway takes no such job, or etcd has just been restored.
	ErrJobsUnavailable = jobs.ErrJobsUnavailable
	// ErrTooManyJobs: the cluster or the volume has too many unfinished jobs.
	ErrTooManyJobs = jobs.ErrTooManyJobs
	// ErrLosesData: the job would destroy data, and the request does not allow that.
	ErrLosesData = jobs.ErrLosesData
)

// JobError names the job that is in the way of a request.
type JobError = jobs.JobError

// JobState is the state of a job.
type JobState = jobs.JobState

// The states of a job. The last three are final.
const (
	JobWaiting   = jobs.JobWaiting
	JobRunning   = jobs.JobRunning
	JobDone      = jobs.JobDone
	JobFailed    = jobs.JobFailed
	JobCancelled = jobs.JobCancelled
)

// JobVolume is a volume of a job, and the job's snapshot of that volume.
type JobVolume = schema.JobVolume

// Job is a change of a volume, which the volume's gateway, an agent or a command carries out.
type Job = jobs.Job

// JobAgents returns how many agents have offered to take jobs.
func (v *View) JobAgents() int {
	return v.jobs.JobAgents()
}

// ClaimJobRequest asks for a job.
type ClaimJobRequest = jobs.ClaimJobRequest

// JobClaim is a job that the caller owns.
type JobClaim = jobs.JobClaim

// ClaimJob makes the caller the owner of a job. It looks at least once, and waits for a job until
// until is closed or ctx ends; then it returns nil.
//
// Errors: ErrInvalid; ErrNotFound, for JobID; ErrForeignLog; ErrForeignDaemon; ErrUnavailable.
func (s *Store) ClaimJob(ctx context.Context, r ClaimJobRequest, until <-chan struct{}) (*JobClaim, error) {
	return s.jobs.ClaimJob(ctx, r, until)
}

// CreateJobRequest creates a job.
type CreateJobRequest = jobs.CreateJobRequest

// CreateJob records a job. A repetition with the same idempotency key returns the same job,
// unless that job is an import that has failed: its bytes have to be sent again.
//
// Errors: ErrInvalid; ErrNotFound; ErrForeignLog; ErrNameTaken; ErrLosesData; ErrPrecondition;
// ErrJobConflict, as a JobError; ErrLogInUse and ErrOtherHost for an exclusive job;
// ErrJobsUnavailable; ErrTooManyJobs; ErrConflict; ErrIdempotencyMismatch; ErrUnavailable.
func (s *Store) CreateJob(ctx context.Context, r CreateJobRequest) (*Job, error) {
	return s.jobs.CreateJob(ctx, r)
}

// CancelJob cancels a job that has not begun, and asks the owner of a job that can stop at any point
// to stop. With abandon it also ends any other job, whose outcome is then unknown.
//
// Errors: ErrInvalid; ErrNotFound; ErrForeignLog; ErrConflict if the job has begun, or has ended in
// another way; ErrUnavailable.
func (s *Store) CancelJob(ctx context.Context, id string, abandon bool) (job *Job, err error) {
	return s.jobs.CancelJob(ctx, id, abandon)
}

// ReadJob returns a job as etcd has it now. Errors: ErrInvalid; ErrNotFound; ErrUnavailable.
func (s *Store) ReadJob(ctx context.Context, id string) (*Job, error) {
	return s.jobs.ReadJob(ctx, id)
}

// JobReport is what an owner says about its job.
type JobReport = jobs.JobReport

// ReportJob renews a claim, gives the job back, or ends the job. A repeated final report changes nothing.
// If the result of a renewal has WaitsFor, the volume has become unavailable, and the owner should give the job back.
//
// Errors: ErrInvalid; ErrJobLost; ErrConflict; ErrUnavailable.
func (s *Store) ReportJob(ctx context.Context, id string, r JobReport) (job *Job, err error) {
	return s.jobs.ReportJob(ctx, id, r)
}

// JobScope is a claim that was valid when a request named it.
type JobScope = jobs.JobScope

// JobScope checks that the caller owns a job by this claim.
//
// Errors: ErrInvalid; ErrJobLost; ErrUnavailable.
func (s *Store) JobScope(ctx context.Context, jobID, claimID string) (*JobScope, error) {
	return s.jobs.JobScope(ctx, jobID, claimID)
}

// VolumeVersion is what the precondition of a job can ask of a volume.
type VolumeVersion = jobs.VolumeVersion

// NoteUpload records the digest of the whole body that an import job has received, for as long as
// an idempotency key lasts.
//
// Errors: ErrUnavailable.
func (s *Store) NoteUpload(ctx context.Context, jobID, digest string) error {
	return s.jobs.NoteUpload(ctx, jobID, digest)
}

// UploadDigest returns what NoteUpload has recorded, or "".
//
// Errors: ErrUnavailable.
func (s *Store) UploadDigest(ctx context.Context, jobID string) (string, error) {
	return s.jobs.UploadDigest(ctx, jobID)
}

// Job returns the job with this ID, and false if there is none.
func (v *View) Job(id string) (Job, bool) {
	return v.jobs.Job(id)
}

// AwaitJob returns when a job has ended or is gone, or when ctx ends.
func (v *View) AwaitJob(ctx context.Context, job *Job) {
	v.jobs.AwaitJob(ctx, job)
}

// JobFilter selects jobs.
type JobFilter = jobs.JobFilter

// Jobs returns up to n jobs before the one with this ID ("" for the first page), the newest first,
// and the revision.
func (v *View) Jobs(last string, n int, f JobFilter) (out []Job, _ int64) {
	return v.jobs.Jobs(last, n, f)
}

// CountJobs counts the unfinished jobs. A job that needs an owner is not counted as waiting.
func (v *View) CountJobs() (running, waiting, needOwner int64) {
	return v.jobs.CountJobs()
}
