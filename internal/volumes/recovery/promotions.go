package recovery

import (
	"cmp"
	"slices"
	"strings"

	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/openapi"
)

// planPromotions gives the standbys of a guest one group, because one job promotes them.
func (p *planner) planPromotions() {
	p.refuseFormerNames(p.open())
	standbys := p.open()
	p.readStandbys(standbys)
	p.addMissingStandbys(standbys)
	for _, s := range where(standbys, func(s *series) bool { return s.isOpen() && !p.Apart }) {
		drills := where(p.membersOf(s), func(o *series) bool {
			return o.verdict.Reason == missedSwitch || o.verdict.Reason == twoSites
		})
		if len(drills) > 0 {
			s.fail(groupBlocked, "it was left alone, because %s of its group has failed", drills[0].name)
		}
	}
	guests := p.guestsOf(standbys)
	for _, guest := range guests {
		p.refuseLockedGuest(guest)
	}
	if p.Force {
		p.planForce(guests)
	}
	for _, guest := range guests {
		g := &group{} // also gets a former disk that returns to the same moment
		for _, s := range where(guest, func(s *series) bool { return !s.hasFailed() }) {
			if g.add(s); s.isOpen() {
				s.plan(switches, "it becomes the primary if the target has the other site's final backup")
			}
			if name := s.volume.NameAtOtherSite(); name != "" {
				s.warn("the other site calls it %s", name)
			}
		}
	}
	p.refuseFormerNames(where(p.all, (*series).wasJustPromoted)) // only the final backups may have had the new names
}

// addMissingStandbys fails the disks that a guest had at the other site, and that have no standby.
func (p *planner) addMissingStandbys(standbys []*series) {
	known := map[string]bool{}
	for _, s := range p.all {
		known[s.id] = true
	}
	for _, job := range p.Jobs {
		id, _, _ := strings.Cut(job.Request.Backup, "@")
		if !job.Request.Standby || known[id] {
			continue
		}
		if known[id] = p.byName[job.Volume] != nil; !known[id] && schedule.Choice(p.Of) == schedule.AllVolumes {
			known[id] = true
			o := p.add(id, &series{id: id, name: job.Volume})
			if p.skipUnwanted(o, p.Owns == nil || p.Owns(job.CreatedBy, nil)); o.isOpen() {
				o.fail(unfinished, stillImported)
			}
		}
	}
	for _, s := range slices.Concat(standbys, where(p.all, (*series).wasJustPromoted)) {
		primary := cmp.Or(s.volume.Protection.Primary, &openapi.FollowedPrimary{}) // even if an import is ahead of it
		for _, id := range slices.Concat(primary.Partners, listOf(primary.BackedUp)) {
			if known[id] {
				continue
			}
			known[id] = true
			o := p.add(id, &series{id: id})
			if p.skipUnwanted(o, len(p.Request.Volumes) == 0); o.isOpen() {
				o.fail(noStandby, "it belongs to the group of %s, and has no standby: `graven backup restore %s --to "+
					"NAME --standby` makes one from the target; to do without it, add --except %[2]s", s.name, id)
			} else if o.verdict.Reason == NotChosen {
				s.warn("its group also had the disk %s, which has backups, but no standby here: `graven backup "+
					"restore %[1]s --to NAME --standby` makes one", id)
			}
		}
		for _, id := range listOf(primary.Members) {
			if !known[id] && s.isOpen() && !slices.Contains(p.Except, id) {
				s.warn("its group also had the disk %s, which has no standby here", id)
			}
		}
	}
}

// wasJustPromoted reports whether a chosen primary has made no ordinary backup since its promotion. Until then, a
// repeated command still asks for the rest of its guest.
func (s *series) wasJustPromoted() bool {
	if s.verdict.State != openapi.VerdictExists || s.volume.Protection.Primary == nil {
		return false
	}
	has := &s.volume.Protection
	return slices.ContainsFunc(has.Backups, func(b openapi.NewestBackup) bool {
		return b.Snapshot == has.Primary.Snapshot || strings.HasPrefix(b.Snapshot, Promoted)
	})
}

