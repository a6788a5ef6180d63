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

// Nothing in a target tells a drill from a failover, or a rehearsal's copy from a restored volume. And the newest
// backup may be that of a site which has returned with a stale disk. So a plan never chooses among sites: it fails
// until the request names one.

// refuseSites fails the open series whose disks depend on the choice of a site, and the rest of their guests.
func (p *planner) refuseSites() {
	isNew := func(s *series) bool { return s.verdict.JobID == "" } // or else an earlier run has chosen
	for _, s := range where(p.open(), isNew) {
		if b := s.current().backup; s.isSplit || (p.mayMeanOtherSite(s, b) && !p.namesSiteOf(s, b)) {
			s.fail(twoSites, "%s: choose a site with --of-cluster; or restore one of these backups with --to, and add "+
				"--except %s", describeSites(s.contenders, p.At), s.id)
		} else if s.originDoubt != "" {
			s.fail(twoSites, "%s", s.originDoubt)
		}
	}
	for _, s := range where(p.open(), isNew) {
		split := where(p.membersOf(s), func(o *series) bool { return o.verdict.Reason == twoSites && !p.hasLeft(s, o) })
		if len(split) > 0 && !p.Apart && !p.makesStandbys() {
			s.fail(groupBlocked, "it was left alone, because %s of its group has failed", split[0].name)
		}
	}
}

func (p *planner) mayMeanOtherSite(s *series, b *openapi.Backup) bool {
	return slices.Contains(s.contenders, b) && s.isContested(b, s.contenders, p.At)
}

// namesSiteOf reports whether the request's cluster is that of a backup, and of no other writer of its series.
func (p *planner) namesSiteOf(s *series, b *openapi.Backup) bool {
	isRival := func(o *openapi.Backup) bool { return o.ClusterID == p.cluster && o.VolumeID != b.VolumeID }
	return p.cluster != "" && b.ClusterID == p.cluster && !slices.ContainsFunc(s.contenders, isRival)
}

// doubtOrigin notes that a copy and its origin have different disks. If the request names a site, it only warns.
func (p *planner) doubtOrigin(s *series, format string, args ...any) {
	if why := fmt.Sprintf(format, args...); p.cluster != "" {
		s.warn("%s", why)
	} else {
		s.originDoubt = why + ": to confirm that, add --of-cluster " + s.site()
	}
}

// doubtSuccession is for a series that has lost its name to a later one, which may be of a rehearsal, or of an
// unrelated cluster.
func (p *planner) doubtSuccession(s, winner *series) {
	isHere := winner.volume != nil || winner.copied != nil || slices.Contains(winner.clusters, p.ClusterID)
	if isHere || p.cluster != "" || p.Action != openapi.RecoveryRestore || len(s.points) == 0 {
		return
	}
	switch {
	case s.isOfOtherCluster(winner) && s.originOf(winner) != nil:
		winner.originDoubt = fmt.Sprintf("it is a restored copy of another cluster's volume, and may be that of a "+
			"rehearsal: for the copy, add --of-cluster %s; for its origin, add --of-cluster %s",
			winner.site(), s.site())
	case len(s.clusters) == 0:
		winner.originDoubt = fmt.Sprintf("several volumes have had that name, perhaps in two clusters (%s): leave one "+
			"series out with --except", describe([]*series{s, winner}))
	}
}

// site returns a value of Request.OfCluster that chooses the series.
func (s *series) site() string {
	if len(s.clusters) == 0 {
		return ThisCluster
	}
	return words.Clip(s.clusters[0], 8)
}

// isContested reports whether a user who restores to a time, which may be zero, may have meant another site's backup
// than b. The past of the cluster's own primary is not in doubt.
func (s *series) isContested(b *openapi.Backup, states []*openapi.Backup, at time.Time) bool {
	if s.volume != nil && !s.volume.Protection.Standby {
		return false
	}
	// The other site may be lost, and the backups of b's site from before the split may have expired.
	hasNotGivenWay := func(o *openapi.Backup) bool {
		if o.VolumeID == b.VolumeID || isAfter(o, at) {
			return false
		}
		end := s.endOfTerm(slices.Index(s.backups, o))
		return !s.backups[end].Final && !s.backups[end].Discarded && !s.hasHandedOver(end) && !o.PromotedAt.IsZero()
	}
	other := s.forcedFrom(b)
	return s.ranBeside(b, states) || isSplit(states[:slices.Index(states, b)+1]) ||
		(other != nil && slices.Contains(states, other)) || slices.ContainsFunc(states, hasNotGivenWay)
}

// describeSites names each writer's newest state up to a time, which may be zero.
func describeSites(states []*openapi.Backup, at time.Time) string {
	var writers, texts []string
	for _, b := range slices.Backward(states) {
		if !isAfter(b, at) && !slices.Contains(writers, b.VolumeID) {
			writers = append(writers, b.VolumeID)
			texts = append(texts, fmt.Sprintf("%s@%s of cluster %.8s, until %s", b.Series, b.BackupID,
				cmp.Or(b.ClusterID, "unknown"), words.Time(b.TakenAt)))
		}
	}
	return "several sites have written it (" + strings.Join(texts, "; ") + ")"
}
