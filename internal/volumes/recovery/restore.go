package recovery

import (
	"cmp"
	"slices"
	"time"

	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// planRestore plans a restore, or new standbys. The moments come first, and from all series, so that they are the same
// whichever volumes a run chooses, and whatever an earlier run has restored.
func (p *planner) planRestore() error {
	target, err := p.target()
	if err != nil {
		return err
	}
	if err := p.readTarget(); err != nil {
		return err
	}
	for _, s := range p.all {
		s.isIgnored = s.isIgnored || slices.ContainsFunc(p.Except, s.isCalled)
	}
	p.chooseMoments()

	for _, s := range p.open() {
		p.skipUnwanted(s, p.isChosen(s))
	}
	p.skipOld()
	p.skipOwn()
	p.refuseLostOrigins()
	p.resolveNames()
	p.addMissing(target)
	for _, s := range p.open() {
		p.meetCluster(s)
	}
	for _, s := range p.open() {
		p.refuseBackups(s)
	}

	if p.makesStandbys() {
		// A standby goes on to the newest backup by itself, so any moment will do for a start.
		for _, s := range p.open() {
			s.moment = cmp.Or(s.moment, s.newest())
		}
		p.refuseSites()
	} else {
		p.continueGroups()
		p.refuseSites()
		p.refuseMoments()
	}
	if p.InPlace {
		p.refuseParts()
		p.refuseSeveralGuests()
		p.spareGuests()
	}
	if !p.makesStandbys() {
		p.refuseUselessSteps()
	}
	p.planMoments("backup")
	p.planPolicies(target)
	p.makeRoomInGroups()
	if p.Action == openapi.RecoveryFollow {
		p.planGroups()
	}
	if p.InPlace {
		p.warnOfGuestOfToday()
		p.joinGuests()
	}
	return nil
}

func (p *planner) makesStandbys() bool { return p.Standby || p.Action == openapi.RecoveryFollow }

// isChosen takes the group at the series' moment, and today's group: the user may mean either. A series of which
// nothing is known could be any volume.
func (p *planner) isChosen(s *series) bool {
	groups := []string{s.spec.Together}
	if at := s.current(); at.backup != nil {
		groups = append(groups, at.backup.Together)
	}
	// No former group counts for a volume that had left it by the group's moment. And the group of a standby's primary
	// may be another guest here.
	hasLeft := slices.ContainsFunc(p.membersOf(s), func(o *series) bool { return p.hasLeft(s, o) && !p.Apart })
	if s.volume != nil && p.InPlace && (hasLeft || s.volume.Protection.Standby || p.isSucceeded(s)) {
		return p.choosesVolume(s.volume)
	}
	if s.volume != nil {
		return p.choosesVolume(s.volume, groups...)
	}
	if s.copied != nil && p.InPlace {
		return p.choosesVolume(p.byName[s.name], groups...)
	}
	return s.name == "" || slices.ContainsFunc(groups, func(together string) bool {
		return p.chooses(together, s.spec.Owner, s.spec.Groups)
	})
}

// isSucceeded reports whether another disk of the same tenant has a later moment in the series' former group, and
// without the series. That shows that a guest's only disk was replaced.
func (p *planner) isSucceeded(s *series) bool {
	ours := s.current().backup
	if ours == nil || ours.Together == "" || ours.Together == cmp.Or(s.volume, &Volume{}).Protection.Together {
		return false
	}
	return slices.ContainsFunc(p.all, func(o *series) bool {
		theirs := o.current().backup
		return theirs != nil && theirs.Together == ours.Together && theirs.Members != nil &&
			p.shareTenant(s, o) && !s.isOfOtherCluster(o) && theirs.TakenAt.After(ours.TakenAt) &&
			!slices.Contains(o.current().members, s.key)
	})
}

// skipOld takes out the volumes that seem to be deleted. A volume whose group still lists it is only late.
func (p *planner) skipOld() {
	age := seconds(p.NewerThanSeconds)
	if policy := p.policy(p.Policy); policy != nil && age == 0 {
		age = 2 * patienceOf(policy.EverySeconds)
	}
	if age == 0 {
		return
	}
	after := p.latest().Add(-age)

	isRecent := map[*series]bool{}
	for _, s := range p.all {
		last := s.lastTime()
		if s.endsAtOrigin() && !s.newest().backup.FirstBackupAt.After(p.latest()) { // it has only its origin's time
			last = later(last, s.newest().backup.FirstBackupAt)
		}
		if last.IsZero() || last.After(after) {
			isRecent[s] = true
		}
		if last.After(after) && s.newest() != nil {
			for _, key := range s.newest().backedUp() {
				isRecent[p.byKey[key]] = true
			}
		}
	}
	for _, s := range p.open() {
		if !isRecent[s] {
			s.skip(tooOld, "its newest backup is of %s, and only those after %s count", words.Time(s.lastTime()),
				words.Time(after))
		}
	}
}

// latest returns the time from which ages count. A date means the end of its day, which may be yet to come.
func (p *planner) latest() time.Time {
	if p.At.IsZero() || p.At.After(p.Now) {
		return p.Now
	}
	return p.At
}

// skipOwn gives no standby to a volume that only this cluster has written, and has deleted without a demotion.
func (p *planner) skipOwn() {
	for _, s := range p.open() {
		isOwn := !s.hasSeveralWriters && slices.Equal(s.clusters, []string{p.ClusterID})
		if p.Action == openapi.RecoveryFollow && isOwn && s.volume == nil && !s.current().isFinal {
			s.skip(deletedHere, "it was a volume of this cluster, so no other site writes it")
		}
	}
}

// lastTime returns the time of the newest permitted backup, or zero.
func (s *series) lastTime() time.Time {
	if s.unreadable != nil {
		return s.unreadable.TakenAt
	}
	return cmp.Or(s.newest(), &point{}).time
}

// addMissing gives a verdict to the volumes that are asked for, and that the target lacks: the members of
// a moment that have had backups there, and the cluster's volumes in a restore in place.
func (p *planner) addMissing(target string) {
	taken, local := map[string]bool{}, map[string]*Volume{}
	for _, s := range where(p.all, func(s *series) bool { return !s.isSkipped() || s.volume != nil }) {
		taken[s.name] = true
	}
	for id := range p.bySeries {
		local[id] = p.volumeOf(id)
	}
	add := func(id string, isChosen bool) *series {
		s := p.add(id, &series{id: id, volume: local[id]})
		if s.volume != nil {
			s.name = s.volume.Name
		}
		p.skipUnwanted(s, isChosen)
		return s
	}

	p.addUnfinished(taken, local)
	isRestored := func(s *series) bool { return s.verdict.Reason == namesake && s.copied != nil && !p.InPlace }
	for _, s := range where(p.all, func(s *series) bool { return !s.isSkipped() || isRestored(s) }) {
		isWhole := isRestored(s) && p.isWholeAgain(s)
		isWanted := !p.Apart && p.Action == openapi.RecoveryRestore && (p.InPlace || s.volume == nil) && !isWhole
		if isWanted && s.isOpen() {
			p.wantMembersOfOtherCluster(s, target)
		}
		for _, id := range s.current().backedUp() {
			if p.byKey[id] != nil || (!isWanted && !slices.Contains(p.Except, id)) {
				continue
			}
			if o := add(id, p.InPlace || local[id] == nil); o.isOpen() {
				o.fail(noBackup, "it belongs to the group of %s, but target %s has no backup of it that you may use: "+
					"to do without it, add --except %s", s.name, target, cmp.Or(o.name, id))
			}
		}
		for _, id := range s.current().members {
			if isWanted && s.isOpen() && p.byKey[id] == nil && local[id] == nil && !slices.Contains(p.Except, id) {
				s.warn("its group also had the disk %s, which has no backup in target %s", id, target)
			}
		}
	}

	isLocal := p.cluster == "" || p.cluster == p.ClusterID
	for i := range p.Facts.Volumes {
		v := &p.Facts.Volumes[i]
		if !p.InPlace || !isLocal || v.IsDeleted() || taken[v.Name] {
			continue
		}
		if first := local[v.series()]; first != v {
			p.addFurtherVolume(v, first)
			continue
		}
		if p.byKey[v.series()] != nil {
			continue
		}
		switch s := add(v.series(), p.choosesVolume(v)); {
		case !s.isOpen():
		case !p.needsBackup(s, target):
			s.skip(noBackup, "nothing backs it up to target %s, so it keeps its present disk", target)
		default:
			s.fail(noBackup, "target %s has no backup of it: to keep its present disk, add --except %s", target, v.Name)
		}
	}
}

// wantMembersOfOtherCluster fails the disks of a series' guest that the chosen cluster has never backed up.
func (p *planner) wantMembersOfOtherCluster(s *series, target string) {
	for _, key := range listOf(cmp.Or(s.current().backup, &openapi.Backup{}).Members) {
		o := p.byKey[key]
		if o == nil || o.verdict.Reason != otherCluster || slices.ContainsFunc(p.Except, o.isCalled) {
			continue
		}
		if p.InPlace || o.volume == nil {
			o.fail(noBackup, "it belongs to the group of %s, but the chosen cluster has no backup of it in target %s: "+
				"leave --of-cluster out, or add --except %s", s.name, target, o.name)
		}
	}
}

// addUnfinished gives a verdict to the volumes whose first backup has not ended, unless they exist.
func (p *planner) addUnfinished(taken map[string]bool, local map[string]*Volume) {
	for i := range p.Unfinished {
		b := &p.Unfinished[i]
		if p.byKey[b.Series] != nil || (local[b.Series] != nil && p.InPlace) {
			continue
		}
		s, spec := p.add(b.Series, &series{id: b.Series, name: b.Volume}), cmp.Or(b.Spec, &openapi.VolumeSpec{})
		isForeign := b.ClusterID != "" && p.cluster != "" && b.ClusterID != p.cluster
		isOld := p.NewerThanSeconds > 0 && b.TakenAt.Before(p.latest().Add(-seconds(p.NewerThanSeconds)))
		switch p.skipUnwanted(s, !isForeign && p.chooses(spec.Together, spec.Owner, spec.Groups)); {
		case !s.isOpen():
		case isOld, local[s.id] != nil, p.makesStandbys(), taken[s.name] && b.TakenAt.Before(p.lastOf(s.name)):
			s.skip(noBackup, "its first backup has not ended")
		default:
			s.fail(noBackup, "its first backup has not ended, so it can't be restored: to do without it, add "+
				"--except %s; `graven backup rm %[1]s --all` removes its remains", s.id)
		}
	}
}

// lastOf returns the time of the newest permitted backup of any series with a name.
func (p *planner) lastOf(name string) (last time.Time) {
	for _, s := range p.all {
		if s.name == name && s.lastTime().After(last) {
			last = s.lastTime()
		}
	}
	return last
}

// needsBackup reports whether the user can expect that a restore in place includes a volume without a backup: its
// policy should have made one, or the rest of its guest is restored.
func (p *planner) needsBackup(s *series, target string) bool {
	writes := slices.ContainsFunc(s.volume.Protection.Policies, func(name string) bool {
		return cmp.Or(p.policy(name), &openapi.Policy{}).Backup == target
	})
	return writes || (!s.volume.WantsNoPolicy && slices.ContainsFunc(p.all, func(o *series) bool {
		return len(o.backups) > 0 && o.isOpen() && p.areTogetherToday(s, o)
	}))
}

// refuseBackups fails a series without a backup that the request can use. No restore falls back to an older backup
// because of damage.
func (p *planner) refuseBackups(s *series) {
	switch {
	case s.verdict.JobID != "":
	case s.unreadable != nil && len(s.points) == 0:
		s.fail(damagedBackup, "all its manifests are damaged")
	case s.unreadable != nil:
		s.fail(damagedBackup, "the manifest of its newest backup is damaged: for the backup before it, add --at %s",
			s.newest().time.UTC().Format(time.RFC3339))
	case len(s.points) == 0:
		s.fail(tooYoung, "it has no backup that old, and its oldest is of %s: choose a later time, or leave it out "+
			"with --except %s", words.Time(p.oldestTime(s)), cmp.Or(s.name, s.id))
	case s.moment == nil:
	case s.moment.backup.Damaged && !p.SkipDamage && !p.hasSnapshot(s):
		s.fail(damagedBackup, "its backup of %s was found damaged: `graven backup verify %s` reads it again; if the "+
			"damage stays, choose another time with --at, or add --skip-damage", words.Time(s.moment.time), s.id)
	case p.InPlace && p.At.Sub(s.moment.time) > cmp.Or(s.usualLag(s.moment), usualLimit):
		s.warn("its backup is %s older than the chosen time", roundedUp(p.At.Sub(s.moment.time)))
	}
}

// oldestTime returns the earliest time for which the restore takes a backup of a series.
func (p *planner) oldestTime(s *series) time.Time {
	if b := s.backups[0]; isOfOrigin(b) && p.InPlace {
		return later(b.TakenAt, b.FirstBackupAt)
	}
	return s.backups[0].TakenAt
}

// hasSnapshot reports whether a restore in place can roll the volume back, and so reads no backup.
func (p *planner) hasSnapshot(s *series) bool {
	b, v := s.moment.backup, cmp.Or(p.byName[s.name], &Volume{})
	return slices.ContainsFunc(v.Snapshots, func(snapshot Snapshot) bool {
		return b.Identity == identityOf(snapshot) || (b.Identity == "" && b.Snapshot == snapshot.Name)
	})
}
