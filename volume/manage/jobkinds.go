package manage

import (
	"context"
	"errors"
	"slices"

	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// jobKind says how the jobs of a kind are done.
type jobKind struct {
	// run does the job. It must be safe after an earlier owner has ended at any point.
	run    func(*job, context.Context) (*openapi.JobResult, error)
	long   bool // it can take hours
	served bool // a gateway does it for the volume that it serves
	remote bool // it uses a backup target
	opens  bool // on an idle volume, it changes nothing before it has opened the volume's log
}

// jobKinds returns the kinds of jobs that this release does.
func jobKinds() map[openapi.JobKind]jobKind {
	return map[openapi.JobKind]jobKind{
		openapi.JobCreate:         {run: (*job).create},
		openapi.JobClone:          {run: (*job).create},
		openapi.JobSnapshot:       {run: (*job).snapshot, served: true, opens: true},
		openapi.JobDeleteSnapshot: {run: (*job).deleteSnapshot, served: true, opens: true},
		openapi.JobRollback:       {run: (*job).rollback, opens: true},
		openapi.JobGrow:           {run: (*job).resize, served: true, opens: true},
		openapi.JobShrink:         {run: (*job).resize, opens: true},
		openapi.JobFlatten:        {run: (*job).flatten, served: true, long: true, opens: true},
		openapi.JobMove:           {run: (*job).move, served: true, long: true},
		openapi.JobCheck:          {run: (*job).check, served: true, long: true, opens: true},
		openapi.JobImport:         {run: (*job).importUpload, long: true},
		openapi.JobUpgrade:        {run: (*job).upgrade, opens: true},
		openapi.JobRewrap:         {run: (*job).rewrap, served: true, opens: true},
		openapi.JobRecover:        {run: (*job).recover},
		openapi.JobDelete:         {run: (*job).delete},
		openapi.JobBackup:         {run: withTarget((*job).backup), remote: true, long: true},
		openapi.JobRestore:        {run: withTarget((*job).restore), remote: true, long: true},
		openapi.JobVerify:         {run: withTarget((*job).verify), remote: true, long: true},
		openapi.JobDeleteBackup:   {run: withTarget((*job).deleteBackup), remote: true, long: true},
		openapi.JobFollow:         {run: withTarget((*job).follow), remote: true},
		openapi.JobDemote:         {run: withTarget((*job).demote), remote: true},
		openapi.JobPromote:        {run: withTarget((*job).promote), remote: true},
	}
}

// kindsWhere returns the names of some kinds, in order.
func kindsWhere(wanted func(jobKind) bool) (names []string) {
	for name, kind := range jobKinds() {
		if wanted(kind) {
			names = append(names, string(name))
		}
	}
	slices.Sort(names)
	return names
}

// rollback can be repeated, because the job's lock has kept all guests out since its first owner.
func (j *job) rollback(ctx context.Context) (*openapi.JobResult, error) {
	if len(j.Job.Volumes) > 1 {
		return j.rollbackGroup(ctx)
	}
	r, err := j.Rollback(ctx, SnapshotName{j.volume.VolumeID, j.volume.SnapshotID}, RollbackOptions{})
	if err != nil {
		return nil, err
	}
	return &openapi.JobResult{Warnings: r.Warnings, Snapshots: []openapi.Snapshot{r.Snapshot}}, nil
}

func (j *job) resize(ctx context.Context) (*openapi.JobResult, error) {
	size, shrinks := j.request.SizeBytes, j.Job.Kind == openapi.JobShrink
	r, err := j.Resize(ctx, j.volume.VolumeID, size, ResizeOptions{Shrink: shrinks, Reconnect: j.request.Reconnect})
	switch {
	case errors.Is(err, ErrLosesData) && j.again(): // the disk has grown further since
		return &openapi.JobResult{SizeBytes: size, FormerSizeBytes: j.volume.SizeBytes}, nil
	case err != nil:
		return nil, err
	case j.again():
		r.FormerSize = j.volume.SizeBytes
	}
	return &openapi.JobResult{Warnings: r.Warnings, SizeBytes: size, FormerSizeBytes: r.FormerSize, Served: r.Served}, nil
}

func (j *job) move(ctx context.Context) (*openapi.JobResult, error) {
	if rate := j.request.BytesPerSecond; rate > 0 {
		j.cluster.CopyRate = rate
	}
	r, err := j.Move(ctx, j.volume.VolumeID, j.request.Store)
	if err != nil {
		return nil, err
	}
	return &openapi.JobResult{Warnings: r.Warnings, Store: r.Store.URL}, nil
}

// maxDamage is how many damaged objects the result of a check lists.
const maxDamage = 50

// check is done even if it finds damage, which is its result.
func (j *job) check(ctx context.Context) (*openapi.JobResult, error) {
	r, err := j.Check(ctx, j.volume.VolumeID)
	if err != nil {
		return nil, err
	}
	return checked(r), nil
}

func checked(r *CheckResult) *openapi.JobResult {
	var damage []openapi.JobDamage
	for _, d := range r.Damaged {
		damage = append(damage, openapi.JobDamage{
			Object: d.Object, Place: words.Clip(d.Place, 512),
			Blocks: int64(d.Blocks), Detail: words.Clip(d.Detail, 512),
		})
	}
	for _, d := range r.DamagedCopies {
		damage = append(damage, openapi.JobDamage{Object: d.Object, DaemonID: d.DaemonID, CopyID: d.CopyID, Detail: d.Detail})
	}
	return &openapi.JobResult{
		Warnings: r.Warnings, Objects: int64(r.Objects), Bytes: r.Bytes,
		DamagedObjects: int64(len(r.Damaged)), DamagedCopies: int64(len(r.DamagedCopies)), Damage: damage[:min(len(damage), maxDamage)],
	}
}

func (j *job) upgrade(ctx context.Context) (*openapi.JobResult, error) {
	r, err := j.UpgradeTo(ctx, j.volume.VolumeID, max(snapshotFormat, int(j.request.FormatVersion)))
	if err != nil {
		return nil, err
	}
	return &openapi.JobResult{Warnings: r.Warnings, FormatVersion: int32(r.FormatVersion), ShortCheckpoints: r.ShortCheckpoints}, nil
}

func (j *job) delete(ctx context.Context) (*openapi.JobResult, error) {
	r, err := j.Delete(ctx, j.volume.VolumeID, DeleteOptions{Snapshots: j.request.WithSnapshots, KeepObjects: j.request.KeepObjects})
	if err == nil {
		return &openapi.JobResult{Warnings: r.Warnings}, nil
	}
	if _, ferr := j.Find(ctx, j.volume.VolumeID); errors.Is(ferr, ErrNotFound) {
		return &openapi.JobResult{}, nil
	}
	return nil, err
}
