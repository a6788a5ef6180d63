package backupcmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage"
	"github.com/gravenio/graven/volume/manage/jobclient"
)

// guest has the items of one group.
type guest struct {
	items []*item
	left  atomic.Int32 // the planned items whose jobs have not ended
}

func guestsOf(items []*item) map[string]*guest {
	all := map[string]*guest{}
	for _, it := range items {
		g := cmp.Or(all[it.Group], &guest{})
		if all[it.Group], g.items = g, append(g.items, it); it.isPlanned() {
			g.left.Add(1)
		}
	}
	return all
}

// undoParts puts the former disks of a guest back if the restore in place of one of them has failed. That job has left
// its disk as it was, so the others would not fit it. It does not wait for other guests, or the policy would back the
// torn guest up meanwhile.
func (r *restoreOfMany) undoParts(ctx context.Context, m *manage.Manager, disks []*item) {
	i := slices.IndexFunc(disks, func(it *item) bool { return it.State == openapi.VerdictFailed })
	for _, it := range disks {
		if i < 0 || !it.InPlace || it.State == openapi.VerdictFailed {
			continue
		}
		if err := r.undo(ctx, m, it); err != nil {
			it.fail(fmt.Errorf("it was restored, but %s of its group was not, so the disks don't fit together; "+
				"its former disk was not put back: %w", disks[i].Volume, err))
			continue
		}
		it.Lost = nil
		it.fail(fmt.Errorf("it has the disk from before this run again, because %s of its group can't be restored",
			disks[i].Volume))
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

func (r *restoreOfMany) undo(ctx context.Context, m *manage.Manager, it *item) error {
	job, err := apiclient.NewJobs(r.api).Get(ctx, it.JobID)
	if err != nil {
		return err
	}
	job, err = r.start(ctx, openapi.JobRequest{Kind: openapi.JobRollback, Volume: it.Volume, Snapshot: formerOf(job)})
	if err != nil {
		return err
	}
	f := jobclient.Follower{API: r.api, Run: m.RunJob, Show: func(*openapi.Job) {}}
	_, err = f.Follow(ctx, job.JobID, nil)
	return err
}
