package backupcmd

import (
	"context"
	"fmt"
	"slices"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/volumes/recovery"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage"
)

// An interrupted restore in place can leave a guest with some disks restored. If the repetition fails, it leaves the
// guest as it has found it, which is torn. It does not go further back by itself, because the guest may have run
// since. It names the rollback instead.

// failedDisk is a volume that a restore in place has not replaced.
type failedDisk struct {
	*item
	// replacements are the finished jobs that have replaced its whole disk, and were not undone; the oldest first.
	replacements []openapi.Job
}

// nameTornGuests adds to the error of each disk that was restored without the rest of its guest.
func (r *restoreOfMany) nameTornGuests(ctx context.Context, m *manage.Manager) {
	if !r.want.InPlace || r.want.Apart {
		return
	}
	guests := map[string][]failedDisk{}
	for _, it := range r.planned.items {
		if it.State != openapi.VerdictFailed {
			continue
		}
		guest, d := it.Group, failedDisk{item: it}
		v, err := m.Find(ctx, it.Volume)
		if err == nil {
			d.replacements, err = r.replacementsOf(ctx, v.VolumeID)
		}
		if err == nil { // a volume that can't be looked up has its error already
			guests[guest] = append(guests[guest], d)
		}
	}
	for _, disks := range guests {
		for _, d := range disks {
			if job := d.loneRestore(disks); job != nil {
				d.Error += fmt.Sprintf("; an earlier job has restored it without the rest of its group, so the disks "+
					"may not fit together: `graven volume snapshot rollback %s@%s` undoes that",
					d.Volume, formerOf(job))
			}
		}
	}
}

// loneRestore returns the disk's first restore in place that another disk has not had, or nil.
func (d failedDisk) loneRestore(guest []failedDisk) *openapi.Job {
	for i := range d.replacements {
		job := &d.replacements[i]
		isBehind := func(o failedDisk) bool {
			n := len(o.replacements)
			return n < len(d.replacements) &&
				(n == 0 || o.replacements[n-1].EndedAt.Before(job.CreatedAt))
		}
		if job.Kind == openapi.JobRestoreInPlace && slices.ContainsFunc(guest, isBehind) {
			return job
		}
	}
	return nil
}

func (r *restoreOfMany) replacementsOf(ctx context.Context, volumeID string) (standing []openapi.Job, _ error) {
	body, err := apicall.FetchAll(func(from *string, limit *int32) (openapi.Response, error) {
		p := &openapi.ListJobsParams{Volume: volumeID, Continue: from, Limit: limit}
		return r.api.ListJobsWithResponse(ctx, p)
	})
	if err != nil {
		return nil, err
	}
	list, err := apicall.Decoded[openapi.JobList](body)
	for _, job := range slices.Backward(list.Items) {
		to := job.Volumes[0].Snapshot
		undone := slices.IndexFunc(standing, func(o openapi.Job) bool { return formerOf(&o) == to })
		switch {
		case job.State != openapi.JobDone || job.EndedAt == nil:
		case job.Kind == openapi.JobRestoreInPlace:
			standing = append(standing, job)
		case job.Kind == openapi.JobRollback && undone >= 0:
			standing = standing[:undone]
		case job.Kind == openapi.JobRollback, job.Kind == openapi.JobRestore:
			standing = []openapi.Job{job}
		}
	}
	return standing, err
}

// formerOf names the snapshot in which a restore in place keeps the former disk.
func formerOf(job *openapi.Job) string { return recovery.SnapshotOfJob(recovery.BeforeRestore, job) }
