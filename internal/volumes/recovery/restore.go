package recovery

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/identity"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/volumes/imported"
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
	} else {
		p.continueGroups()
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
			s.skip(tooOld, "its newest backup is of %s", words.Time(s.lastTime()))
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

// isWholeAgain reports whether the guest of a restored series has a disk for each member that the target lacks. The
// user may have deleted the former backups of a restored disk.
func (p *planner) isWholeAgain(s *series) bool {
	missing := slices.DeleteFunc(s.current().backedUp(), func(id string) bool { return p.byKey[id] != nil })
	withoutOrigin := slices.DeleteFunc(p.guestOfToday(s), func(v *Volume) bool {
		return slices.ContainsFunc(p.all, func(o *series) bool { return o.copied != nil && o.name == v.Name })
	})
	return len(withoutOrigin) >= len(missing)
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

// meetCluster decides about a series whose name a volume or a job has.
func (p *planner) meetCluster(s *series) {
	job := p.restoreOf(s)
	v := p.byName[s.name]
	isOwn := v != nil && (v == s.volume || s.copied != nil)
	switch {
	case job != nil:
		p.joinJob(s, job)
	case v == nil:
	case v.IsDeleting:
		s.fail(unfinished, "a volume that is being deleted has its name: finish that with `graven volume rm %s`",
			v.Name)
	case !isOwn && p.Action == openapi.RecoveryFollow && p.byName[SpareName(s.name, s.id)] == nil:
		s.name = s.spareName()
	case v.IsUnfinished && v.RollbackTo == "" && v != s.volume:
		s.fail(unfinished, "a volume with an unfinished import has its name: remove that with `graven volume rm`")
	case !isOwn:
		s.fail(NameTaken, "another volume has its name: rename that volume")
	case p.isCopyOfOtherOwner(s, v):
		s.fail(NameTaken, "the volume of that name belongs to %s, and was restored from another of its backups; this "+
			"backup belongs to %s: rename that volume, or add --except %s", v.Owner, s.spec.Owner, s.name)
	case p.makesStandbys() && p.isDrill(v):
		s.fail(NameTaken, "it has the disk of a drill, and follows nothing: end the drill with `graven volume demote "+
			"%s --discard`, and give it a policy; or rename it", v.Name)
	case !p.InPlace && p.isOutdatedDrill(s):
		s.fail(NameTaken, "it has the disk of a drill, and the target has later backups: rename it, or add "+
			"--except %s", v.Name)
	case !p.InPlace:
		s.exists(p.At)
		if v.Protection.Standby && !p.makesStandbys() {
			s.warn("it is a standby, which no gateway serves until `graven volume promote` makes it a primary")
		} else if v.Protection.Standby && !p.usesTarget(v) && p.Action == openapi.RecoveryFollow {
			s.warn("it imports nothing without a policy: `graven volume set %s --policy %s`", v.Name, p.Policy)
		}
	case v.Protection.Standby:
		s.fail(isStandby, "it is a standby: restore its primary, or promote it first")
	case v.whyInUse() != "":
		s.fail(inUse, "%s", v.whyInUse())
	case v.IsUnfinished:
		s.fail(unfinished, "it has half a disk: %s", apicall.ImportAdvice(v.Name, v.RollbackTo))
	default:
		s.verdict.InPlace = true
		p.refuseLocked(s)
	}
}

// isCopyOfOtherOwner reports whether a volume may be a former owner's copy, which must not get the data of a later
// owner. An admin may have given any owner to a copy of the very backup that the plan wants. A client may read each
// backup of its plan, so it may have them in its own copy. The hosts' group proves nothing, since each volume that an
// admin restores has it.
func (p *planner) isCopyOfOtherOwner(s *series, v *Volume) bool {
	isCallers := p.Owns != nil && p.Owns(v.Owner, nil)
	teams := slices.DeleteFunc(slices.Clone(v.Groups), func(g string) bool { return g == identity.HostsGroup })
	return s.copied != nil && s.copied != s.current().backup && v.Owner != "" && s.spec.Owner != "" && !isCallers &&
		!shareParty(v.Owner, teams, s.spec.Owner, s.spec.Groups)
}

// exists leaves a volume as it is. If an earlier run has restored it, that run may have had another purpose: it was a
// drill, or has brought back the data of an attack.
// The volume's own series wins the name with its first backup, which must change none of that.
func (s *series) exists(at time.Time) {
	from := s
	if s.copied == nil {
		from = cmp.Or(s.origin, s)
	}
	copied, wanted := from.copied, from.moment
	if copied != nil {
		from.moment = from.pointOf(copied)
	}
	switch s.verdict.Warnings = nil; {
	case from.isReplaced:
		from.moment = nil
	case copied == nil:
	case isAfter(copied, at):
		s.fail(otherMoment, "it was restored from the backup of %s, which is after the chosen time: to replace its "+
			"disk, add --in-place; to keep it, add --except %s", words.Time(copied.TakenAt), s.name)
		return
	case from.isSalvaged:
		s.decide(openapi.VerdictDamaged, present, "an earlier restore has skipped damage")
		return
	case wanted != nil && wanted.time.After(copied.TakenAt):
		s.warn("it was restored from the backup of %s, and the target has one of %s: to replace its disk, add "+
			"--in-place and --at", words.Time(copied.TakenAt), words.Time(wanted.time))
	}
	s.decide(openapi.VerdictExists, present, "the cluster has it, and it stays as it is")
}

// pointOf also makes a point for a backup that the request does not permit.
func (s *series) pointOf(b *openapi.Backup) *point {
	if i := slices.IndexFunc(s.points, func(p *point) bool { return p.backup == b }); i >= 0 {
		return s.points[i]
	}
	return &point{of: s, snapshot: b.Snapshot, cluster: b.ClusterID, time: b.TakenAt, backup: b}
}

// restoreOf returns the unfinished job that restores to the series' name, or that makes its standby.
func (p *planner) restoreOf(s *series) *openapi.Job {
	var named *openapi.Job
	for i := range p.Jobs {
		job := &p.Jobs[i]
		id, _, _ := strings.Cut(job.Request.Backup, "@")
		switch {
		case id == s.id && job.Request.Standby && p.Action == openapi.RecoveryFollow,
			id == s.id && s.volume == nil && slices.Contains(p.namesOfCopies(s), job.Volume):
			return job
		case id != "" && job.Volume == s.name:
			named = job
		}
	}
	return named
}

// joinJob has a run wait for the job of an earlier run. A restore in place names its moment, so that job must have it.
func (p *planner) joinJob(s *series, job *openapi.Job) {
	i := slices.IndexFunc(s.points, func(at *point) bool { return job.Request.Backup == s.id+"@"+at.backup.BackupID })
	if i < 0 || job.Request.Standby != p.makesStandbys() || (p.InPlace && s.points[i] != s.moment) {
		s.fail(inUse, "job %s restores to it, perhaps from another backup: wait for that job, or cancel it",
			job.JobID)
		return
	}
	s.isContinued = s.moment != s.points[i]
	s.name, s.moment = job.Volume, s.points[i]
	s.verdict.JobID, s.verdict.InPlace = job.JobID, job.Kind == openapi.JobRestoreInPlace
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

// refuseLostOrigins fails the rest of a guest if one of its disks may have been restored from a backup that has expired
// since. Nothing tells that disk from one of another guest, beside which the rest would be skipped.
func (p *planner) refuseLostOrigins() {
	if p.makesStandbys() {
		return
	}
	isListed := map[string]bool{} // by the identities of originals
	for i := range p.Backups {
		b := &p.Backups[i]
		isListed[b.Identity] = isListed[b.Identity] || !isOfOrigin(b)
	}
	mayBeRestored := func(o *series) bool {
		v := p.byName[o.name]
		if v == nil || o.volume != nil || o.copied != nil || v.series() != v.ID || len(o.clusters) == 0 {
			return false
		}
		var origins []string
		for _, b := range cmp.Or(p.byKey[v.ID], &series{}).backups {
			if b.Origin != "" {
				origins = append(origins, b.Origin)
			}
		}
		for _, snapshot := range v.Snapshots {
			if imported.Is(snapshot.ID) {
				origins = append(origins, identityOf(snapshot))
			}
		}
		return len(origins) > 0 && !slices.ContainsFunc(origins, func(id string) bool { return isListed[id] })
	}
	for _, s := range p.open() {
		restored := where(p.membersOf(s), mayBeRestored)
		if p.byName[s.name] == nil && len(restored) > 0 && !slices.Contains(s.clusters, p.ClusterID) {
			s.fail(otherMoment, "%s of its group may have been restored from a backup that has expired: if that "+
				"volume is another guest's disk, add --except %s; otherwise rename it, and add --of-cluster %.8s",
				restored[0].name, s.id, restored[0].clusters[0])
		}
	}
}

// continueGroups gives the rest of a group the moment with which its restore has begun, although the target may have a
// newer one by now. Only the series of one group count: a disk that has left it was restored from its own last backup.
func (p *planner) continueGroups() {
	if p.InPlace {
		return
	}
	for _, s := range p.open() {
		if s.verdict.JobID != "" {
			continue
		}
		var moment *point
		for _, o := range where(s.mates(), func(o *series) bool { return o.copied != nil || o.verdict.JobID != "" }) {
			if o.isReplaced {
				s.fail(otherMoment, "%s of its group has been restored in place, to an unknown moment: to give both "+
					"disks one moment, add --in-place and --at; or add --apart", o.name)
				break
			}
			theirs := o.moment
			if o.copied != nil {
				theirs = o.pointOf(o.copied)
			}
			ours := s.counterpart(theirs)
			if ours == nil || (moment != nil && moment != ours) {
				s.fail(otherMoment, "%s of its group has got the backup of %s, and it can't get that moment: remove "+
					"%[1]s and repeat the command, or add --apart", o.name, words.Time(theirs.time))
				break
			}
			moment = ours
		}
		if moment != nil && s.isOpen() {
			s.isContinued, s.moment = s.moment != moment, moment
		}
	}
}
