package csi

import (
	"context"
	"errors"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage"
	"github.com/gravenio/graven/volume/manage/jobclient"
)

// jobs changes volumes with the cluster's jobs, which gateways and agents do. The library does
// the work if the cluster takes no exclusive job, as just after a restore of etcd, or if a job has no other owner.
type jobs struct {
	library
	api *openapi.ClientWithResponses
}

func (j jobs) create(ctx context.Context, name string, size int64, from manage.SnapshotName, class map[string]string) ([]string, error) {
	o, err := optionsOf(class)
	if err != nil {
		return nil, err
	}
	o.Size, o.From = size, from
	r, err := o.JobRequest(name)
	if err != nil {
		return nil, status.Errorf(codes.InvalidArgument, "the StorageClass has a wrong parameter store: %s", err)
	}
	return j.run(ctx, r)
}

func (j jobs) resize(ctx context.Context, id string, size int64) error {
	_, err := j.run(ctx, openapi.JobRequest{Kind: openapi.JobGrow, Volume: id, SizeBytes: size})
	return err
}

func (j jobs) empty(ctx context.Context, id string) error {
	if err := j.endJobs(ctx, id, true); err != nil {
		return err
	}
	_, err := j.run(ctx, openapi.JobRequest{Kind: openapi.JobShrink, Volume: id, SizeBytes: blockSize})
	if !errors.Is(err, apiclient.ErrNoJobs) {
		return err
	}
	return j.library.empty(ctx, id)
}

// rename leaves the volume's description on store disks to the agents, which the controller may not reach.
func (j jobs) rename(ctx context.Context, id, name string) error {
	v, err := j.m.Find(ctx, id)
	if err != nil {
		return err
	}
	if v.Stores[0].URL != apicall.ClusterStore {
		return j.library.rename(ctx, id, name)
	}
	_, err = apicall.Checked(j.api.RenameVolumeWithResponse(ctx, id, nil, openapi.RenameVolumeRequest{Name: name}))
	return err
}

func (j jobs) delete(ctx context.Context, id string, withSnapshots bool) error {
	if err := j.endJobs(ctx, id, false); err != nil {
		return err
	}
	if _, err := j.run(ctx, openapi.JobRequest{Kind: openapi.JobDelete, Volume: id, WithSnapshots: withSnapshots}); !errors.Is(err, apiclient.ErrNoJobs) {
		return err
	}
	return j.library.delete(ctx, id, withSnapshots)
}

// endJobs ends the jobs that would keep a volume from being deleted for long. If the volume stays
// for its snapshots, so do the jobs of other calls.
func (j jobs) endJobs(ctx context.Context, id string, stays bool) error {
	all, err := jobclient.Unfinished(ctx, j.api, id)
	if err != nil || len(all) == 0 {
		return orUnavailable(err)
	}
	v, err := j.m.Find(ctx, id)
	for i := 0; i < len(all) && err == nil; i++ {
		if !apicall.YieldsToDeletion(v, &all[i]) || stays && isOfDriver(&all[i]) {
			continue
		}
		_, err = jobclient.Abandon(ctx, j.api, all[i].JobID)
	}
	return err
}

func (j jobs) createSnapshot(ctx context.Context, name manage.SnapshotName) error {
	_, err := j.run(ctx, openapi.JobRequest{Kind: openapi.JobSnapshot, Volume: name.Volume, Snapshot: name.Snapshot})
	return err
}

func (j jobs) deleteSnapshot(ctx context.Context, name manage.SnapshotName) error {
	r := openapi.JobRequest{Kind: openapi.JobDeleteSnapshot, Volume: name.Volume, Snapshot: name.Snapshot}
	_, err := j.run(ctx, r)
	return err
}

func (j jobs) createGroup(ctx context.Context, volumes []string, snapshot string) error {
	_, err := j.run(ctx, openapi.JobRequest{Kind: openapi.JobSnapshot, Volumes: volumes, Snapshot: snapshot})
	return err
}

// run creates a job, waits for its end, and returns its warnings.
func (j jobs) run(ctx context.Context, r openapi.JobRequest) ([]string, error) {
	for _, volume := range append([]string{r.Volume}, r.Volumes...) {
		switch found, err := j.finish(ctx, volume, isOrphan); {
		case err != nil:
			return nil, err
		case found: // the caller has decided by an earlier state of the volume
			return nil, status.Errorf(codes.Aborted, "an earlier job of volume %s has just ended: repeat the call", volume)
		}
	}
	job, err := apiclient.NewVolumes(j.api, nil).Start(ctx, r)
	if err != nil {
		return nil, orUnavailable(err)
	}
	return j.await(ctx, job)
}

// isOrphan reports whether a job may be one that a controller has left without an owner. It would
// block the later jobs of its volume.
func isOrphan(job *openapi.Job) bool {
	return job.NeedsOwner && isOfDriver(job)
}

// isOfDriver reports whether the controller creates jobs of this kind.
func isOfDriver(job *openapi.Job) bool {
	return slices.Contains([]openapi.JobKind{
		openapi.JobCreate, openapi.JobClone, openapi.JobGrow, openapi.JobShrink, openapi.JobDelete,
		openapi.JobSnapshot, openapi.JobDeleteSnapshot,
	}, job.Kind)
}

// finish waits for the end of some unfinished jobs of a volume, and reports whether there were any.
func (j jobs) finish(ctx context.Context, volume string, wanted func(*openapi.Job) bool) (found bool, _ error) {
	if volume == "" {
		return false, nil
	}
	all, err := jobclient.Unfinished(ctx, j.api, volume)
	for i := range slices.Backward(all) { // the oldest first
		if job := &all[i]; wanted(job) {
			if _, err := j.await(ctx, job); !apiclient.JobEnded(job) {
				return true, err
			}
			found = true
		}
	}
	return found, orUnavailable(err)
}

// await updates a job until it has ended, and does the job here if it needs an owner. It logs the
// job's warnings, and returns them.
func (j jobs) await(ctx context.Context, job *openapi.Job) ([]string, error) {
	now, err := jobclient.Follower{API: j.api, Run: j.m.RunJob}.Follow(ctx, job.JobID, job)
	if *job = *now; !apiclient.JobEnded(job) { // Kubernetes must ask again
		state := strings.TrimSuffix(string(job.State)+": "+job.WaitsFor, ": ")
		return nil, status.Errorf(codes.Unavailable, "job %s is %s, and goes on: %v", job.JobID, state, err)
	}
	var warnings []string
	if job.Result != nil {
		warnings = job.Result.Warnings
	}
	for _, n := range job.Notices {
		if (n.Level == "note" || n.Level == "warning") && !slices.Contains(warnings, n.Text) {
			j.warn(job.Volume, n.Text)
		}
	}
	for _, text := range warnings {
		j.warn(job.Volume, text)
	}
	return warnings, apiclient.JobError(job)
}

// orUnavailable gives the code UNAVAILABLE to the error of a request that no server has answered.
func orUnavailable(err error) error {
	_, answered := errors.AsType[*openapi.ProblemError](err)
	if err == nil || answered {
		return err
	}
	return status.Error(codes.Unavailable, err.Error())
}
