package recovery

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/volumes/imported"
	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/openapi"
)

// A promotion by force can't read the target. Its points are the standbys' imported snapshots, and each standby has
// recorded the members of the backup that it has followed last.

const stillImported = "its first backup is still being imported: repeat the command when that job has ended"

// planRoles plans a promotion or a demotion. Its keys are the IDs of volumes, because a series can have several
// standbys in one cluster.
func (p *planner) planRoles() error {
	for i := range p.Facts.Volumes {
		v := &p.Facts.Volumes[i]
		if v.IsDeleted() {
			continue
		}
		s := p.add(v.ID, &series{id: v.series(), name: v.Name, volume: v})
		for _, name := range v.Protection.Policies {
			if policy := p.policy(name); policy != nil {
				s.policies = append(s.policies, *policy)
			}
		}
		p.skipUnwanted(s, p.isChosenForRole(s))
		if s.isOpen() {
			p.checkRole(s)
		}
	}
	for _, name := range p.Request.Volumes {
		if !slices.ContainsFunc(p.all, func(s *series) bool { return s.name == name || s.key == name }) {
			return &RequestError{"volumes", "names no volume: " + name}
		}
	}
	p.refuseSeveralGuests()
	p.refuseOwnersParts()
	if p.Action == openapi.RecoveryDemote {
		p.planDemotions()
		return nil
	}

	p.refuseFormerNames(p.open())
	standbys := p.open()
	p.readStandbys(standbys)
	p.addMissingStandbys(standbys)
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
			if p.Force && s.volume.Protection.Discard {
				s.warn("it has not followed since `demote --discard`, so it keeps the writes that were to be given up")
			}
			if name := s.volume.NameAtOtherSite(); name != "" {
				s.warn("the other site calls it %s", name)
			}
		}
	}
	p.refuseFormerNames(where(p.all, (*series).wasJustPromoted)) // only the final backups may have had the new names
	return nil
}

// refuseOwnersParts fails the disks that a choice by owner would switch without the rest of their guest, whose disks
// may belong to several hosts. A disk that has the wanted role already is not left behind.
func (p *planner) refuseOwnersParts() {
	if len(p.Request.Volumes) > 0 || p.Apart || !schedule.Choice(p.Of).IsOfOwner() {
		return
	}
	promotes := p.Action == openapi.RecoveryPromote
	left := where(p.all, func(o *series) bool {
		return o.verdict.Reason == NotChosen && o.volume.Protection.Standby == promotes
	})
	for _, s := range p.open() {
		if slices.ContainsFunc(left, func(o *series) bool { return AreTogether(s.volume, o.volume) }) {
			s.fail(groupBlocked, "another disk of its group is not chosen: choose the guest with --of-together %s, or "+
				"name the volumes", s.volume.Protection.Together)
		}
	}
}

func (p *planner) isChosenForRole(s *series) bool {
	v := s.volume
	if len(p.Request.Volumes) > 0 {
		return slices.Contains(p.Request.Volumes, v.Name) || slices.Contains(p.Request.Volumes, v.ID)
	}
	primary := v.Protection.Primary
	if v.Protection.Standby && primary != nil && !p.isOfSeveralSites(primary) && !p.meansOwnGuest(v) {
		return p.choosesVolume(v, primary.Together)
	}
	return p.choosesVolume(v)
}

// meansOwnGuest reports whether a standby's group has a suffix because of a guest of this cluster that the request can
// mean. That holds for a promotion if this guest is a standby, too, or has been one: the command may be a repetition.
func (p *planner) meansOwnGuest(v *Volume) bool {
	primary := v.Protection.Primary
	if v.Protection.Together != SpareName(primary.Together, primary.ClusterID) {
		return false
	}
	return slices.ContainsFunc(p.byGroup[primary.Together], func(o *Volume) bool {
		switches := p.Action == openapi.RecoveryDemote || o.Protection.Standby || o.Protection.Primary != nil
		return switches && p.choosesVolume(o)
	})
}

// isOfSeveralSites reports whether the request names a group that a second site has, too. Then only the groups' names
// in this cluster count.
func (p *planner) isOfSeveralSites(primary *openapi.FollowedPrimary) bool {
	if schedule.Choice(p.Of) != schedule.OfGroup(primary.Together) {
		return false
	}
	return slices.ContainsFunc(p.Facts.Volumes, func(v Volume) bool {
		other := v.Protection.Primary
		return other != nil && other.Together == primary.Together && other.ClusterID != primary.ClusterID &&
			other.ClusterID != "" && primary.ClusterID != ""
	})
}

