package recovery

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// Several series can have one name: a volume was deleted and made again, was restored, or two clusters share the
// target. The first of these rules that applies gives the name away:
//
//  1. The cluster has a volume of that name, and the series is its own, or the one from which it was restored.
//  2. Of the volumes that have had the name one after the other, only the last counts. One volume follows another if
//     both are of one cluster, or if it was restored from the other, which has written nothing since.
//  3. Of the remaining series, that of this cluster counts.
//
// Otherwise only the user knows. The newer backup is no reason: it may be that of any other cluster.

func (p *planner) resolveNames() {
	byName := map[string][]*series{}
	for _, s := range p.open() {
		if s.name != "" {
			byName[s.name] = append(byName[s.name], s)
		}
	}
	winners := map[*series]*series{} // by the losers
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		best := p.claimants(byName[name])
		for _, s := range byName[name] {
			switch {
			case !slices.Contains(best, s):
				winners[s] = best[0]
				s.skip(namesake, "its name belongs to series %s: `graven backup restore %s --to NAME` restores it",
					best[0].id, s.id)
			case len(best) > 1 && p.Action == openapi.RecoveryRestore:
				s.fail(ambiguous, "several volumes have that name (%s): choose a cluster with --of-cluster, or leave "+
					"the other series out with --except", describe(best))
			case len(best) > 1:
				s.name = s.spareName()
			}
		}
	}
	if p.Action == openapi.RecoveryRestore {
		p.keepGuestsApart()
	}
	for _, s := range p.all {
		if winner := winners[s]; winner != nil {
			p.settleLoser(s, winner, s.isOfOtherCluster(winner) && !areOfOneLine(byName[s.name], s, winner))
		}
	}
}

// keepGuestsApart applies the same order to the names of groups, so that no disk joins another cluster's guest.
func (p *planner) keepGuestsApart() {
	byGroup := map[string][]*series{}
	for _, s := range p.all {
		together := s.spec.Together
		if s.volume != nil {
			together = s.volume.Protection.Together
		}
		byGroup[together] = append(byGroup[together], s)
	}
	for _, s := range p.open() {
		if s.spec.Together == "" || s.volume != nil || s.copied != nil {
			continue
		}
		namesakes := byGroup[s.spec.Together]
		guest := where(namesakes, s.sharesCluster)
		if i := slices.IndexFunc(guest, func(o *series) bool { return o.verdict.Reason == ambiguous }); i >= 0 {
			s.fail(ambiguous, "%s of its group has a name that several volumes have: choose a cluster with "+
				"--of-cluster", guest[i].name)
			continue
		}

		local := where(namesakes, func(o *series) bool { return o.volume != nil && s.isOfOtherCluster(o) })
		isHere := func(o *series) bool {
			return o.volume != nil || o.copied != nil ||
				slices.ContainsFunc(local, func(l *series) bool { return o.originOf(l) != nil })
		}
		if len(local) > 0 && p.OfCluster == "" && !slices.ContainsFunc(guest, isHere) {
			s.skip(otherCluster, "it belongs to cluster %s, and this cluster has its own group %s: "+
				"`graven backup restore %s --to NAME` restores it", s.clusters[0], s.spec.Together, s.id)
		}
	}
}

// claimants returns the series that have a right to their common name, at least one.
func (p *planner) claimants(all []*series) []*series {
	own := where(all, func(s *series) bool { return s.volume != nil })
	copied := where(all, func(s *series) bool { return s.copied != nil })
	switch {
	case len(own) > 0 && (!p.InPlace || len(own[0].points) > 0 || len(copied) == 0):
		return own[:1]
	case len(copied) > 0:
		return copied[:1]
	}

	last := where(all, func(s *series) bool {
		return !slices.ContainsFunc(all, func(o *series) bool { return o.isBetterThan(s) && areOfOneLine(all, s, o) })
	})
	local := where(last, func(s *series) bool { return slices.Contains(s.clusters, p.ClusterID) })
	if p.OfCluster != "" { // a series without a cluster may be of any
		local = where(last, func(s *series) bool { return len(s.clusters) > 0 })
	}
	if len(local) == 1 && p.Action == openapi.RecoveryRestore {
		return local
	}
	return last
}

// isBetterThan prefers a series that can be restored, and then the later one.
func (s *series) isBetterThan(o *series) bool {
	if (s.moment == nil) != (o.moment == nil) {
		return s.moment != nil
	}
	ours, theirs := s.current().time, o.current().time
	if ours.Equal(theirs) {
		return s.id > o.id
	}
	return ours.After(theirs)
}

// areOfOneLine reports whether two series have had a name one after the other, possibly with others between them.
func areOfOneLine(all []*series, from, to *series) bool {
	line := []*series{from}
	for i := 0; i < len(line); i++ {
		line = append(line, where(all, func(o *series) bool {
			return !slices.Contains(line, o) && (line[i].sharesCluster(o) || line[i].follows(o) || o.follows(line[i]))
		})...)
	}
	return slices.Contains(line, to)
}

// follows reports whether the series has taken the place of another. Backups without a cluster have only their times.
func (s *series) follows(o *series) bool {
	isLater := !s.backups[0].TakenAt.Before(o.backups[len(o.backups)-1].TakenAt)
	return isLater && (!s.isOfOtherCluster(o) || o.originOf(s) != nil)
}

// settleLoser decides what the loss of its name means for a series and for its group.
func (p *planner) settleLoser(s, winner *series, isForeign bool) {
	mates := where(s.mates(), (*series).isOpen)
	isReplaced := func(o *series) bool { return p.InPlace && p.byName[o.name] != nil }
	switch {
	case s.copied != nil: // the volume with the name has its data
	case isForeign && p.Action == openapi.RecoveryFollow:
		s.verdict.State, s.name = "", s.spareName()
	case isForeign:
		// The other disks of that cluster's guest must not join this cluster's guest.
		for _, o := range append(where(mates, func(o *series) bool { return o.volume == nil }), s) {
			o.skip(otherCluster, "it belongs to cluster %s, whose volume %s has the name of series %s: "+
				"`graven backup restore %s --to NAME` restores it", s.clusters[0], s.name, winner.id, o.id)
		}
	case p.Action == openapi.RecoveryFollow:
	case slices.ContainsFunc(mates, isReplaced), len(mates) > 0 && winner.spec.Together != s.spec.Together:
		s.fail(nameTaken, "its group needs it, but its name belongs to series %s: restore it with "+
			"`graven backup restore %s --to NAME`, and add --except %[2]s", winner.id, s.id)
	case len(winner.points) > 0 && len(s.points) > 0 && s.newest().time.After(winner.backups[0].TakenAt):
		winner.warn("another volume of that name has backups until %s, and is left out: "+
			"`graven backup restore %s --to NAME` restores it", words.Time(s.newest().time), s.id)
	}
}

// spareName returns the name of a standby whose primary's name is taken.
func (s *series) spareName() string {
	name := SpareName(s.name, s.id)
	s.warn("it is called %s here, because its name is taken", name)
	return name
}

// SpareName returns the name for the standby of a series if its primary's name is taken.
func SpareName(name, series string) string {
	return fmt.Sprintf("%s-%.8s", words.Clip(name, 54), series)
}

func describe(all []*series) string {
	var texts []string
	for _, s := range all {
		text := "series " + s.id
		if len(s.clusters) > 0 {
			text += " of cluster " + s.clusters[len(s.clusters)-1]
		}
		texts = append(texts, text+" until "+words.Time(s.backups[len(s.backups)-1].TakenAt))
	}
	return strings.Join(texts, "; ")
}