// guestsOf returns the standbys that one job must promote. Of two standbys, the one with the newer snapshot knows
// whether both are still in one group.
func (p *planner) guestsOf(standbys []*series) (guests [][]*series) {
	for _, s := range standbys {
		g := &group{}
		g.add(s)
		for _, o := range where(p.membersOf(s), (*series).isOpen) {
			isNewer := !s.current().rank.Before(o.current().rank)
			if !p.Apart && (isNewer || slices.Contains(p.membersOf(o), s)) {
				g.add(o)
			}
		}
	}
	for _, s := range standbys {
		if s.group.members[0] == s {
			guests = append(guests, s.group.members)
		}
	}
	for _, s := range standbys {
		s.group = nil
	}
	return guests
}

// refuseLockedGuest fails all disks of a guest if one is locked, or has discarded writes: one job promotes them.
func (p *planner) refuseLockedGuest(guest []*series) {
	for _, s := range guest {
		if p.Force && s.volume.Protection.Discard {
			p.wantThisSite(s, "it has not followed since `demote --discard`, so it has the writes that were to be "+
				"given up: repeat the command without --force, which imports the other site's newest backup")
		}
		p.refuseLocked(s)
	}
	if locked := where(guest, (*series).hasFailed); len(locked) > 0 {
		for _, s := range where(guest, (*series).isOpen) {
			s.fail(groupBlocked, "it was left alone, because %s of its group has failed", locked[0].name)
		}
	}
}

// planForce rolls no disk of a guest back if one of them may have writes of its own: after a demotion without its
// final snapshot, or a promotion that was interrupted after its rollbacks.
func (p *planner) planForce(guests [][]*series) {
	for _, guest := range guests {
		written := where(guest, (*series).mayHaveOwnWrites)
		if len(written) == 0 || guest[0].hasFailed() {
			continue
		}
		for _, s := range guest {
			s.plan(ownWrites, "it keeps its present disk, because %s has been a primary since it last followed",
				written[0].name)
			if s.isIgnored = true; len(written) < len(guest) {
				s.warn("its disk may not fit the other disks of its group, of which only some have followed")
			}
			s.points = nil
		}
	}
	for _, s := range p.open() {
		s.hasMissedGuest = p.hasMissedItsGuest(s)
	}
	p.chooseMoments()
	p.refuseMoments()
	for _, s := range p.open() {
		s.checkSites()
	}
	p.planMoments("snapshot")
}

// hasMissedItsGuest reports whether a member of a standby's group has been promoted with another moment. A repeated
// command must not take a disk that its first run has refused. A user who names the volumes takes them alone.
func (p *planner) hasMissedItsGuest(s *series) bool {
	if len(p.Request.Volumes) > 0 || s.newest() == nil {
		return false
	}
	return slices.ContainsFunc(p.membersOf(s), func(o *series) bool {
		primary := o.volume.Protection.Primary
		if o.volume.Protection.Standby || primary == nil || o.wasPromotedWith(s.newest()) {
			return false
		}
		isEarlier := o.pointOfSnapshot(Snapshot{Name: primary.Snapshot}).time.Before(s.newest().time)
		return isEarlier || primary.Members == nil || slices.Contains(*primary.Members, s.id) // or else s has left
	})
}

// wasPromotedWith reports whether a primary has begun with its own snapshot of a standby's moment. A promotion that
// has stepped back has not taken the snapshot that the volume has followed last.
func (s *series) wasPromotedWith(theirs *point) bool {
	has := &s.volume.Protection
	name := has.Primary.Snapshot
	for _, snapshot := range s.volume.Snapshots {
		if identityOf(snapshot) == has.Followed {
			name = snapshot.Name
		}
	}
	return shortName(originalName(name)) == shortName(theirs.snapshot) || (theirs.isSwitch && isOfSwitch(name))
}

// checkSites is for a guest whose standbys follow different sites, because only some of its disks have switched or
// given way. In a split, both sites take snapshots of the same names, and a standby knows the site only of its newest.
func (s *series) checkSites() {
	ours := s.primaryOf()
	if ours == nil || ours.ClusterID == "" || !s.isOpen() || s.moment.isSwitch {
		return
	}
	for _, o := range s.mates() {
		if theirs := o.primaryOf(); theirs == nil || theirs.ClusterID == "" || theirs.ClusterID == ours.ClusterID {
			continue
		}
		for _, one := range where(s.group.members, (*series).isOpen) {
			one.fail(noCommonMoment, "%s and %s of its group follow two different sites: %s", s.name, o.name,
				apartRemedy)
		}
		return
	}
}

func (s *series) mayHaveOwnWrites() bool { return len(s.points) == 0 || s.volume.IsWritten }
