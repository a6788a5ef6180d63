package recovery

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// A promotion finds a volume that is a primary already if the command is repeated, but also if the user has forgotten
// to end a drill. The guest would then start on the drill's disk. This file tells the two apart.

// keepPrimary refuses to end a switch or a failover in the disk of a drill. A volume that makes backups may as well
// have had a real failover, and only gets a warning unless its former site has been demoted.
func (p *planner) keepPrimary(s *series) {
	s.decide(openapi.VerdictExists, present, "it is a primary already")
	switch v := s.volume; {
	case !v.WasForced(), p.isBesideGuest(v):
	case p.Force: // a failover asks no target, and this one may be a repetition
		p.nameDrill(s, p.hasOutlived(v))
	default:
		p.checkTargets(s)
	}
}

// nameDrill fails a drill whose former site is known to have gone on, unless the user has named it. Else it warns.
func (p *planner) nameDrill(s *series, isOutlived bool) {
	if why := forcedBefore(s.volume); isOutlived && p.isDrill(s.volume) && len(p.Request.Volumes) == 0 {
		s.fail(missedSwitch, "%s; to keep its disk, add --except %s", why, s.name)
	} else {
		s.warn("%s", why)
	}
}

func forcedBefore(v *Volume) string {
	when := "before"
	if at := v.promotedAt(); !at.IsZero() {
		when = "on " + words.Time(at)
	}
	return fmt.Sprintf("it was promoted by force %s, and lacks whatever the other site has written since; if that "+
		"was a drill, run `graven volume demote %s --discard`, and promote the volume again, first without --force",
		when, v.Name)
}

// checkTargets looks for what another site has written since a volume's forced promotion.
func (p *planner) checkTargets(s *series) {
	v, all := s.volume, p.OfForced[s.volume.ID]
	var isOutlived bool
	for _, l := range all {
		why, refuses := Missed(l.Backups, v)
		if refuses {
			s.fail(missedSwitch, "%s", why)
			return
		}
		isOutlived = isOutlived || why != ""
	}
	if isOutlived {
		p.nameDrill(s, true)
	}
	for _, l := range all {
		unknown := fmt.Sprintf("target %s does not tell whether another site has handed writes over since its "+
			"promotion (%v)", l.Target, l.Err)
		if l.Err != nil && p.needsAnswerOf(l.Target, v) {
			s.fail(missedSwitch, "%s: repeat the command when the target works, or add --except %s", unknown, s.name)
		} else if l.Err != nil {
			s.warn("%s", unknown)
		}
	}
}

// needsAnswerOf reports whether a volume fails if a target can't be read. A target that the switch would not use may
// have been lost with the other site. A volume that has followed nothing since its own demotion has most likely had
// that demotion called off.
func (p *planner) needsAnswerOf(target string, v *Volume) bool {
	if primary := v.Protection.Primary; primary != nil && strings.HasPrefix(primary.Snapshot, Demoted) {
		return false
	}
	targets := p.policyTargets(v)
	if last := v.Protection.Target; p.Target != "" || slices.Contains(targets, last) {
		return target == cmp.Or(p.Target, last)
	}
	return slices.Contains(targets, target)
}

// hasOutlived reports whether a standby has a backup that a volume's former site has made after the volume's promotion.
// That proves nothing if the volume's guest makes its backups here by now: that site has then returned from a failover.
func (p *planner) hasOutlived(v *Volume) bool {
	if slices.ContainsFunc(p.byGroup[v.Protection.Together], func(o *Volume) bool {
		return AreTogether(v, o) && !o.Protection.Standby && !p.isDrill(o) && o.Protection.Split == ""
	}) {
		return false
	}
	site, since := cmp.Or(v.Protection.Primary, &openapi.FollowedPrimary{}).ClusterID, v.promotedAt()
	isLater := func(b openapi.NewestBackup) bool { return b.TakenAt != nil && b.TakenAt.After(since) }
	return site != "" && !since.IsZero() && slices.ContainsFunc(p.Facts.Volumes, func(o Volume) bool {
		has := &o.Protection
		return has.Standby && has.Primary != nil && has.Primary.ClusterID == site &&
			slices.ContainsFunc(has.Backups, isLater)
	})
}

// Missed returns which writes of another site a primary lacks since its forced promotion, or "". refuses says that this
// site has handed them over, so that a planned promotion must fail. all has the backups of the volume's series.
func Missed(all []openapi.Backup, v *Volume) (why string, refuses bool) {
	if !v.WasForced() {
		return "", false
	}
	// The lists have whole seconds, and the promotion's snapshot has the precise time.
	later := slices.Clone(all)
	for i := range later {
		later[i].TakenAt = later[i].TakenAt.Add(time.Second)
	}
	s, former := seriesOf(later, v), cmp.Or(v.Protection.Source, &openapi.StandbySource{}).VolumeID
	for i := range all {
		switch b := &all[i]; {
		case b.Discarded, b.VolumeID == v.ID, b.Identity == v.Protection.Followed:
		case s.lastOf(b.VolumeID) != i, !s.mayFollowPromotion(i):
		case b.Final && b.FirstBackupAt.IsZero() && s.lastOf(v.ID) > i: // 0.11.0 does not record --discard
			why = forcedBefore(v)
		case b.Final:
			return fmt.Sprintf("it was promoted by force, and another site has handed its own disk over on %s: to "+
				"keep the disk of this site, as after a failover, demote the other site's volume with --discard, or "+
				"add --except %s; to give up the writes of this site, as after a drill, run `graven volume demote "+
				"%[2]s --discard` here; then repeat this command", words.Time(b.TakenAt), v.Name), true
		case b.VolumeID == former:
			why = forcedBefore(v)
		}
	}
	return why, false
}

// mayFollowPromotion is false only for another writer's backup that is known to be from before the promotion of the
// cluster's primary. The user may have deleted that promotion's snapshot. The order of a series holds even if two
// sites' clocks differ.
func (s *series) mayFollowPromotion(i int) bool {
	has, at := &s.volume.Protection, s.volume.promotedAt()
	for j, b := range slices.Backward(s.backups) {
		if b.VolumeID != s.volume.ID {
			continue
		}
		if b.Final || b.Followed != has.Followed || b.TakenAt.Before(at) { // of an earlier term
			break
		}
		if j < i {
			return true
		}
		if b.PromotedAt.After(at) {
			at = b.PromotedAt
		}
	}
	if !at.IsZero() {
		return s.backups[i].TakenAt.After(at)
	}
	followed := slices.IndexFunc(s.backups, func(b *openapi.Backup) bool { return b.Identity == has.Followed })
	return followed < i && (followed >= 0 || !s.hasHandedOver(i))
}

// WasForced reports whether a volume has been a standby, and may have followed no final backup before its promotion.
// After a promotion by 0.11.0, only the snapshots tell.
func (v *Volume) WasForced() bool {
	has := &v.Protection
	isFinal := func(s Snapshot) bool { return identityOf(s) == has.Followed && strings.HasPrefix(s.Name, Demoted) }
	if has.Primary == nil {
		return !has.Standby && has.Followed != "" && !slices.ContainsFunc(v.Snapshots, isFinal)
	}
	return !has.Standby && !IsHandedOver(has)
}

// IsHandedOver reports whether the last backup that a volume has followed was a final one. The record of its own
// demotion names neither a volume nor a cluster.
func IsHandedOver(has *openapi.Protection) bool {
	p := has.Primary
	return p != nil && p.Name+p.ClusterID != "" && strings.HasPrefix(p.Snapshot, Demoted)
}
