package recovery

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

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
	for _, s := range p.all {
		if s.name != "" && (s.isOpen() || s.verdict.Reason == NotChosen || s.isKept()) {
			byName[s.name] = append(byName[s.name], s)
		}
	}
	winners := map[*series]*series{} // by the losers
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		chosen := where(byName[name], (*series).isOpen)
		if len(chosen) == 0 {
			continue
		}
		// A volume that this run does not choose keeps its name from its predecessors, for a later run.
		p.findPutBack(byName[name])
		p.findExpired(byName[name])
		p.findLines(byName[name])
		best := p.claimants(where(byName[name], func(s *series) bool {
			return s.isKept() || slices.ContainsFunc(chosen, func(o *series) bool { return o == s || o.line == s.line })
		}))
		for _, s := range chosen {
			switch {
			case !slices.Contains(best, s):
				winners[s] = best[0]
				s.skip(namesake, "its name belongs to series %s: `graven backup restore %s --to NAME` restores it",
					best[0].id, s.reference())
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
			p.settleLoser(s, winner, s.isOfOtherCluster(winner) && s.line != winner.line,
				byName[s.name])
		}
	}
}

// isKept reports whether the user has excepted a volume of the cluster by an ID, which leaves it its name.
func (s *series) isKept() bool {
	return s.verdict.Reason == excepted && (s.volume != nil || s.copied != nil)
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
		namesakes := where(byGroup[s.spec.Together], func(o *series) bool {
			return shareParty(s.spec.Owner, s.spec.Groups, o.spec.Owner, o.spec.Groups)
		})
		isInGroup := func(b *openapi.Backup) bool { return b.Together == s.spec.Together }
		guest := where(namesakes, func(o *series) bool { return s.meets(o, isInGroup) })
		if i := slices.IndexFunc(guest, func(o *series) bool { return o.verdict.Reason == ambiguous }); i >= 0 {
			s.fail(ambiguous, "%s of its group has a name that several volumes have: choose a cluster with "+
				"--of-cluster", guest[i].name)
			continue
		}

		isHere := func(o *series) bool { return o.volume != nil || o.copied != nil || p.restoreOf(o) != nil }
		isUnrelated := func(o *series) bool {
			isRelated := func(theirs *series) bool { return slices.ContainsFunc(guest, theirs.isCopyOrOriginOf) }
			return s.isOfOtherCluster(o) && !slices.ContainsFunc(where(namesakes, o.sharesCluster), isRelated)
		}
		if p.cluster != "" || len(s.clusters) == 0 || slices.Contains(s.clusters, p.ClusterID) ||
			slices.ContainsFunc(guest, isHere) {
			continue
		}

		others := where(namesakes, isUnrelated)
		isInUseHere := slices.ContainsFunc(p.byGroup[s.spec.Together], func(v *Volume) bool {
			return p.byKey[v.series()] == nil && shareParty(v.Owner, v.parties(), s.spec.Owner, s.spec.Groups)
		})
		switch {
		case slices.ContainsFunc(others, isHere):
			s.skip(otherCluster, "it belongs to cluster %s, and this cluster has its own group %s: "+
				"`graven backup restore %s --to NAME` restores it", s.clusters[0], s.spec.Together, s.reference())
		case isInUseHere, slices.ContainsFunc(others, func(o *series) bool { return !o.isSkipped() }):
			s.fail(ambiguous, "it would join another cluster's guest in group %s: to restore it anyway, add "+
				"--of-cluster %.8s", s.spec.Together, s.clusters[0])
		}
	}
}

func (s *series) isCopyOrOriginOf(o *series) bool {
	return s.originOf(o) != nil || o.originOf(s) != nil
}

