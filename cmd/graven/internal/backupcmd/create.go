package backupcmd

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/google/uuid"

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
	for _, name := range volumes {
		r := openapi.JobRequest{Kind: openapi.JobBackup, Volume: name, Snapshot: snapshot, TakeOver: takesOver}
		some, err := c.job(ctx, r)
		if made = append(made, some...); err != nil {
			return made, err
		}
	}
	return made, nil
}
