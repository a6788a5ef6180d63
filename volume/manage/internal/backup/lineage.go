package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/recovery"
	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/openapi"
)

// The newest backup of a series is not always a step forward for a standby. Newer backups may have been deleted or
// lost, a second target may lag, and another standby may have been promoted for a drill. This file decides.

// anchor returns the snapshot that the disk of a standby equals.
func (h history) anchor() Snapshot { return h.last(Snapshot.CanAnchor) }

// CanAnchor reports whether both sites have the snapshot. A standby must keep the newest such snapshot.
func (s Snapshot) CanAnchor() bool { return s.isImported() || s.isDemotion() }

// next returns the backup that a standby should equal, or nil. If the standby or its primary has given way, that is a
// backup of the site that goes on. isGivenUp then says that the standby's disk has writes which that site lacks.
//
// The *source* is the volume that has written the backup which the standby's disk equals, and the *writer* is the
// volume that has written the series' newest backup. The first row applies:
//
//	case                                        follows              why
//	it has discarded through another target     nothing              this target may lag, and name another survivor
//	it has discarded                            the survivor         the user has given its own writes up
//	its disk is its own demotion                the first successor  a later promotion has needed --force
//	the source is the writer, or is unknown     the writer           no other volume competes
//	the newest manifest is damaged              the source           nothing shows that the source has handed over
//	the writer has followed its demoted source  the first successor  a later promotion has needed --force
//	the writer has followed this volume         the writer           see hasYieldedTo
//	the writer has not followed the source's    the volume of a      the standby may have missed switches, or their
//	last backup, or the source has none, or     later switch, or     final backups; without a switch, the writer
//	that backup's manifest is damaged           else the source      may be a drill
//	the source's last backup is final           the writer           that is a planned switch
//	any other                                   the source           the writer was forced, and may be a drill
//
// If the row's backup is discarded, the standby follows the survivor instead; see [recovery.Successor]. Then isBehind
// keeps the standby from going back, unless its disk is given up.
func (s *Site) next(ctx context.Context, runs listing, at Snapshot) (to *run, isGivenUp bool, err error) {
	if s.Record.Discard && s.switchesElsewhere() && s.usesTarget(s.Record.Target) {
		return nil, false, nil // this target may lag, and so name another survivor
	}
	if !s.Record.Discard {
		if to, err = s.nextOfPrimary(ctx, runs, at); err != nil || to == nil {
			return nil, false, err
		}
		if givesWay, err := s.mayBeDiscarded(ctx, to); err != nil || !givesWay {
			return to, false, err
		}
	}
	all, err := s.describe(ctx, runs.backups())
	if err != nil {
		return nil, false, err
	}
	var former string
	if at.isDemotion() {
		former = s.formerPrimary()
	}
	i := recovery.Successor(Listed(all), s.Description.VolumeID, former)
	if i < 0 || (at.isImported() && all[i].identity == s.Record.Followed) { // the survivor has made no backup yet
		return nil, false, nil
	}
	staysWithPrimary := at.isImported() && all[i].volumeID == s.formerPrimary()
	isGivenUp = (s.Record.Discard && !staysWithPrimary) || discardedOf(all).firstOf(at) != nil
	return all[i].run, isGivenUp, nil
}

// nextOfPrimary keeps a standby with the volume that it follows, until that volume hands over by a demotion.
func (s *Site) nextOfPrimary(ctx context.Context, runs listing, at Snapshot) (*run, error) {
	if at.isDemotion() {
		return s.newestOfSuccessor(ctx, runs, at)
	}
	newest, source := runs.backups().newest(), s.sourceOf(runs, at)
	if newest == nil || !at.isImported() || source == "" || newest.volumeID == source {
		return newest, nil
	}

	last := runs.backups().where(func(r *run) bool { return r.volumeID == source }).newest()
	h, err := s.header(ctx, newest)
	switch {
	case err != nil:
		return last, unlessDamage(err)
	case h.Followed == at.identity() && strings.HasPrefix(at.Name, demoted):
		return s.newestOfSuccessor(ctx, runs, at)
	case s.hasYieldedTo(runs, h.Followed, last):
		return newest, nil
	case last == nil || h.Followed != last.identity:
		return s.newestAfterSwitch(ctx, runs, at, last)
	}
	if h, err = s.header(ctx, last); h.Final {
		return newest, nil
	}
	if errors.Is(err, ErrDamaged) { // the writer tells whether that was a final backup
		return s.newestAfterSwitch(ctx, runs, at, last)
	}
	return last, err
}

// newestAfterSwitch returns the newest backup of a volume that has taken over in a planned switch since the last backup
// of the standby's source, and else that backup, which may be nil. The standby may have missed several switches, and
// their final backups may be deleted, or in another target.
func (s *Site) newestAfterSwitch(ctx context.Context, runs listing, at Snapshot, last *run) (*run, error) {
	since, seen := s.timeOf(at), map[string]bool{s.Description.VolumeID: true}
	var ofSource header
	if last != nil {
		var err error
		if ofSource, err = s.header(ctx, last); unlessDamage(err) != nil {
			return nil, err
		}
		since = last.time
	}
	for _, r := range slices.Backward(runs.backups()) {
		if r == last {
			break
		}
		if seen[r.volumeID] {
			continue
		}
		seen[r.volumeID] = true
		h, err := s.header(ctx, r)
		isRival := h.Followed == ofSource.Followed // of the source, for one final backup
		if unlessDamage(err) != nil || (h.HandedOver && h.PromotedAt.After(since) && !isRival) {
			return r, err
		}
	}
	return last, nil
}