// claimants returns the series that have a right to their common name, at least one.
func (p *planner) claimants(all []*series) []*series {
	own := where(all, func(s *series) bool { return s.volume != nil })
	copied := where(all, func(s *series) bool { return s.copied != nil })
	switch {
	case len(own) > 0 && (!p.InPlace || p.hadBegun(own[0]) || len(copied) == 0):
		return own[:1]
	case len(copied) > 1 && p.InPlace: // a copy of a copy has the snapshot of both series
		return []*series{slices.MaxFunc(copied, func(a, b *series) int { return a.lastTime().Compare(b.lastTime()) })}
	case len(copied) > 0:
		return copied[:1]
	}

	all = where(all, func(s *series) bool { return !s.isGivenUp })
	last := where(all, func(s *series) bool {
		isLater := func(o *series) bool { return o.line == s.line && o.isBetterThan(s) }
		return !slices.ContainsFunc(all, isLater)
	})
	last = where(last, func(s *series) bool { return !p.givesWayToOrigin(s, last) })
	local := where(last, func(s *series) bool { return slices.Contains(s.clusters, p.ClusterID) })
	if p.cluster != "" { // a series without a cluster may be of any
		local = where(last, func(s *series) bool { return len(s.clusters) > 0 })
	}
	if len(local) == 1 && p.Action == openapi.RecoveryRestore {
		return local
	}
	return last
}

// hadBegun reports whether a series had a backup at the chosen time. If that backup has expired, no other volume may
// stand for it.
func (p *planner) hadBegun(s *series) bool {
	first := s.backups[0].FirstBackupAt
	return len(s.points) > 0 || (!first.IsZero() && !first.After(p.At))
}

// givesWayToOrigin is for a deleted copy, which may be of an attempt with the wrong time. Its origin stands for it at a
// time before its first backup.
func (p *planner) givesWayToOrigin(s *series, others []*series) bool {
	isOrigin := func(o *series) bool { return o != s && len(o.points) > 0 && o.originOf(s) != nil }
	return !p.hadBegun(s) && slices.ContainsFunc(others, isOrigin)
}

// isBetterThan prefers a series that existed at the chosen time, and then the later one. A copy that has only backed up
// its restored snapshot has the time of its origin, and may have a rehearsal's options, so the origin is better. The
// clusters come before the IDs, so that all disks of a guest decide alike.
func (s *series) isBetterThan(o *series) bool {
	if ours, theirs := later(s.lastTime(), s.namedAt), later(o.lastTime(), o.namedAt); !ours.Equal(theirs) {
		return ours.After(theirs)
	}
	addsNothing := func(s *series) bool { return s.endsAtOrigin() || (len(s.points) == 0 && isOfOrigin(s.backups[0])) }
	if addsNothing(s) != addsNothing(o) {
		return addsNothing(o)
	}
	return cmp.Or(slices.Compare(s.clusters, o.clusters), cmp.Compare(s.id, o.id)) > 0
}

// findExpired dates the series that had the name at the chosen time, and whose backups of that time have expired.
func (p *planner) findExpired(all []*series) {
	for _, s := range where(all, func(s *series) bool { return len(s.points) == 0 && p.hadBegun(s) }) {
		hadItThen := func(o *series) bool { // s has begun under another name
			last := o.backups[len(o.backups)-1]
			return len(o.points) > 0 && o.sharesCluster(s) && s.hasName(last) && last.TakenAt.After(p.At)
		}
		if !slices.ContainsFunc(all, hadItThen) {
			s.namedAt = s.backups[0].FirstBackupAt
		}
	}
}

// findPutBack is for the copies that have no snapshot of their own in the target yet, and so only the times of their
// origins. The user has given up the volumes that had the name in such a copy's cluster before, whatever their times.
func (p *planner) findPutBack(all []*series) {
	for _, s := range where(all, (*series).endsAtOrigin) {
		at := s.newest().backup.FirstBackupAt
		if !p.At.IsZero() && at.After(p.At) {
			continue
		}
		for _, o := range all {
			theirs := cmp.Or(cmp.Or(o.newest(), &point{}).backup, o.backups[0])
			switch {
			case o == s:
			case o.sharesCluster(s) && o.originOf(s) != nil:
				s.namedAt = at
			case s.meets(o, s.hasName) && at.After(later(o.lastTime(), theirs.FirstBackupAt)):
				o.isGivenUp = true
			}
		}
	}
}

func (s *series) hasName(b *openapi.Backup) bool { return b.Volume == s.name }

