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
// to end a drill. The guest would then start on the drill's disk. Only the user can tell the two apart.

// keepPrimary refuses to end a switch or a failover in what may be the disk of a drill.
func (p *planner) keepPrimary(s *series) {
	s.decide(openapi.VerdictExists, present, "it is a primary already")
	switch v := s.volume; {
	case !v.WasForced(), p.isBesideGuest(v):
	case p.Force: // a failover asks no target
		p.wantThisSite(s, ForcedBefore(v))
	default:
		p.checkTargets(s)
	}
}

// wantThisSite fails a volume that would keep this site's disk, unless the request names this site.
func (p *planner) wantThisSite(s *series, why string) {
	if p.OfCluster == "" {
		s.fail(missedSwitch, "%s; %s", why, KeepRemedy)
	}
}

// KeepRemedy says how to confirm the disk of a volume that was promoted by force.
const KeepRemedy = "to keep the disk of this site, add --of-cluster " + ThisCluster

// ForcedBefore says what a volume that was promoted by force may lack, and how to end a drill.
func ForcedBefore(v *Volume) string {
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
	for _, l := range all {
		switch why, refuses := Missed(l.Backups, v); {
		case refuses:
			s.fail(missedSwitch, "%s", why)
			return
		case why != "":
			p.wantThisSite(s, why)
		case l.Err != nil && !s.hasFailed():
			p.wantThisSite(s, fmt.Sprintf("target %s does not tell whether another site has handed writes over since "+
				"its promotion (%v): repeat the command when the target works", l.Target, l.Err))
		}
	}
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
			why = ForcedBefore(v)
		case b.Final:
			return fmt.Sprintf("it was promoted by force, and another site has handed its own disk over on %s: to "+
				"keep the disk of this site, as after a failover, demote the other site's volume with --discard, or "+
				"add --except %s; to give up the writes of this site, as after a drill, run `graven volume demote "+
				"%[2]s --discard` here; then repeat this command", words.Time(b.TakenAt), v.Name), true
		case b.VolumeID == former:
			why = ForcedBefore(v)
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
