package backupcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/imported"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage"
)

// The states of a volume in a restore of many, besides restored.
const planned, exists, failed, damaged = "planned", "exists", "failed", "damaged"

// item is one volume of such a restore.
type item struct {
	Volume string              `json:"volume"`
	State  string              `json:"state"`
	Backup openapi.Backup      `json:"backup"`
	Error  string              `json:"error,omitempty"`
	Lost   []openapi.LostRange `json:"lost,omitempty"`

	series  *series
	inPlace bool
	jobID   string // of a job that an earlier command has started
}

func (it *item) fail(err error) { it.State, it.Error = failed, err.Error() }

// restoreOfMany keeps nothing between two runs. The cluster tells how far an earlier run has come: by its unfinished
// jobs, and by the snapshot that each restored volume has of its backup.
type restoreOfMany struct {
	*call
	api  *openapi.ClientWithResponses
	want selection
	// request has what all jobs have in common.
	request         openapi.JobRequest
	inPlace, dryRun bool
	// accepted, unless nil, is called after all checks.
	accepted func(context.Context) error
	items    []*item
}

func (r *restoreOfMany) run(ctx context.Context) (err error) {
	if r.api, err = r.Client(); err == nil {
		err = r.plan(ctx)
	}
	if err == nil {
		err = r.checkRoom(ctx)
	}
	if err == nil && r.accepted != nil {
		err = r.accepted(ctx)
	}
	if err == nil && !r.dryRun {
		err = r.addPolicies(ctx)
	}
	if err == nil && !r.dryRun {
		err = r.runJobs(ctx)
	}
	if err != nil {
		return err
	}
	return cmp.Or(r.showItems(), r.outcome())
}

func (r *restoreOfMany) listBackups(ctx context.Context) ([]openapi.Backup, error) {
	local, _, err := r.begin(ctx, nil)
	if err != nil {
		return nil, err
	}
	return r.list(ctx, local, manage.SnapshotName{})
}

// plan reads the jobs before the volumes, so that it misses no restore that ends meanwhile.
func (r *restoreOfMany) plan(ctx context.Context) error {
	backups, err := r.listBackups(ctx)
	if err != nil {
		return err
	}
	jobs, err := r.unfinishedRestores(ctx)
	if err != nil {
		return err
	}
	volumes, err := listVolumes(ctx, r.api)
	if err != nil {
		return err
	}
	all, unreadable := newCatalog(backups, volumes, r.want.at)
	chosen, warnings := all.choose(r.want)
	for _, text := range warnings {
		ui.Note(r.Err, "warning: %s", ui.Printable(text))
	}

	begun := map[string]map[string]bool{} // the snapshots that each group's volumes have got
	for _, s := range chosen {
		it, together := &item{Volume: s.name(), State: planned, series: s}, s.spec.Together
		i := slices.IndexFunc(volumes, func(v openapi.Volume) bool { return v.Name == it.Volume })
		if job := jobs[it.Volume]; job != nil {
			it.join(job)
		} else if i >= 0 {
			err = r.meet(ctx, it, &volumes[i])
		}
		if r.items = append(r.items, it); err != nil {
			return err
		}
		if begun[together] == nil {
			begun[together] = map[string]bool{}
		}
		begun[together][it.Backup.Snapshot] = together != ""
	}
	for _, it := range r.items {
		r.chooseBackup(it, all, begun[it.series.spec.Together])
	}
	r.spareGroups()
	for _, id := range unreadable {
		r.items = append(r.items, &item{Volume: id, State: failed, Error: "all its manifests are damaged"})
	}
	if len(r.items) == 0 && !r.request.Standby {
		return fault.WithHint(fmt.Errorf("target %s has no backup of such a volume", r.target),
			"`graven backup ls --target %s` lists those that you may use", r.target)
	}
	return nil
}

func (r *restoreOfMany) chooseBackup(it *item, all catalog, begun map[string]bool) {
	if it.Backup.BackupID == "" {
		var isCommon bool
		if it.Backup, isCommon = all.moment(it.series, begun); !isCommon && it.State == planned {
			ui.Note(r.Err, "warning: volume %s has no backup of a moment that its whole group has, and gets its "+
				"newest one", it.Volume)
		}
	}
	it.Backup.Spec, it.Backup.Policies, it.Backup.Partners = nil, nil, nil
}

// unfinishedRestores returns jobs by the names of their volumes.
func (r *restoreOfMany) unfinishedRestores(ctx context.Context) (map[string]*openapi.Job, error) {
	body, err := apicall.FetchAll(func(from *string, limit *int32) (openapi.Response, error) {
		p := &openapi.ListJobsParams{Unfinished: true, Continue: from, Limit: limit}
		return apiclient.VolumeOps(r.api).ListJobsWithResponse(ctx, p)
	})
	if err != nil {
		return nil, err
	}
	list, err := apicall.Decoded[openapi.JobList](body)
	jobs := map[string]*openapi.Job{}
	for i, job := range list.Items {
		if job.Request.Backup != "" {
			jobs[job.Volume] = &list.Items[i]
		}
	}
	return jobs, err
}