// endsAtOrigin reports whether the series' newest point is the snapshot from which its volume was restored.
func (s *series) endsAtOrigin() bool {
	b := cmp.Or(s.newest(), &point{}).backup
	return b != nil && isOfOrigin(b)
}

// isOfOrigin reports whether a backup has the snapshot, and so the time, from which its volume was restored.
func isOfOrigin(b *openapi.Backup) bool { return b.Origin != "" && b.Origin == b.Identity }

// findLines gives the same line to the series that have had a name one after the other.
func (p *planner) findLines(all []*series) {
	for i, s := range all {
		s.line = i
		for _, o := range all[:i] {
			follows := func(s, o *series) bool { return !s.isGivenUp && p.follows(s, o) }
			if o.line == s.line || (!s.meets(o, s.hasName) && !follows(s, o) && !follows(o, s)) {
				continue
			}
			former := s.line
			for _, one := range where(all[:i+1], func(one *series) bool { return one.line == former }) {
				one.line = o.line
			}
		}
	}
}

// follows reports whether a series has taken the place of another. A copy has done so only if it was restored from
// the other's end: its own first backups expire, so their times don't tell whether the other has gone on. Backups
// without a cluster have nothing but their times, which count only if nothing says that two clusters share the target.
func (p *planner) follows(s, o *series) bool {
	last := o.backups[len(o.backups)-1]
	own := slices.IndexFunc(s.backups, func(b *openapi.Backup) bool { return !isOfOrigin(b) })
	if own >= 0 && s.backups[own].TakenAt.Before(last.TakenAt) {
		return false
	}
	if s.backups[0].VolumeID == last.VolumeID { // an adoption has given a former standby a new series
		return true
	}
	if origin := o.originOf(s); origin != nil {
		return origin == last || origin == o.current().backup
	}
	if s.backups[0].TakenAt.Before(last.TakenAt) {
		return false
	}
	mayBeOurs := len(o.clusters) == 0 && !p.CreatedAt.IsZero() && p.CreatedAt.Before(last.TakenAt.Add(time.Second))
	isTheirs := len(s.clusters) > 0 && !slices.Contains(s.clusters, p.ClusterID)
	return !s.isOfOtherCluster(o) && !p.isShared && (!mayBeOurs || !isTheirs)
}

// settleLoser decides what the loss of its name means for a series and for its group.
func (p *planner) settleLoser(s, winner *series, isForeign bool, namesakes []*series) {
	p.skipRenamedMates(s, winner)
	p.doubtSuccession(s, winner)
	mates := where(s.mates(), (*series).isOpen)
	isReplaced := func(o *series) bool { return p.InPlace && p.byName[o.name] != nil }
	isPredecessorHere := slices.ContainsFunc(namesakes, func(o *series) bool {
		return o.copied != nil && s.volume == nil && s.sharesCluster(o) && s.isBetterThan(o)
	})
	switch {
	case s.copied != nil: // both series are those of the volume with the name
		winner.origin = cmp.Or(winner.origin, s)
		s.skip(namesake, "the cluster's volume was restored from this series, and has backups of its own")
	case s.volume != nil && winner.copied != nil:
	case p.Action == openapi.RecoveryFollow && (isForeign || s.isBetterThan(winner)):
		s.verdict.State, s.name = "", s.spareName()
	case p.tearsGuest(s, winner, mates):
		for _, o := range append(mates, winner) {
			o.fail(ambiguous, "a deleted copy of %s has later backups, which don't fit the rest of its guest: for "+
				"the guest's own moment, add --except %s; for the copy, add --apart", s.name, winner.id)
		}
	case isForeign:
		if origin := s.originOf(winner); origin != nil && winner.volume == nil && origin != s.current().backup {
			winner.originDoubt = fmt.Sprintf("it was restored from the backup of %s, and deleted: for its own "+
				"backups, add --of-cluster %s; for its origin's later backups, add --of-cluster %s",
				words.Time(origin.TakenAt), winner.site(), s.site())
		}
		// The other disks of that cluster's guest must not join this cluster's guest.
		for _, o := range append(where(mates, func(o *series) bool { return o.volume == nil }), s) {
			o.skip(otherCluster, "it belongs to cluster %s, whose volume %s has the name of series %s: "+
				"`graven backup restore %s --to NAME` restores it", s.clusters[0], s.name, winner.id, o.reference())
		}
	case p.Action == openapi.RecoveryFollow:
	case isPredecessorHere:
		s.fail(NameTaken, "an earlier volume of that name was restored: rename that volume, or add --except %s", s.id)
	case winner.verdict.Reason == NotChosen && !shareParty(s.spec.Owner, s.spec.Groups, winner.spec.Owner,
		winner.spec.Groups):
		s.fail(NameTaken, "another owner's volume has got its name: restore it with `graven backup restore %s --to "+
			"NAME`, and add --except %s", s.reference(), s.id)
	case slices.ContainsFunc(mates, isReplaced), len(mates) > 0 && winner.spec.Together != s.spec.Together:
		s.fail(NameTaken, "its group needs it, but its name belongs to series %s: restore it with "+
			"`graven backup restore %s --to NAME`, and add --except %s", winner.id, s.reference(), s.id)
	case len(s.points) == 0 && p.wasSilent(winner):
		winner.warn("a later volume of that name may have existed at the chosen time, but its oldest backup is of "+
			"%s: `graven backup ls %s` lists its backups", words.Time(s.backups[0].TakenAt), s.id)
	case len(s.points) > 0 && (s.lastTime().After(winner.backups[0].TakenAt) || len(s.clusters) == 0):
		winner.warn("another volume of that name has backups until %s, and is left out: "+
			"`graven backup restore %s --to NAME` restores it", words.Time(s.newest().time), s.reference())
	}
}

