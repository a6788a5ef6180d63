package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/openapi"
)

// Backup backs up the snapshot with an ID. With a policy, it then deletes the volume's
// backups that this policy has made and no longer keeps.
func (s *Site) Backup(ctx context.Context, snapshotID string, policy *schedule.Schedule) (*Backup, error) {
	of, err := s.choose(ctx, snapshotID)
	if err != nil {
		return nil, err
	}
	w := &writer{Site: s, of: of}
	if policy != nil {
		w.refresh = time.Duration(policy.RefreshSeconds) * time.Second
	}
	return w.complete(ctx, policy)
}

func (s *Site) choose(ctx context.Context, id string) (Snapshot, error) {
	local, err := s.history(ctx)
	found := local.last(func(s Snapshot) bool { return s.ID.String() == id })
	if err == nil && found.Name == "" {
		err = fmt.Errorf("snapshot %s of volume %s was deleted, or marks an import", id, s.Description.Name)
	}
	return found, err
}

// complete writes the backup, removes what it replaces, and reports the state of the series.
func (w *writer) complete(ctx context.Context, policy *schedule.Schedule) (*Backup, error) {
	m, err := w.write(ctx)
	if errors.Is(err, errFull) { // deleted backups may still take the room
		if unswept := w.sweep(ctx, w.series()); unswept != nil {
			return nil, fmt.Errorf("%w; the space of deleted backups was not freed: %w", err, unswept)
		}
		m, err = w.write(ctx)
	}
	if err != nil {
		return nil, err
	}
	runs, err := w.list(ctx, m.series)
	if err == nil && !runs.backups().has(m.name) {
		err = fmt.Errorf("the backup was deleted from target %s before its end: repeat the backup", w.Name)
	}
	if err != nil {
		return nil, err
	}
	earlier := runs.manifests().where(func(r *run) bool { return w.isOwn(r) && r.name < m.name })
	if err := w.reportSplit(ctx, runs, earlier.backups().newest()); err != nil {
		return nil, err
	}
	if err := w.prune(ctx, m.run, earlier, policy); err != nil {
		w.Feedback.Notef("the backup is complete, but the space of older backups was not freed: %v", err)
	}
	return &Backup{run: m.run, header: m.header}, w.ReportState(ctx)
}

// prune removes the volume's abandoned runs, the damaged backups that made replaces, and the backups that the policy
// no longer keeps. A day's first run also sweeps, and so does the run after an abandoned one.
func (w *writer) prune(ctx context.Context, made *run, earlier listing, policy *schedule.Schedule) error {
	// The first listing also has abandoned runs that are newer than a backup that has existed.
	doomed := slices.Concat(
		w.runs.manifests().where(func(r *run) bool { return w.isOwn(r) && r.name > made.name && !r.isDone() }),
		earlier.where(func(r *run) bool { return !r.isDone() || r.identity == made.identity }))
	last := earlier.backups().newest()
	sweeps := len(doomed) > 0 ||
		last != nil && !last.time.Truncate(schedule.Day).Equal(made.time.Truncate(schedule.Day))
	if policy != nil {
		doomed = append(doomed, w.expired(made, earlier, policy)...)
	}
	for _, r := range doomed {
		if err := w.remove(ctx, r.object(), r.object()+doneSuffix); err != nil {
			return err
		}
	}
	if !sweeps {
		return nil
	}
	return w.sweep(ctx, made.series)
}

func (w *writer) expired(made *run, earlier listing, policy *schedule.Schedule) (all listing) {
	own := earlier.backups().where(func(r *run) bool { return r.policy == policy.Name && r.identity != made.identity })
	var times []time.Time
	for _, r := range own {
		times = append(times, r.time)
	}
	kept := policy.Kept(append(times, made.time), w.now())
	for i, r := range own {
		if !kept[i] && !w.isHeld(r) {
			all = append(all, r)
		}
	}
	return all
}

// reportSplit raises the alarm if another volume has begun a backup as a primary while this one was a primary, too.
// It clears the alarm when that volume is demoted. previous is this volume's backup before the present one, or nil.
func (s *Site) reportSplit(ctx context.Context, runs listing, previous *run) error {
	other := runs.manifests().where(s.isForeign).newest()
	isNews := other != nil && previous != nil && other.name > previous.name && other.identity != s.Record.Followed
	if other == nil || s.Record.Standby || !isNews && s.Record.Split == "" {
		return nil
	}
	theirs, err := s.header(ctx, other)
	switch {
	case theirs.Final:
		return s.report(ctx, openapi.ReportProtectionRequest{Split: new("")})
	case err != nil || !isNews:
		return unlessDamage(err)
	}
	if ours, err := s.header(ctx, previous); err != nil || ours.Final {
		return unlessDamage(err)
	}
	text := fmt.Sprintf("volume %s (%s) is a primary, too, and has backed up %s to target %s",
		theirs.Volume.Name, other.volumeID, theirs.Snapshot, s.Name)
	s.Feedback.Warnf("%s: %s", text, splitAdvice)
	return s.report(ctx, openapi.ReportProtectionRequest{Split: &text})
}

// ReportState reports which backups of the series are damaged, and the newest backup unless the volume follows
// another one.
func (s *Site) ReportState(ctx context.Context) error {
	runs, err := s.list(ctx, s.series())
	if err != nil {
		return err
	}
	local, err := s.history(ctx)
	if err != nil {
		return err
	}
	var r openapi.ReportProtectionRequest
	switch newest := runs.backups().where(s.isOwn).newest(); {
	case s.Record.Standby && (newest == nil || newest != runs.backups().newest()):
	case newest == nil:
		r.Snapshot = new("")
	default:
		h, err := s.header(ctx, newest)
		if unlessDamage(err) != nil {
			return err
		}
		r = newestIs(newest, cmp.Or(h.Snapshot, newest.id), local.find(newest.identity))
	}
	text, err := s.damageText(ctx, runs)
	if r.Damage = &text; err != nil {
		return err
	}
	return s.report(ctx, r)
}

func newestIs(r *run, name string, local Snapshot) openapi.ReportProtectionRequest {
	report := openapi.ReportProtectionRequest{Snapshot: &name, TakenAt: &r.time}
	if local.Name != "" {
		report.SnapshotID = local.ID.String()
	}
	return report
}
