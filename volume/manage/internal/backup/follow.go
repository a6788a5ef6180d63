package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/recovery"
	"github.com/gravenio/graven/openapi"
)

const splitAdvice = "on the site whose writes you give up, run `graven volume demote VOLUME --discard`"

// Join makes a volume that was restored from a backup a standby of the backup's series.
func (s *Site) Join(ctx context.Context, b *Backup) error {
	_, _ = s.hold(ctx, b.run, s.Description.VolumeID) // without it, the next import may read the whole disk
	r, err := s.followed(ctx, b.run, &b.header)
	if r.Standby, r.Series = new(true), &b.series; err != nil {
		return err
	}
	return s.report(ctx, r)
}

// followed returns the report that the disk equals a backup.
func (s *Site) followed(ctx context.Context, to *run, h *header) (openapi.ReportProtectionRequest, error) {
	local, err := s.history(ctx)
	copied := local.find(to.identity)
	r := newestIs(to, copied.Name, copied)
	s.Record.Followed, s.Record.Discard = to.identity, false
	r.Followed, r.Discard, r.Split = &to.identity, new(false), new("")
	s.Record.Source = s.sourceFor(h)
	r.Source = s.Record.Source
	r.Primary = &openapi.FollowedPrimary{
		Snapshot: copied.Name, Name: h.Volume.Name, Together: h.Together, Members: h.members(), Partners: h.Partners,
		Policies: h.Volume.Specification().Policies, ClusterID: h.Cluster, Followed: h.Followed,
		Parties: h.Volume.KnownParties(), PromotedIn: h.PromotedIn, BackedUp: h.BackedUp,
	}
	if s.Record.Standby {
		r.Primary.MovedFrom = recovery.MovedFrom(s.Record.Primary, r.Primary, s.Record.Together)
	}
	err = cmp.Or(err, s.addOrigin(ctx, r.Primary, to, h))
	s.Record.Primary = r.Primary
	return r, err
}

// maxOrigins is the limit of the API.
const maxOrigins = 16

// addOrigin records when a primary has begun, and from which series it was restored: an earlier volume's standby may
// have the name here under which the guest expects this one. It lists the target, and so looks only once.
func (s *Site) addOrigin(ctx context.Context, p *openapi.FollowedPrimary, to *run, h *header) (err error) {
	own, origin := listing{to}, h.Origin
	switch before := s.Record.Primary; {
	case before != nil:
		p.RestoredFrom, p.FirstBackupAt = before.RestoredFrom, before.FirstBackupAt
	case origin == "":
		own, err = s.list(ctx, to.series)
	default:
		var all map[string]listing
		all, err = s.listAll(ctx, runsFolder)
		own = all[to.series]
		for _, series := range slices.Sorted(maps.Keys(all)) {
			hasOrigin := slices.ContainsFunc(all[series], func(r *run) bool { return r.identity == origin })
			if hasOrigin && series != to.series && len(p.RestoredFrom) < maxOrigins {
				p.RestoredFrom = append(p.RestoredFrom, series)
			}
		}
	}

	if p.FirstBackupAt = cmp.Or(h.FirstBackupAt, p.FirstBackupAt); p.FirstBackupAt.IsZero() && len(own) > 0 {
		p.FirstBackupAt = own[0].writtenAt() // a backup of an older release
	}
	return err
}

// undo makes the disk whole again after an interrupted follow, and returns the snapshots.
func (s *Site) undo(ctx context.Context) (history, error) {
	local, err := s.history(ctx)
	if err == nil {
		err = s.Volume.Undo(ctx, local.milestone())
	}
	if err != nil {
		return nil, err
	}
	return s.history(ctx)
}

// Follow imports the newest backup of its primary, and the stops before it. It returns nil if there is nothing to do.
func (s *Site) Follow(ctx context.Context) (*Backup, error) {
	for {
		b, isStop, err := s.step(ctx)
		if err != nil || !isStop || b == nil {
			return b, err
		}
	}
}

// FollowOnce ends at the first stop, because Record.Frontiers are out of date by then.
func (s *Site) FollowOnce(ctx context.Context) (*Backup, error) {
	b, _, err := s.step(ctx)
	return b, err
}

var errNoRight = errors.New("the standby may not have the backup")

// step imports one backup. A stop that is damaged, or of a former owner, does not keep the standby from the newest.
func (s *Site) step(ctx context.Context) (b *Backup, isStop bool, err error) {
	b, err = s.follow(ctx, func(runs listing, local history, to *run) (*run, error) {
		stop, err := s.firstStop(ctx, runs, local, to)
		isStop = stop != nil
		return cmp.Or(stop, to), err
	})
	if isStop && (errors.Is(err, ErrDamaged) || errors.Is(err, errNoRight)) {
		b, err = s.follow(ctx, func(_ listing, _ history, to *run) (*run, error) { return to, nil })
		return b, false, err
	}
	return b, isStop, err
}

