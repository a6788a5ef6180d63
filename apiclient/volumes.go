package apiclient

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/gravenio/graven/internal/volumes/jobkind"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
)

// Volumes changes volumes through the API alone: the volume's gateway or an agent does the work.
// It is safe for concurrent use.
//
// Each method creates a job, waits for its end, and returns the job, whose Result has the outcome
// and the warnings. A refusal or a failure is an *openapi.ProblemError. If ctx ends first, the job
// goes on: the method returns it with the context's error, for [Jobs.Wait] or [Jobs.Cancel].
// Volumes and snapshots are named by their names or IDs. [Volumes.Run] takes all options.
type Volumes struct {
	api      *openapi.ClientWithResponses
	jobs     *Jobs
	progress func(*openapi.Job)
}

// NewVolumes returns the volumes of the cluster that api addresses. Each method
// calls progress, unless nil, when its job exists, and about once a second until the job ends.
func NewVolumes(api *openapi.ClientWithResponses, progress func(*openapi.Job)) *Volumes {
	return &Volumes{api, NewJobs(api), progress}
}

// Create creates an empty volume in the cluster's default store. size is a multiple of 4 KiB.
func (v *Volumes) Create(ctx context.Context, name string, size int64) (*openapi.Job, error) {
	return v.Run(ctx, openapi.JobRequest{Kind: openapi.JobCreate, Volume: name, SizeBytes: size})
}

// Clone creates a volume as a copy-on-write clone of another volume's snapshot.
func (v *Volumes) Clone(ctx context.Context, name, origin, snapshot string) (*openapi.Job, error) {
	return v.Run(ctx, openapi.JobRequest{Kind: openapi.JobClone, Volume: name, From: &openapi.SnapshotOf{Volume: origin, Snapshot: snapshot}})
}

// Snapshot takes a snapshot, also while the volume is served.
func (v *Volumes) Snapshot(ctx context.Context, volume, name string) (*openapi.Job, error) {
	return v.Run(ctx, openapi.JobRequest{Kind: openapi.JobSnapshot, Volume: volume, Snapshot: name})
}

// SnapshotGroup takes a snapshot with one name of each of up to 16 volumes. The snapshots are
// crash-consistent together.
func (v *Volumes) SnapshotGroup(ctx context.Context, volumes []string, name string) (*openapi.Job, error) {
	return v.Run(ctx, openapi.JobRequest{Kind: openapi.JobSnapshot, Volumes: volumes, Snapshot: name})
}

// DeleteSnapshot permanently deletes a snapshot. Its clones stay.
func (v *Volumes) DeleteSnapshot(ctx context.Context, volume, snapshot string) (*openapi.Job, error) {
	return v.Run(ctx, openapi.JobRequest{Kind: openapi.JobDeleteSnapshot, Volume: volume, Snapshot: snapshot})
}

// Rollback returns an idle volume to a snapshot. All later writes are lost.
func (v *Volumes) Rollback(ctx context.Context, volume, snapshot string) (*openapi.Job, error) {
	return v.Run(ctx, openapi.JobRequest{Kind: openapi.JobRollback, Volume: volume, Snapshot: snapshot})
}

// RollbackGroup returns up to 16 idle volumes to their snapshots with one name. All later writes
// are lost. No gateway can open any of the volumes before the job has ended.
func (v *Volumes) RollbackGroup(ctx context.Context, volumes []string, snapshot string) (*openapi.Job, error) {
	return v.Run(ctx, openapi.JobRequest{Kind: openapi.JobRollback, Volumes: volumes, Snapshot: snapshot})
}

// Grow makes a volume larger, also while it is served.
func (v *Volumes) Grow(ctx context.Context, volume string, size int64) (*openapi.Job, error) {
	return v.Run(ctx, openapi.JobRequest{Kind: openapi.JobGrow, Volume: volume, SizeBytes: size})
}

// Shrink makes an idle volume smaller. All data beyond the new end is lost, except in snapshots.
func (v *Volumes) Shrink(ctx context.Context, volume string, size int64) (*openapi.Job, error) {
	return v.Run(ctx, openapi.JobRequest{Kind: openapi.JobShrink, Volume: volume, SizeBytes: size})
}

// Flatten copies the data that a clone shares, so that the clone no longer needs its origin.
func (v *Volumes) Flatten(ctx context.Context, volume string) (*openapi.Job, error) {
	return v.Run(ctx, openapi.JobRequest{Kind: openapi.JobFlatten, Volume: volume})
}