// isTakenOver reports whether another volume has become a primary with the snapshot of an identity.
func (s *Site) isTakenOver(ctx context.Context, identity string) (bool, error) {
	all, err := s.List(ctx, Query{Volume: s.series()})
	return slices.ContainsFunc(all, func(b *Backup) bool { return b.Followed == identity }), err
}

// formerPrimary returns the ID of the volume that this one has followed last, or "".
func (s *Site) formerPrimary() string {
	return cmp.Or(s.Record.Source, &openapi.StandbySource{}).VolumeID
}

// hasYieldedTo reports whether a writer has followed this volume itself, and the standby's source has been silent since
// before that. The volume has then given way before that writer's first backup, and has fallen back on a lost site.
func (s *Site) hasYieldedTo(runs listing, followed string, source *run) bool {
	own := runs.backups().where(func(r *run) bool { return s.isOwn(r) && r.identity == followed }).newest()
	return own != nil && source != nil && source.name < own.name
}

// newestOfSuccessor returns the newest backup of the volume that was promoted first after a demotion; a later one has
// needed --force. If there is none, it returns the newest backup of any volume.
func (s *Site) newestOfSuccessor(ctx context.Context, runs listing, demotion Snapshot) (*run, error) {
	var first *run
	var promotedAt time.Time
	seen := map[string]bool{}
	for _, r := range slices.Backward(runs.backups()) {
		if s.isOwn(r) {
			break
		}
		if seen[r.volumeID] {
			continue
		}
		seen[r.volumeID] = true
		h, err := s.header(ctx, r)
		if unlessDamage(err) != nil {
			return nil, err
		}
		if h.Followed == demotion.identity() && (first == nil || h.PromotedAt.Before(promotedAt)) {
			first, promotedAt = r, h.PromotedAt
		}
	}
	return cmp.Or(first, runs.backups().newest()), nil
}

// sourceOf returns the ID of the volume from which a snapshot was imported, or "" if that is unknown.
func (s *Site) sourceOf(runs listing, at Snapshot) string {
	if r := runs.firstOf(at); r != nil {
		return r.volumeID
	}
	return s.formerPrimary()
}

// firstOf returns the first run of a snapshot, or nil.
func (l listing) firstOf(s Snapshot) *run {
	identity := s.identity()
	if i := slices.IndexFunc(l, func(r *run) bool { return r.identity == identity }); i >= 0 {
		return l[i]
	}
	return nil
}

// isBehind reports whether a backup is older than the standby's disk. Clocks decide only if descent does not.
func (s *Site) isBehind(runs listing, local history, to *manifest) bool {
	at := local.anchor()
	switch {
	case at.Name == "":
		return false
	case local.has(to.run):
		return local.position(local.find(to.identity)) < local.position(at)
	case to.Parent == at.identity(), to.Followed == at.identity():
		return false
	}
	if r := runs.firstOf(at); r != nil {
		return to.name < r.name || (to.time.Before(r.time) && !schedule.IsFuture(r.time, s.now()))
	}
	since := s.timeOf(at)
	return !to.time.After(since) && !schedule.IsFuture(since, s.now())
}

// timeOf returns when a snapshot's original was taken. An imported snapshot itself has the time of its import.
func (s *Site) timeOf(at Snapshot) time.Time {
	for _, b := range s.Record.Backups {
		if b.SnapshotID == at.ID.String() && b.TakenAt != nil {
			return *b.TakenAt
		}
	}
	return at.takenAt()
}

// isDemoted reports whether the volume's last change of roles was a demotion, as far as its snapshots tell.
func (h history) isDemoted() bool {
	return h.last(func(s Snapshot) bool { return s.isDemotion() || s.isPromotion() }).isDemotion()
}

// hasHandedOver reports whether another volume has taken over after this volume's demotion. A restored etcd or an
// adoption can have forgotten that.
func (s *Site) hasHandedOver(runs listing, local history) bool {
	own := runs.backups().where(s.isOwn).newest()
	return local.isDemoted() && own != nil && own != runs.backups().newest() && local.find(own.identity).isDemotion()
}

// wantPrimary keeps the outdated disk of such a volume from becoming the newest backup.
func (w *writer) wantPrimary() error {
	if w.switches() || !w.hasHandedOver(w.runs, w.local) {
		return nil
	}
	name := w.Description.Name
	return fault.WithHint(fmt.Errorf("volume %s was demoted, and another volume has taken over", name),
		"run `graven volume demote %s` again; if the other site is lost, `graven volume promote %[1]s --force`", name)
}

var errPromoted = errors.New("the volume was promoted")

// wantStandby fails if the volume has written the newest backup after a promotion, which was interrupted, or which a
// restored etcd has forgotten. No site is the primary then. The backup tells what the volume had followed before.
func (s *Site) wantStandby(ctx context.Context, runs listing, local history) error {
	newest := runs.backups().newest()
	if newest == nil || s.isForeign(newest) || !local.lastOfRoles().isPromotion() {
		return nil
	}
	h, err := s.header(ctx, newest)
	if err != nil || h.Final {
		return unlessDamage(err)
	}
	s.Record.Followed = h.Followed
	if err := s.report(ctx, openapi.ReportProtectionRequest{Followed: &h.Followed}); err != nil {
		return err
	}
	err = fmt.Errorf("standby %s was promoted, and has written the newest backup itself", s.Description.Name)
	return fault.WithHint(fault.Mark(err, errPromoted), "repeat `graven volume promote %s`", s.Description.Name)
}