// wasSilent reports whether a deleted volume had missed backups by the chosen time. The next volume of its name may
// have existed then, and older releases have not recorded when a series began.
func (p *planner) wasSilent(s *series) bool {
	last := s.newest()
	return last != nil && s.volume == nil && s.copied == nil &&
		p.At.Sub(last.time) > cmp.Or(s.usualLag(last), usualLimit)
}

// skipRenamedMates is for a guest that was restored, and whose disks may have other names in the guest of the copy.
func (p *planner) skipRenamedMates(s, winner *series) {
	if p.Action != openapi.RecoveryRestore || s.copied != nil || s.originOf(winner) == nil {
		return
	}
	isGone := func(o *series) bool { return o.isOpen() && o.volume == nil && o.copied == nil }
	for _, o := range where(s.mates(), isGone) {
		for _, key := range winner.current().members {
			if c := p.byKey[key]; c != nil && c != o && o.originOf(c) != nil {
				o.skip(namesake, "its guest has a copy of it, which is called %s: `graven backup restore %s --to "+
					"NAME` restores it", c.name, o.reference())
			}
		}
	}
}

// tearsGuest reports whether a series has lost its name to a deleted copy that has never been in its guest.
func (p *planner) tearsGuest(s, winner *series, mates []*series) bool {
	isApart := func(o *series) bool { return o.volume == nil && !slices.Contains(winner.current().members, o.key) }
	origin := s.originOf(winner)
	return p.Action == openapi.RecoveryRestore && !p.Apart && winner.isOpen() && winner.volume == nil &&
		origin != nil && len(mates) > 0 &&
		len(where(mates, isApart)) == len(mates) && (origin != s.current().backup || !winner.endsAtOrigin())
}

// spareName returns the name of a standby whose primary's name is taken.
func (s *series) spareName() string {
	name := SpareName(s.name, s.id)
	s.warn("it is called %s here, because its name is taken", name)
	return name
}

// SpareName adds the beginning of an ID to the name of a volume or a group, if that name is taken.
func SpareName(name, id string) string {
	return fmt.Sprintf("%s-%.8s", words.Clip(name, maxSpareBase), id)
}

// reference names the series' backup for a command. The series alone would also mean its first writer.
func (s *series) reference() string {
	if b := s.current().backup; b != nil {
		return s.id + "@" + b.BackupID
	}
	return s.id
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