// Compact compresses or expands a volume's data now, as its option compress says, and collects its garbage.
func (v *Volumes) Compact(ctx context.Context, volume string) (*openapi.Job, error) {
	return v.Run(ctx, openapi.JobRequest{Kind: openapi.JobCompact, Volume: volume})
}

// Move moves a volume to the store with this URL, also while the volume is served.
func (v *Volumes) Move(ctx context.Context, volume, store string) (*openapi.Job, error) {
	return v.Run(ctx, openapi.JobRequest{Kind: openapi.JobMove, Volume: volume, Store: store})
}

// Check reads all objects of a volume. The job's Result lists the damaged objects.
func (v *Volumes) Check(ctx context.Context, volume string) (*openapi.Job, error) {
	return v.Run(ctx, openapi.JobRequest{Kind: openapi.JobCheck, Volume: volume})
}

// Upgrade gives an idle volume at least format 2. For format 3, call Run with FormatVersion.
func (v *Volumes) Upgrade(ctx context.Context, volume string) (*openapi.Job, error) {
	return v.Run(ctx, openapi.JobRequest{Kind: openapi.JobUpgrade, Volume: volume})
}

// Recover recovers a volume that can't be opened. If confirms is "", it changes nothing, and the
// job's Result lists the losses. A second call with that job's ID accepts these losses.
func (v *Volumes) Recover(ctx context.Context, volume, confirms string) (*openapi.Job, error) {
	return v.Run(ctx, openapi.JobRequest{Kind: openapi.JobRecover, Volume: volume, Confirms: confirms})
}

// Delete permanently deletes an idle volume. Its clones stay. Without withSnapshots, it refuses a
// volume that has snapshots.
func (v *Volumes) Delete(ctx context.Context, volume string, withSnapshots bool) (*openapi.Job, error) {
	return v.Run(ctx, openapi.JobRequest{Kind: openapi.JobDelete, Volume: volume, WithSnapshots: withSnapshots})
}

// Run creates any job, and waits for its end.
func (v *Volumes) Run(ctx context.Context, r openapi.JobRequest) (*openapi.Job, error) {
	job, err := v.Start(ctx, r)
	if err != nil {
		return nil, err
	}
	if JobEnded(job) {
		return job, JobError(job)
	}
	if v.progress != nil {
		v.progress(job)
	}
	last, err := v.jobs.Wait(ctx, job.JobID, v.progress)
	if last == nil {
		last = job
	}
	return last, err
}

// An exclusive job is requested again, a few times, if the volume's ETag was out of date.
const (
	etagAttempts = 5
	etagPause    = 100 * time.Millisecond
)

// Start creates any job, and returns it without waiting. The job may have ended already; see [JobError].
//
// An exclusive job gets the volume's ETag: a restore of etcd forgets the
// idempotency key, so without the ETag a repeated request could destroy later writes.
func (v *Volumes) Start(ctx context.Context, r openapi.JobRequest) (*openapi.Job, error) {
	if !jobkind.Of(r.Kind).NeedsETag() {
		return v.jobs.Start(ctx, r, "")
	}
	first := &r.Volume
	if r.Volumes = slices.Clone(r.Volumes); len(r.Volumes) > 0 {
		first = &r.Volumes[0]
	}
	if *first == "" {
		return v.jobs.Start(ctx, r, "") // the server names the missing member
	}
	for attempt := 1; ; attempt++ {
		id, etag, err := v.version(ctx, *first)
		if err != nil {
			return nil, err
		}
		*first = id // another volume may get the name meanwhile
		noted, lost := NoteLost(ctx)
		job, err := v.jobs.Start(noted, r, etag)
		if !openapi.IsProblem(err, openapi.ProblemPreconditionFailed) || lost() || attempt == etagAttempts {
			return job, err
		}
		if err := wait.Sleep(ctx, time.Duration(attempt)*etagPause); err != nil {
			return nil, err
		}
	}
}

// version returns a volume's ID and ETag.
func (v *Volumes) version(ctx context.Context, name string) (id, etag string, err error) {
	rsp, err := v.api.GetVolumeWithResponse(ctx, name)
	if err == nil {
		err = openapi.Check(rsp)
	}
	if err != nil {
		return "", "", err
	}
	var volume openapi.Volume
	if err := json.Unmarshal(rsp.Body, &volume); err != nil {
		return "", "", fmt.Errorf("read volume %s in the API's answer: %w", name, err)
	}
	return volume.VolumeID, rsp.HTTPResponse.Header.Get("ETag"), nil
}
