package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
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
	if err := w.reportSplit(ctx, runs, previous); err != nil {
		return nil, err
	}
	if err := w.tidy(ctx, runs, m.run, previous, policy); err != nil {
		return nil, err
	}
	return &Backup{run: m.run, header: m.header}, w.ReportState(ctx)
}

// reportSplit raises the alarm if another volume has begun a backup as a primary while this one was a primary, too.
// It clears the alarm when that volume is demoted, or its backups are deleted. previous is this volume's backup
// before the present one, or nil.
func (s *Site) reportSplit(ctx context.Context, runs listing, previous *run) error {
	isNews := func(r *run) bool {
		return r != nil && previous != nil && r.name > previous.name && r.identity != s.Record.Followed
	}
	foreign := runs.manifests().where(s.isForeign)
	hasRaised := s.answersForSplit()
	if s.Record.Standby || (!isNews(foreign.newest()) && !hasRaised) {
		return nil
	}
	other, theirs, err := s.newestOfOtherSites(ctx, foreign)
	switch hasYielded := other == nil || theirs.Final || slices.Contains(other.markers, discardSuffix); {
	case hasYielded && !hasRaised:
		return nil
	case hasYielded:
		return s.report(ctx, openapi.ReportProtectionRequest{Split: new("")})
	case err != nil || !isNews(other):
		return unlessDamage(err)
	}
	// A volume that has followed since its previous backup was a standby, even if its final backup is gone.
	if ours, err := s.header(ctx, previous); err != nil || ours.Final || ours.Followed != s.Record.Followed {
		return unlessDamage(err)
	}
	text := fmt.Sprintf("volume %s (%s) is a primary, too, and has backed up %s to target %s",
		theirs.Volume.Name, other.volumeID, theirs.Snapshot, s.Name)
	s.Feedback.Warnf("%s: %s", text, splitAdvice)
	return s.report(ctx, openapi.ReportProtectionRequest{Split: &text})
}

// answersForSplit reports whether the volume has the alarm, and this target may end it. That is the target which has
// raised it, because the other site may not use any other; or one to which the policies have moved since.
func (s *Site) answersForSplit() bool {
	_, raisedIn, ok := strings.Cut(s.Record.Split, " target ")
	return ok && (raisedIn == s.Name || (s.usesTarget(s.Name) && !s.usesTarget(raisedIn)))
}

// newestOfOtherSites returns the newest of some runs, or nil. It skips volumes that a change of owners has parted from
// this volume.
func (s *Site) newestOfOtherSites(ctx context.Context, runs listing) (*run, header, error) {
	r := runs.newest()
	if r == nil {
		return nil, header{}, nil
	}
	h, err := s.header(ctx, r)
	if hasLeft(&s.Description, h.Volume.Owner, h.Source) || hasLeft(&h.Volume, s.Description.Owner, s.Record.Source) {
		return s.newestOfOtherSites(ctx, runs.where(func(o *run) bool { return o.volumeID != r.volumeID }))
	}
	return r, h, err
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
	switch newest := s.newestBackup(runs, local); {
	case s.Record.Standby && (newest == nil || newest.identity != local.lastOfRoles().identity()):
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

// newestBackup returns the volume's newest backup, or nil. From a forced promotion until the volume's next backup, that
// is the backup which it has imported last.
func (s *Site) newestBackup(runs listing, local history) *run {
	own, at := runs.backups().where(s.isOwn).newest(), local.anchor()
	copied := runs.backups().where(history{at}.has).newest()
	if s.Record.Standby || !at.isImported() || copied == nil || (own != nil && !copied.time.After(own.time)) {
		return own
	}
	return copied
}

func newestIs(r *run, name string, local Snapshot) openapi.ReportProtectionRequest {
	report := openapi.ReportProtectionRequest{Snapshot: &name, TakenAt: &r.time}
	if local.Name != "" {
		report.SnapshotID = local.ID.String()
	}
	return report
}
