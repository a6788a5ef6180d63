package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/openapi"
)

// TakeOver backs up the snapshot with an ID, and ends the timelines of all other sites.
func (s *Site) TakeOver(ctx context.Context, snapshotID string) (*Backup, error) {
	of, err := s.choose(ctx, snapshotID)
	if err != nil {
		return nil, err
	}
	runs, err := s.list(ctx, s.series())
	if err != nil {
		return nil, err
	}
	return (&writer{Site: s, of: of, endsUntil: cmp.Or(runs.newest(), &run{}).number}).complete(ctx, nil)
}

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
	if errors.Is(err, errFull) {
		return nil, w.explainFull(ctx, err)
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

	previous := runs.backups().where(func(r *run) bool { return w.isOwn(r) && r.name < m.name }).newest()
	if w.existed {
		previous = m.run
	}
	if err := w.settle(ctx, runs, m); err != nil {
		return nil, err
	}
	if err := w.tidy(ctx, runs, m.run, previous, policy); err != nil {
		return nil, err
	}
	return &Backup{run: m.run, header: m.header}, w.ReportState(ctx)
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
	switch newest := s.newestBackup(runs); {
	case s.Record.Standby &&
		(newest == nil || local.position(local.find(newest.identity)) < local.position(local.anchor())):
	case newest == nil:
		r.Snapshot, r.RetentionError = new(""), new("")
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

// newestBackup returns the volume's newest backup, or nil. From a promotion until the volume's next backup, that is the
// backup which it has followed last.
func (s *Site) newestBackup(runs listing) *run {
	own := runs.backups().where(s.isOwn).newest()
	followed := runs.backups().where(func(r *run) bool { return r.identity == s.Record.Followed }).newest()
	if followed != nil && !s.Record.Standby && (own == nil || (own.ended && own.number < followed.number)) {
		return followed
	}
	return own
}

func newestIs(r *run, name string, local Snapshot) openapi.ReportProtectionRequest {
	report := openapi.ReportProtectionRequest{Snapshot: &name, TakenAt: &r.time}
	if local.Name != "" {
		report.SnapshotID = local.ID.String()
	}
	return report
}
