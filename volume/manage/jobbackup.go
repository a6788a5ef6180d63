package manage

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/gravenio/graven/internal/auth/identity"
	planner "github.com/gravenio/graven/internal/volumes/recovery"
	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage/internal/backup"
)

// maxBackups is how many backups the result of a job lists.
const maxBackups = 50

// targetWork is a job's work with its target. It returns the backups for the result, some of which may be nil.
type targetWork func(*job, context.Context, *openTarget) ([]*backup.Backup, error)

func withTarget(work targetWork) func(*job, context.Context) (*openapi.JobResult, error) {
	return func(j *job, ctx context.Context) (*openapi.JobResult, error) {
		r, opened := &openapi.JobResult{}, false
		do := func(t *openTarget) ([]*backup.Backup, error) {
			defer func() { r.Warnings, r.Lost = t.notes.Warnings(), t.lost }()
			opened = true
			if j.Job.Policy == nil {
				t.caller = j.creator()
			}
			if t.Target != nil {
				t.Owns, t.Outlast = j.query("", "").Owns, j.outageTime()
			}
			return work(j, ctx, t)
		}
		if j.request.Force {
			_, err := do(j.withoutTarget())
			return r, err
		}
		all, err := j.inTarget(ctx, j.request.Target, do)
		for _, damaged := range []bool{true, false} {
			for _, b := range all {
				if b.Damaged == damaged && len(r.Backups) < maxBackups {
					r.Backups = append(r.Backups, b)
				}
			}
		}
		if len(all) > maxBackups {
			j.begin().Feedback.Infof("The result lists %d of the job's %d backups.", maxBackups, len(all))
		}
		return r, j.afterTarget(ctx, err, opened)
	}
}

func (j *job) creator() identity.Principal {
	role := identity.RoleClient
	if j.Job.CreatorIsAdmin {
		role = identity.RoleAdmin
	}
	return identity.Principal{
		Name: j.Job.CreatedBy, Groups: j.Job.CreatorGroups, Roles: []identity.Role{role}, Via: identity.ViaToken,
	}
}

func scheduleOf(p *openapi.Policy) (*schedule.Schedule, error) {
	return schedule.New(schedule.Policy{
		Name: p.Name, EverySeconds: p.EverySeconds, At: p.At, Zone: p.Zone, Backup: p.Backup,
		RefreshSeconds: p.RefreshSeconds, KeepLast: p.KeepLast, KeepHourly: p.KeepHourly, KeepDaily: p.KeepDaily,
		KeepWeekly: p.KeepWeekly, KeepMonthly: p.KeepMonthly,
	})
}

// query selects the backups that the job's creator may use.
func (j *job) query(volume, snapshot string) backup.Query {
	return SnapshotName{volume, snapshot}.query(rightsOf(j.Job.CreatedBy, j.Job.CreatorGroups, j.Job.CreatorIsAdmin))
}

func (j *job) backup(ctx context.Context, t *openTarget) ([]*backup.Backup, error) {
	s, err := t.site(ctx, j.volume.VolumeID, true)
	var policy *schedule.Schedule
	if p := j.Job.Policy; err == nil && p != nil {
		policy, err = scheduleOf(p)
	}
	if err == nil {
		err = t.addPolicies(ctx, s)
	}
	if err != nil {
		return nil, err
	}
	id := j.volume.SnapshotID
	if id == "" {
		own, err := j.ownSnapshot(ctx, t.m, "backup:")
		if err != nil {
			return nil, err
		}
		id = own.SnapshotID
	}
	if j.request.TakeOver {
		made, err := s.TakeOver(ctx, id)
		return []*backup.Backup{made}, err
	}
	made, err := s.Backup(ctx, id, policy)
	return []*backup.Backup{made}, err
}

func (j *job) ownSnapshotName(prefix string) string { return planner.SnapshotOfJob(prefix, j.Job) }

// ownSnapshot takes a snapshot for the job, unless an earlier owner has done so.
func (j *job) ownSnapshot(ctx context.Context, m *Manager, prefix string) (*openapi.Snapshot, error) {
	c, err := findTarget(ctx, m.begin(), j.volume.VolumeID)
	if err != nil {
		return nil, err
	}
	name := j.ownSnapshotName(prefix)
	if found, err := c.findSnapshot(ctx, name); !errors.Is(err, ErrNotFound) {
		return found, err
	}
	made, err := m.CreateSnapshot(ctx, SnapshotName{j.volume.VolumeID, name})
	if errors.Is(err, ErrExists) {
		return c.findSnapshot(ctx, name)
	} else if err != nil {
		return nil, err
	}
	return &made.Snapshot, nil
}

func (j *job) verify(ctx context.Context, t *openTarget) ([]*backup.Backup, error) {
	q := j.query(j.request.Volume, j.request.Snapshot)
	if j.Job.Policy == nil {
		return t.verify(ctx, q)
	}

	// A policy vouches for all backups of the volume, also for those of former owners. Only its result omits these.
	t.MustRecord = true // only the markers raise the alarm
	read, err := t.verify(ctx, backup.Query{Volume: q.Volume})
	if err == nil {
		done := openapi.ReportProtectionRequest{Target: t.Name, Verified: true}
		err = (&siteVolume{m: t.m, id: j.volume.VolumeID}).Report(ctx, done)
	}
	return slices.DeleteFunc(read, func(b *backup.Backup) bool {
		return q.Owns != nil && !q.Owns(b.Volume.Owner, b.Volume.Groups)
	}), err
}

func (j *job) deleteBackup(ctx context.Context, t *openTarget) ([]*backup.Backup, error) {
	q := j.query(j.request.Volume, j.request.Snapshot)
	if j.again() { // once the named volume's backups are gone, the name finds a volume that has had it before
		if err := t.WantNoFormerName(ctx, q); err != nil {
			return nil, fmt.Errorf("an earlier owner of the job may have deleted what you meant, and %w", err)
		}
	}
	deleted, err := t.delete(ctx, q)
	if errors.Is(err, backup.ErrNoBackup) && j.again() {
		return nil, nil
	}
	return deleted, err
}
