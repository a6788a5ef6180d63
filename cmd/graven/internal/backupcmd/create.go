package backupcmd

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/imported"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage"
)

// create backs up a snapshot of one volume, or a new snapshot of its guest.
func (c *call) create(ctx context.Context, n manage.SnapshotName) ([]openapi.Backup, error) {
	api, err := c.Client()
	if err != nil {
		return nil, err
	}
	if n.Snapshot != "" {
		return c.job(ctx, request(openapi.JobBackup, n))
	}
	has, err := apicall.Answer[openapi.Protection](api.GetProtectionWithResponse(ctx, n.Volume))
	if openapi.IsProblem(err, openapi.ProblemNotFound) {
		return nil, fault.WithHint(err, "`graven volume ls` lists the volumes")
	} else if err != nil {
		return nil, err
	}
	if has.Standby { // the job has the refusal
		has.Guest = nil
	}
	return c.backUp(ctx, append([]string{n.Volume}, slices.Sorted(maps.Keys(has.Guest))...), false)
}

// backUp takes one snapshot of the disks of a guest, and backs up each disk.
func (c *call) backUp(ctx context.Context, volumes []string, takesOver bool) (made []openapi.Backup, _ error) {
	var snapshot string
	if len(volumes) > 1 {
		snapshot = imported.OwnSnapshot("backup:", uuid.NewString(), time.Now())
		r := openapi.JobRequest{Kind: openapi.JobSnapshot, Volumes: volumes, Snapshot: snapshot}
		if _, err := (&call{App: c.App}).result(ctx, r); err != nil {
			return nil, err
		}
	}
	for i, name := range volumes {
		r := openapi.JobRequest{Kind: openapi.JobBackup, Volume: name, Snapshot: snapshot, TakeOver: takesOver}
		run := c.job
		if c.noWait && i > 0 {
			run = c.startBeside
		}
		some, err := run(ctx, r)
		if made = append(made, some...); err != nil && len(volumes) > 1 {
			return made, fault.AddHint(err, "the guest's backup is incomplete: repeat the command; its disks keep "+
				"the snapshot "+snapshot+" until you delete it")
		} else if err != nil {
			return made, err
		}
	}
	return made, nil
}

// startBeside names a job only in a note, because the output of --no-wait is one job.
func (c *call) startBeside(ctx context.Context, r openapi.JobRequest) ([]openapi.Backup, error) {
	r.Target = c.target
	job, err := c.start(ctx, r)
	if err == nil {
		ui.Note(c.Err, "note: job %s backs up %s of the same guest", job.JobID, job.Volume)
	}
	return nil, err
}
