package backupcmd

import (
	"context"
	"fmt"
	"slices"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/openapi"
)

// undoParts puts the former disks of a guest back if the restore in place of one of them has failed. That job has left
// its disk as it was, so the others would not fit it.
func (r *restoreOfMany) undoParts(ctx context.Context) {
	failed := slices.DeleteFunc(slices.Clone(r.planned.items), func(it *item) bool {
		return it.State != openapi.VerdictFailed || it.Group == ""
	})
	for _, it := range r.planned.items {
		i := slices.IndexFunc(failed, func(o *item) bool { return o.Group == it.Group })
		if i < 0 || !it.InPlace || it.State == openapi.VerdictFailed {
			continue
		}
		if err := r.undo(ctx, it); err != nil {
			it.fail(fmt.Errorf("it was restored, but %s of its group was not, so the disks don't fit together; "+
				"its former disk was not put back: %w", failed[i].Volume, err))
			continue
		}
		it.Lost = nil
		it.fail(fmt.Errorf("it has the disk from before this run again, because %s of its group can't be restored",
			failed[i].Volume))
	}
}

// giveUp cancels a restore in place that the command can't follow to its end. Otherwise that job would replace its disk
// after undoParts has put the guest's other disks back.
func (r *restoreOfMany) giveUp(ctx context.Context, it *item, cause error) error {
	if _, err := apiclient.NewJobs(r.api).Cancel(ctx, it.JobID, false); err != nil {
		return fmt.Errorf("%w; job %s may still replace the disk, or have done so, because it was not cancelled: %w",
			cause, it.JobID, err)
	}
	return cause
}

func (r *restoreOfMany) undo(ctx context.Context, it *item) error {
	job, err := apiclient.NewJobs(r.api).Get(ctx, it.JobID)
	if err != nil {
		return err
	}
	_, err = (&call{App: r.App}).await(ctx, openapi.JobRequest{
		Kind: openapi.JobRollback, Volume: it.Volume, Snapshot: formerOf(job),
	})
	return err
}