// follow imports the backup that choose returns in place of the newest.
func (s *Site) follow(ctx context.Context, choose func(listing, history, *run) (*run, error)) (*Backup, error) {
	local, err := s.undo(ctx)
	if err != nil {
		return nil, err
	}
	runs, err := s.list(ctx, s.series())
	if err == nil {
		err = s.wantStandby(ctx, runs, local)
	}
	if err != nil {
		return nil, err
	}
	if err := s.renewAlarms(ctx, runs); err != nil { // the import matters more, and the next one tries again
		s.Feedback.Notef("the alarms about the backups of standby %s may be out of date: %v", s.Description.Name, err)
	}

	to, isGivenUp, err := s.next(ctx, runs, local.anchor())
	if err != nil || to == nil || s.isOwn(to) {
		return nil, err
	}
	if to, err = choose(runs, local, to); err != nil {
		return nil, err
	}
	hold := func() {
		_ = s.holdOnly(ctx, runs, s.Description.VolumeID, func(r *run) bool {
			return r == to || (r.isBackup() && r.identity == s.Record.Followed)
		})
	}
	if s.hasFollowed(to) {
		hold()
		return nil, nil
	}

	h, err := s.header(ctx, to)
	s.markManifest(ctx, to, err)
	if err != nil || (!isGivenUp && s.isBehind(runs, local, &manifest{run: to, header: h})) {
		return nil, err
	}
	if err := s.wantRights(&h); err != nil {
		return nil, fault.Mark(err, errNoRight)
	}
	if s.Record.Together != "" {
		if err := s.report(ctx, openapi.ReportProtectionRequest{Importing: &to.time}); err != nil {
			return nil, err
		}
	}
	hold() // before the manifest is read, so that a sweep sees one of them
	m, err := s.manifest(ctx, to)
	if err != nil {
		return nil, err
	}
	equal, err := s.wantNoOwnWrites(ctx, local, m)
	if err == nil && !equal.has(to) { // else an earlier owner has imported the backup
		err = s.apply(ctx, runs, local, equal, *m)
	}
	if err != nil {
		return nil, err
	}
	r, err := s.followed(ctx, to, &m.header)
	if err != nil {
		return nil, err
	}
	return &Backup{run: to, header: m.header}, s.report(ctx, r)
}

// renewAlarms updates what a standby has reported about the target as a primary. Only a primary's backups would do that
// otherwise. A standby deletes no backups, so the retention is now the other site's concern.
func (s *Site) renewAlarms(ctx context.Context, runs listing) error {
	hasAlarm := slices.ContainsFunc(s.Record.Backups, func(b openapi.NewestBackup) bool {
		return b.Target == s.Name && b.Damage+b.RetentionError != ""
	})
	if !hasAlarm {
		return nil
	}
	damage, err := s.damageText(ctx, runs)
	if err != nil {
		return err
	}
	return s.report(ctx, openapi.ReportProtectionRequest{Damage: &damage, RetentionError: new("")})
}

// hasFollowed reports whether the record has a backup already, and with it the standby's rights.
func (s *Site) hasFollowed(to *run) bool {
	return to.identity == s.Record.Followed && !s.Record.Discard && s.Record.Source != nil
}

// wantNoOwnWrites returns snapshots that equal the disk, and whose data the other site has, or the user has given
// up. Without one, it raises the alarm.
func (s *Site) wantNoOwnWrites(ctx context.Context, local history, to *manifest) (history, error) {
	safe := history{local.last(Snapshot.isImported), local.find(to.Followed)}
	if s.Record.Discard {
		safe = append(safe, local.last(Snapshot.isDemotion))
	} else if at := local.anchor(); at.isDemotion() && to.Followed != at.identity() {
		// The volume to which this one has handed over may have given way since.
		if is, err := s.isTakenOver(ctx, at.identity()); err != nil {
			return nil, err
		} else if is {
			safe = append(safe, at)
		}
	}
	equal, err := s.Volume.Equal(ctx, slices.DeleteFunc(safe, func(s Snapshot) bool { return s.Name == "" }))
	if err != nil || len(equal) > 0 {
		return equal, err
	}
	text := fmt.Sprintf("it has writes that volume %s (%s) lacks, so it does not follow target %s",
		to.Volume.Name, to.volumeID, s.Name)
	split := fault.WithHint(fault.Mark(fmt.Errorf("volume %s: %s", s.Description.Name, text), ErrSplit), splitAdvice)
	return nil, cmp.Or(s.report(ctx, openapi.ReportProtectionRequest{Split: &text}), split)
}

// apply imports what differs from a backup that equals the disk, or all data if there is no such backup.
func (s *Site) apply(ctx context.Context, runs listing, local, equal history, to manifest) error {
	base, err := s.newestReadable(ctx, runs.backups().where(equal.has))
	if err != nil {
		return err
	}
	if local.named(to.Snapshot).Name != "" {
		to.Snapshot = recovery.SpareSnapshot(to.Snapshot)
	}
	_, total := differences(base, &to)
	s.begin(total)
	return s.export(ctx, base, &to, equal.find(cmp.Or(base.run, &run{}).identity), s.Volume.Import)
}
