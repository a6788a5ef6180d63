package manage

import (
	"context"
	"errors"

	"github.com/gravenio/graven/internal/volumes/jobkind"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// jobFunc does a job. It must be safe after an earlier owner has ended at any point.
type jobFunc func(*job, context.Context) (*openapi.JobResult, error)

// jobFuncs returns the function for each row of package jobkind.
func jobFuncs() map[openapi.JobKind]jobFunc {
	return map[openapi.JobKind]jobFunc{
		openapi.JobCreate:         (*job).create,
		openapi.JobClone:          (*job).create,
		openapi.JobSnapshot:       (*job).snapshot,
		openapi.JobDeleteSnapshot: (*job).deleteSnapshot,
		openapi.JobRollback:       (*job).rollback,
		openapi.JobGrow:           (*job).resize,
		openapi.JobShrink:         (*job).resize,
		openapi.JobFlatten:        (*job).flatten,
		openapi.JobCompact:        (*job).compact,
		openapi.JobMove:           (*job).move,
		openapi.JobCheck:          (*job).check,
		openapi.JobImport:         (*job).importUpload,
		openapi.JobUpgrade:        (*job).upgrade,
		openapi.JobRewrap:         (*job).rewrap,
		openapi.JobReconfigure:    (*job).reconfigure,
		openapi.JobRecover:        (*job).recover,
		openapi.JobDelete:         (*job).delete,
		openapi.JobBackup:         withTarget((*job).backup),
		openapi.JobRestore:        withTarget((*job).restore),
		openapi.JobRestoreInPlace: withTarget((*job).restoreInPlace),
		openapi.JobVerify:         withTarget((*job).verify),
		openapi.JobDeleteBackup:   withTarget((*job).deleteBackup),
		openapi.JobFollow:         withTarget((*job).follow),
		openapi.JobDemote:         withTarget((*job).demote),
		openapi.JobPromote:        urgently(withTarget((*job).promote)),
	}
}

// servedKinds returns the kinds of jobs that a gateway claims.
func servedKinds() []string { return jobkind.Where(func(k jobkind.Kind) bool { return k.Served }) }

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

// check is done even if it finds damage, which is its result. Otherwise it fails if it has left anything out.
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
		Warnings: append(r.Warnings, r.Unchecked...), Objects: int64(r.Objects), Bytes: r.Bytes,
		DamagedObjects: int64(len(r.Damaged)), DamagedCopies: int64(len(r.DamagedCopies)), Damage: damage[:min(len(damage), maxDamage)],
	}
}

func (j *job) upgrade(ctx context.Context) (*openapi.JobResult, error) {
	r, err := j.Upgrade(ctx, j.volume.VolumeID)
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