// planDemotions leaves a guest alone if one of its disks can't switch: neither site could run it.
func (p *planner) planDemotions() {
	if p.Discard && len(p.Request.Volumes) == 0 {
		p.refuseUnsplitGuests()
	}
	for _, s := range p.open() {
		if target, count := TargetOfSites(s.policies, s.volume.Protection.Target); cmp.Or(p.Target, target) == "" {
			s.fail(ambiguous, "its policies name %d targets: name the one that the other site follows with --target",
				count)
		}
		if why := s.volume.whyInUse(); why != "" {
			s.fail(inUse, "%s", why)
		}
		p.refuseLocked(s)
	}
	p.spareGuests()
	for _, s := range p.open() {
		s.plan(switches, "it becomes a standby, and writes its final backup")
	}
	p.joinGuests()
}

// refuseUnsplitGuests keeps a choice of many volumes from giving up those that have no other primary, since neither
// site could run them. A volume that has followed another site may be ending a drill.
func (p *planner) refuseUnsplitGuests() {
	mayHaveRival := func(v *Volume) bool {
		return v.Protection.Split != "" || v.Protection.Standby || v.Protection.Followed != ""
	}
	for _, s := range p.open() {
		switch {
		case mayHaveRival(s.volume):
		case slices.ContainsFunc(p.guestOfToday(s), mayHaveRival):
			s.warn("it gives way with its group, but no other site is known to have written it")
		default:
			s.fail(noSplit, "no other site is known to have written it, so it would have no primary: to demote it "+
				"anyway, name it; to keep it, add --except %s", s.name)
		}
	}
}

// TargetOfSites returns the target through which a volume switches sites, or "" if the user must choose. last is the
// target of its last change of roles, and count how many its policies name.
func TargetOfSites(policies []openapi.Policy, last string) (target string, count int) {
	var targets []string
	for i := range policies {
		if name := policies[i].Backup; name != "" && !slices.Contains(targets, name) {
			targets = append(targets, name)
		}
	}
	switch {
	case len(targets) == 1:
		return targets[0], 1
	case len(targets) > 1 && !slices.Contains(targets, last): // the other site may no longer follow it
		return "", len(targets)
	}
	return last, len(targets)
}

// checkRole takes out a volume that can't change its role, or need not. A demotion also repeats that of a standby,
// which may lack its final backup.
func (p *planner) checkRole(s *series) {
	has, promotes := &s.volume.Protection, p.Action == openapi.RecoveryPromote
	wantsBackups := slices.ContainsFunc(s.policies, func(o openapi.Policy) bool { return o.Backup != "" })
	switch hasBackup := len(has.Backups) > 0 || len(p.Request.Volumes) > 0; {
	case has.Standby:
	case promotes && s.volume.becomesStandby(p.Jobs):
		s.fail(unfinished, stillImported)
	case promotes && hasBackup:
		s.decide(openapi.VerdictExists, present, "it is a primary already")
	case hasBackup:
	case !promotes && wantsBackups:
		s.fail(noBackup, "it has no backup yet, so the other site lacks it: wait for its policy, or add --except %s",
			s.name)
	default:
		s.skip(noBackup, "it has no backup, and so no second site")
	}
}

// primaryOf returns what the standby has recorded of its newest snapshot, or nil. An older agent records nothing, and
// a restored etcd has the record of an earlier snapshot.
func (s *series) primaryOf() *openapi.FollowedPrimary {
	primary := s.volume.Protection.Primary
	if primary == nil || s.newest() == nil || s.newest().local != primary.Snapshot {
		return nil
	}
	return primary
}

// readStandbys gives the standbys their points. All points of a standby have the members of its newest.
func (p *planner) readStandbys(standbys []*series) {
	for _, s := range standbys {
		for _, snapshot := range s.volume.sharedSnapshots() {
			s.addPoint(s.pointOfSnapshot(snapshot))
		}
	}

	bySeries, byGroup := map[string][]*series{}, map[string][]*series{}
	for _, s := range p.all {
		bySeries[s.id] = append(bySeries[s.id], s)
		if together := s.volume.Protection.Together; together != "" {
			byGroup[together] = append(byGroup[together], s)
		}
	}
	for _, s := range standbys {
		candidates := byGroup[s.volume.Protection.Together]
		for _, id := range listOf(cmp.Or(s.primaryOf(), &openapi.FollowedPrimary{}).Members) {
			candidates = slices.Concat(candidates, bySeries[id])
		}
		if len(p.Request.Volumes) > 0 {
			candidates = slices.Concat(candidates, standbys)
		}
		var members []string
		for _, o := range where(candidates, func(o *series) bool { return p.isMember(s, o) }) {
			members = append(members, o.volume.ID)
		}
		slices.Sort(members)
		s.members = slices.Compact(members)
		for _, at := range s.points {
			at.members, at.partners = s.members, s.members
		}
	}
}

