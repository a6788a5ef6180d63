package recovery

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// Several series can have one name: a volume was deleted and made again, or two clusters share the target. The first of
// these rules that applies gives the name away:
//
//  1. The series of the cluster's volume with that name counts.
//  2. Of the series of one cluster, the last counts.
//  3. Of the remaining series, that of this cluster counts.
//
// Otherwise only the user knows. The newer backup is no reason: it may be that of any other cluster.

func (p *planner) resolveNames() {
	byName := map[string][]*disk{}
	for _, d := range p.all {
		// A volume that this run does not choose keeps its name from its predecessors, for a later run.
		if d.name != "" && len(d.backups) > 0 && (d.isOpen() || d.verdict.Reason == NotChosen || d.volume != nil) {
			byName[d.name] = append(byName[d.name], d)
		}
	}
	winners := map[*disk]*disk{} // by the losers
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		best := p.claimants(byName[name])
		slices.SortFunc(best, func(a, b *disk) int { return cmp.Compare(a.series, b.series) })
		for _, d := range where(byName[name], (*disk).isOpen) {
			winner := best[max(0, slices.IndexFunc(best, func(o *disk) bool { return o.site() == d.site() }))]
			isForeign := d.site() != winner.site()
			switch {
			case len(best) == 1 && best[0] == d:
			case p.Action == openapi.RecoveryFollow && (isForeign || slices.Contains(best, d) || p.isLater(d, winner)):
				d.takeSpareName()
			case slices.Contains(best, d):
				d.fail(ambiguous, "several volumes have that name (%s): choose a cluster with --of-cluster, or leave "+
					"the other series out with --except", describe(best))
			default:
				winners[d] = winner
				d.skip(namesake, "its name belongs to series %s: %s", winner.series, d.howToRestore())
			}
		}
	}
	losers := where(p.all, func(d *disk) bool { return winners[d] != nil && !p.makesStandbys() })
	for _, d := range losers {
		p.refuseLoser(d, winners[d])
	}
	for _, d := range losers {
		if slices.ContainsFunc(d.guest.disks, (*disk).hasFailed) {
			continue
		}
		for _, o := range where(d.guest.disks, (*disk).isNew) { // they must not join the winner's guest
			o.skip(namesake, "%s of its guest has lost its name to series %s: %s", d.name, winners[d].series,
				o.howToRestore())
		}
	}
}

func (d *disk) isNew() bool { return d.isOpen() && d.volume == nil && len(d.backups) > 0 }

// claimants returns the disks that have a right to their common name, at least one.
func (p *planner) claimants(all []*disk) []*disk {
	if own := where(all, func(d *disk) bool { return d.volume != nil }); len(own) > 0 {
		return own[:1]
	}
	all = where(all, func(d *disk) bool { // another cluster's volume is no rival unless the request means it
		return d.isOpen() || slices.ContainsFunc(all, func(o *disk) bool { return o.isOpen() && o.site() == d.site() })
	})
	last := where(all, func(d *disk) bool {
		return d.site() == "" || !slices.ContainsFunc(all, func(o *disk) bool {
			return o.site() == d.site() && p.isLater(o, d)
		})
	})
	local := where(last, func(d *disk) bool { return d.site() == cmp.Or(p.cluster, p.ClusterID) })
	if len(local) == 1 && p.Action == openapi.RecoveryRestore {
		return local
	}
	return last
}

// isLater orders the volumes that have had a name in one cluster, as far as they had begun by Request.At. If the
// backups of that time have expired, no earlier volume may stand in for them.
func (p *planner) isLater(d, o *disk) bool {
	rank := func(d *disk) int64 {
		if first := d.backups[0].FirstBackupAt; len(d.states) == 0 && !first.IsZero() && !first.After(p.At) {
			return first.Unix()
		}
		return cmp.Or(d.newest().backup, &openapi.Backup{}).Number
	}
	return cmp.Or(cmp.Compare(rank(d), rank(o)), d.newest().time.Compare(o.newest().time),
		cmp.Compare(d.series, o.series)) > 0
}

// refuseLoser fails a disk that has lost its name, if the user can't expect its guest to be left out.
func (p *planner) refuseLoser(d, winner *disk) {
	hasMates := slices.ContainsFunc(d.guest.disks, (*disk).isNew)
	isOtherOwners := !shareParty(d.spec.Owner, d.spec.Groups, winner.spec.Owner, winner.spec.Groups)
	switch {
	case winner.verdict.Reason == NotChosen && isOtherOwners, winner.guest == d.guest && hasMates,
		slices.ContainsFunc(d.guest.disks, func(o *disk) bool { return o.isOpen() && o.volume != nil && p.InPlace }),
		hasMates && d.site() == winner.site() && winner.spec.Together != d.spec.Together:
		d.fail(NameTaken, "its name belongs to series %s: %s; then add --except %s", winner.series, d.howToRestore(),
			d.series)
	}
}

// keepGuestsApart applies the same order to the names of groups, so that no disk joins another cluster's guest.
func (p *planner) keepGuestsApart() {
	mayJoin := func(d *disk) bool {
		return d.volume == nil && d.site() != "" && d.spec.Together != "" &&
			!slices.ContainsFunc(d.guest.disks, func(o *disk) bool { return o.isSplit })
	}
	fresh, byParty := where(p.open(), mayJoin), map[party][]*disk{}
	for _, d := range fresh {
		for _, key := range partiesOf(d.spec.Together, d.spec.Owner, d.spec.Groups) {
			byParty[key] = append(byParty[key], d)
		}
	}
	for _, d := range fresh {
		isHere := slices.ContainsFunc(d.guest.disks, func(o *disk) bool { return o.volume != nil })
		if isHere || p.cluster != "" || d.site() == p.ClusterID {
			continue
		}
		isOwn := func(v *Volume) bool {
			o := p.bySeries[v.series()]
			return o == nil || o.backups.FirstOf(d.site()) == nil
		}
		isForeign := func(o *disk) bool { return o.guest != d.guest && o.site() != d.site() }
		for _, key := range partiesOf(d.spec.Together, d.spec.Owner, d.spec.Groups) {
			if slices.ContainsFunc(byParty[key], isForeign) {
				d.fail(ambiguous, "several clusters have a guest %s: choose one with --of-cluster", key.together)
			} else if slices.ContainsFunc(p.byParty[key], isOwn) {
				d.fail(ambiguous, "it would join this cluster's own guest %s: to restore it anyway, add "+
					"--of-cluster %.8s; to do without it, add --of-cluster this", key.together, d.site())
			}
		}
	}
}

// takeSpareName is for a standby whose primary's name is taken.
func (d *disk) takeSpareName() {
	d.name = SpareName(d.name, d.series)
	d.warn("it is called %s here, because its name is taken", d.name)
}

func (d *disk) howToRestore() string {
	b := cmp.Or(d.current().backup, d.backups[0])
	return fmt.Sprintf("`graven backup restore %s@%s --to NAME` restores it", d.series, b.BackupID)
}

func describe(all []*disk) string {
	var texts []string
	for _, d := range all {
		texts = append(texts, fmt.Sprintf("series %s of cluster %s until %s", d.series, cmp.Or(d.site(), "unknown"),
			words.Time(d.backups[len(d.backups)-1].TakenAt)))
	}
	return strings.Join(texts, "; ")
}