// join waits for a job of an earlier run, in place of a new job.
func (it *item) join(job *openapi.Job) {
	for _, b := range it.series.backups {
		if job.Request.Backup == b.Series+"@"+b.BackupID {
			it.Backup, it.jobID = b, job.JobID
			return
		}
	}
	it.fail(fmt.Errorf("job %s restores another backup to it", job.JobID))
}

// meet decides about a volume that has the item's name.
func (r *restoreOfMany) meet(ctx context.Context, it *item, v *openapi.Volume) error {
	if v.UnfinishedImport != nil && it.series.volume == nil {
		it.fail(errors.New("a volume with an unfinished import has its name: remove that with `graven volume rm`"))
		return nil
	}
	from, isDamaged, err := r.originOf(ctx, v, it.series)
	switch {
	case err != nil:
	case from.BackupID == "" && it.series.volume == nil:
		it.fail(errors.New("another volume has its name: rename that volume"))
	case r.inPlace && v.State == openapi.VolumeServed:
		it.fail(errors.New("it is in use: stop its guest and its gateway"))
	case r.inPlace:
		it.inPlace = true
	case isDamaged:
		it.Backup, it.State, it.Error = from, damaged, "an earlier restore has skipped damage"
	default:
		it.Backup, it.State = from, exists
	}
	return err
}

// originOf returns the backup of a series from which a volume was restored, or zero.
func (r *restoreOfMany) originOf(
	ctx context.Context, v *openapi.Volume, of *series,
) (from openapi.Backup, isDamaged bool, _ error) {
	list, err := apicall.Answer[openapi.SnapshotList](r.api.ListSnapshotsWithResponse(ctx, v.VolumeID))
	for _, s := range list.Items {
		id, _ := uuid.Parse(s.SnapshotID) // the server has checked it
		name, isDamaged := strings.CutPrefix(s.Name, "damaged:")
		if b, ok := of.named(name); ok && imported.Is(id) {
			return b, isDamaged, nil
		}
	}
	return from, false, err
}

// spareGroups leaves all disks of a guest alone if one of them can't be replaced.
func (r *restoreOfMany) spareGroups() {
	blocked := map[string]string{}
	for _, it := range r.items {
		if it.State == failed && it.series.spec.Together != "" {
			blocked[it.series.spec.Together] = it.Volume
		}
	}
	for _, it := range r.items {
		if other := blocked[it.series.spec.Together]; other != "" && it.inPlace {
			it.fail(fmt.Errorf("it was left alone, because %s of its group can't be restored", other))
		}
	}
}

func (r *restoreOfMany) showItems() error {
	return r.ShowValue(map[string]any{"items": append([]*item{}, r.items...)}, func(t *ui.Table) {
		t.Row("VOLUME", "SNAPSHOT", "TAKEN", "DATA", "STATE", "WRITER")
		for _, it := range r.items {
			if b := it.Backup; b.BackupID == "" {
				t.Row(it.Volume, "", "", "", it.State, "")
			} else {
				t.Row(ui.Printable(it.Volume), b.Snapshot, t.Stamp(b.TakenAt), words.Size(b.DataBytes), it.State,
					fmt.Sprintf("%.8s", b.VolumeID))
			}
		}
	})
}

// outcome prints one line for each cause of a failure.
func (r *restoreOfMany) outcome() error {
	var causes []string
	names, count := map[string][]string{}, 0
	for _, it := range r.items {
		if noteLost(r.App, it.Volume, it.Lost); it.Error == "" {
			continue
		}
		if count++; names[it.Error] == nil {
			causes = append(causes, it.Error)
		}
		names[it.Error] = append(names[it.Error], it.Volume)
	}
	for _, cause := range causes {
		ui.Note(r.Err, "%s", ui.Printable(strings.Join(names[cause], ", ")+": "+cause))
	}
	if count == 0 {
		return nil
	}
	err := fmt.Errorf("%d of %s can't be restored whole", count, words.Count(uint64(len(r.items)), "volume"))
	return fault.WithHint(err, "remove the causes; then %s", r.howToRepeat())
}

// howToRepeat pins the time of a restore in place, because policies back up a group that is only partly restored.
func (r *restoreOfMany) howToRepeat() string {
	if r.inPlace {
		return "repeat the command with --at " + r.want.at.UTC().Format(time.RFC3339) +
			", which restores all chosen volumes again"
	}
	return "repeat the command, which leaves the restored volumes alone"
}