// sharedSnapshots returns the snapshots to which a promotion may take the disk. After a time as the primary, that is
// the snapshot of the demotion, and those that were imported since. So no promotion takes writes from the site that
// has made them, unless the user has given them up. What the volume's present primary has followed last tells:
//
//   - The demotion: that primary has the writes.
//   - Nothing, or an earlier snapshot: it lacks them, so they are given up, and the copies before them count again.
//   - Anything else: a third site may have passed them on, or not. Only the copies since the demotion are safe.
//
// The last case also applies unless the record is that of such a copy; see primaryOf.
func (v *Volume) sharedSnapshots() []Snapshot {
	var copies, since []Snapshot
	for _, s := range v.Snapshots {
		switch {
		case imported.Is(s.ID):
			copies, since = append(copies, s), append(since, s)
		case imported.IsMark(s.ID), !s.ShowsRole():
		case strings.HasPrefix(s.Name, Demoted):
			since = []Snapshot{s}
		default:
			since = nil
		}
	}
	primary := cmp.Or(v.Protection.Primary, &openapi.FollowedPrimary{})
	if len(since) < 2 || primary.Followed == identityOf(since[0]) {
		return since
	}

	before := v.Snapshots[:slices.Index(v.Snapshots, since[0])]
	isFollowed := func(s Snapshot) bool { return identityOf(s) == primary.Followed }
	isRecorded := func(s Snapshot) bool { return s.Name == primary.Snapshot }
	lacksWrites := primary.Followed == "" || slices.ContainsFunc(before, isFollowed)
	switch {
	case lacksWrites && slices.ContainsFunc(since[1:], isRecorded):
		return copies
	case imported.Is(since[0].ID): // the user has deleted the demotion, or there was none
		return since
	}
	return since[1:]
}

// pointOfSnapshot prefers the time at which the original was taken to that of the import.
func (s *series) pointOfSnapshot(snapshot Snapshot) *point {
	at := &point{
		snapshot: originalName(snapshot.Name), local: snapshot.Name, time: snapshot.Time, cluster: ThisCluster,
		isSwitch: isOfSwitch(snapshot.Name), isFinal: strings.HasPrefix(snapshot.Name, Demoted),
		identity: identityOf(snapshot),
	}
	if imported.Is(snapshot.ID) {
		at.cluster = "other"
	}
	if policy, taken := schedule.ParseSnapshot(spareSuffix.ReplaceAllString(snapshot.Name, "")); policy != "" {
		at.time = taken
	} else if parts := strings.Split(snapshot.Name, ":"); at.isSwitch {
		taken, _ = time.Parse(imported.TimeLayout, parts[1]) // a user's snapshot may have no time there
		at.time = cmp.Or(taken, at.time)
	}
	for _, b := range s.volume.Protection.Backups {
		if b.SnapshotID == snapshot.ID.String() && b.TakenAt != nil {
			at.time, at.isExact = *b.TakenAt, true
		}
	}
	return at
}

// isMember decides about a volume that the standby's record lists, that is in its group here, or that the user has
// named with it. What the primaries have said counts. But a user can take volumes together that have no group.
func (p *planner) isMember(s, o *series) bool {
	isNamed := len(p.Request.Volumes) > 0 && !o.isSkipped()
	ours, theirs := s.primaryOf(), cmp.Or(o.volume.Protection.Primary, &openapi.FollowedPrimary{})
	switch {
	case s == o, !isNamed && !s.volume.mayShareGroup(o.volume):
		return false
	case ours == nil:
		return true
	case ours.Together == "":
		return theirs.Together == "" && (isNamed || !schedule.IsAutomatic(originalName(ours.Snapshot)))
	}
	return ours.Members == nil || slices.Contains(*ours.Members, o.id)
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
		primary := s.volume.Protection.Primary
		if s.isOpen() {
			primary = cmp.Or(s.primaryOf(), &openapi.FollowedPrimary{})
		}
		for _, id := range primary.Partners {
			if known[id] {
				continue
			}
			known[id] = true
			o := p.add(id, &series{id: id})
			if p.skipUnwanted(o, len(p.Request.Volumes) == 0); o.isOpen() {
				o.fail(noStandby, "it belongs to the group of %s, and has no standby: `graven backup restore %s --to "+
					"NAME --standby` makes one from the target; to do without it, add --except %[2]s", s.name, id)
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

// refuseLockedGuest fails all disks of a guest if one is locked, because one job promotes them.
func (p *planner) refuseLockedGuest(guest []*series) {
	for _, s := range guest {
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
		switch theirs := o.primaryOf(); {
		case theirs == nil, theirs.ClusterID == "", theirs.ClusterID == ours.ClusterID:
		case s.moment == s.newest() && o.moment == o.newest():
			for _, one := range where(s.group.members, (*series).isOpen) {
				one.fail(noCommonMoment, "%s and %s of its group have the disks of two different sites: %s", s.name,
					o.name, apartRemedy)
			}
			return
		default:
			s.warn("%s of its group follows another site; if both sites were written, the disks may not fit", o.name)
		}
	}
}

func (s *series) mayHaveOwnWrites() bool { return len(s.points) == 0 || s.volume.IsWritten }
