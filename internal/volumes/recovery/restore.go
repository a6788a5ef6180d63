package recovery

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// planRestore plans a restore, or new standbys. The moments come first, and from all series, so that they are the same
// whichever volumes a run chooses.
func (p *planner) planRestore() error {
	target, err := p.target()
	if err != nil {
		return err
	}
	if err := p.readTarget(); err != nil {
		return err
	}
	p.addUnfinished()
	for _, d := range p.all {
		d.isIgnored = d.isIgnored || p.excepts(d)
	}
	p.addMissing()
	p.acceptStepsBack()
	p.chooseMoments()
	if p.InPlace {
		p.addVolumes()
	}

	for _, d := range where(p.open(), func(d *disk) bool { return len(d.backups) > 0 }) {
		p.skipUnwanted(d, p.isChosen(d))
		if d.isOpen() {
			p.skipClosed(d)
		}
	}
	p.skipOld()
	p.resolveNames()
	if !p.makesStandbys() {
		p.keepGuestsApart()
	}
	for _, d := range where(p.open(), func(d *disk) bool { return len(d.backups) == 0 }) {
		p.judgeMissing(d, target)
	}
	if p.InPlace {
		p.refuseSeveralGuests()
		p.joinGuestsOfToday()
	}
	for _, d := range p.open() {
		for _, step := range []func(*disk){p.meetCluster, p.refuseSplit, p.keep, p.refuseBackups} {
			if d.isOpen() {
				step(d)
			}
		}
	}

	if p.makesStandbys() {
		for _, d := range where(p.open(), func(d *disk) bool { return d.at < 0 }) {
			d.at = len(d.states) - 1 // a standby goes on to a whole moment by itself
		}
	} else {
		p.refuseSeveralSites()
		p.failGuests()
		p.refuseMoments()
		p.failGuests()
	}
	p.planMoments("backup")
	for _, d := range where(p.all, func(d *disk) bool { return d.isPlanned() && !d.verdict.InPlace }) {
		if !p.makesStandbys() {
			p.planTimeline(d)
			d.verdict.WithoutGroup = d.hasLeft
		}
	}
	p.planPolicies(target)
	if p.Action == openapi.RecoveryFollow {
		p.planGroups()
	}
	return nil
}

func (p *planner) makesStandbys() bool { return p.Standby || p.Action == openapi.RecoveryFollow }

// isChosen takes the group at the disk's moment, and today's group: the user may mean either. A series of which nothing
// is known could be any volume.
func (p *planner) isChosen(d *disk) bool {
	groups := []string{d.spec.Together}
	if b := d.current().backup; b != nil {
		groups = append(groups, b.Together, d.newest().backup.Together)
	}
	isRetired := slices.ContainsFunc(groups, func(together string) bool { // its group has only other disks today
		isIn := func(o *disk) bool { return o.volume != nil && o.volume.Protection.Together == together }
		return together != "" && len(p.byGroup[together]) > 0 && !slices.ContainsFunc(d.guest.disks, isIn)
	})
	if d.volume != nil && p.InPlace && (d.hasLeft || isRetired || d.volume.Protection.Standby) {
		return p.choosesVolume(d.volume) // its former group, or that of its primary, may be another guest here
	}
	if d.volume != nil {
		return p.choosesVolume(d.volume, groups...)
	}
	return d.name == "" || slices.ContainsFunc(groups, func(together string) bool {
		return p.chooses(together, d.spec.Owner, d.spec.Groups)
	})
}

// skipClosed takes out a disk that is known to have no further use.
func (p *planner) skipClosed(d *disk) {
	last := d.backups[len(d.backups)-1]
	isDeletedHere := d.volume == nil && !d.isSplit && d.site() == p.ClusterID && !last.Final
	switch {
	case strings.HasPrefix(d.name, schedule.DeletedClaimPrefix):
		d.skip(closed, "it only keeps the snapshots of a deleted claim")
	case p.makesStandbys() && IsDeletedDisk(d.name, last.VolumeID):
		d.skip(closed, "it was being deleted when its newest backup began")
	case p.Action == openapi.RecoveryFollow && isDeletedHere:
		d.skip(closed, "it was a volume of this cluster, so no other site writes it")
	case p.isGivenUp(d):
		d.skip(closed, "its guest has gone on at another site, which never had it: %s", d.howToRestore())
	}
}

// skipOld takes out the volumes that seem to be deleted. A volume whose guest still lists it is only late.
func (p *planner) skipOld() {
	age := seconds(p.NewerThanSeconds)
	if policy := p.policy(p.Policy); policy != nil && age == 0 {
		age = 2 * patienceOf(policy.EverySeconds)
	}
	if age == 0 {
		return
	}
	after := p.Now.Add(-age)
	if !p.At.IsZero() && p.At.Before(p.Now) { // a date means the end of its day, which may be yet to come
		after = p.At.Add(-age)
	}

	isRecent := map[string]bool{}
	for _, d := range p.all {
		if d.lastTime().After(after) {
			for _, series := range d.newest().mates() {
				isRecent[series] = true
			}
		}
	}
	for _, d := range p.open() {
		if last := d.lastTime(); !last.IsZero() && !last.After(after) && !isRecent[d.series] {
			d.skip(tooOld, "its newest backup is of %s, and only those after %s count", words.Time(last),
				words.Time(after))
		}
	}
}

// lastTime returns the time of the newest permitted backup or attempt, or zero.
func (d *disk) lastTime() time.Time {
	if d.unreadable != nil {
		return d.unreadable.TakenAt
	}
	return d.newest().time
}

// addUnfinished names the volumes whose first backup has not ended.
func (p *planner) addUnfinished() {
	for i := range p.Unfinished {
		b := &p.Unfinished[i]
		d := p.bySeries[b.Series]
		if d == nil {
			d = p.add(b.Series, "", p.volumeOf(b.Series))
		}
		if len(d.backups) == 0 {
			d.name, d.unreadable, d.spec = cmp.Or(d.name, b.Volume), b, *cmp.Or(b.Spec, &openapi.VolumeSpec{})
		}
	}
}

// judgeMissing gives a verdict to a disk of which the target has no backup.
func (p *planner) judgeMissing(d *disk, target string) {
	isNeeded := slices.ContainsFunc(d.guest.disks, func(o *disk) bool {
		return len(o.backups) > 0 && o.isOpen() && (p.InPlace || o.volume == nil)
	})
	attempt := d.unreadable
	isChosen := attempt != nil && p.chooses(d.spec.Together, d.spec.Owner, d.spec.Groups) &&
		(p.cluster == "" || cmp.Or(attempt.ClusterID, p.cluster) == p.cluster)
	if d.volume != nil && p.InPlace {
		isChosen = p.choosesVolume(d.volume)
	}
	switch p.skipUnwanted(d, isChosen || isNeeded); {
	case !d.isOpen():
	case p.makesStandbys(), d.volume != nil && !p.InPlace && !isNeeded:
		d.skip(noBackup, "its first backup has not ended")
	case isNeeded:
		d.fail(noBackup, "its guest needs it, but target %s has no backup of it that you may use: to do without it, "+
			"add --except %s", target, d.label())
	case d.volume == nil:
		d.fail(noBackup, "its first backup has not ended, so it can't be restored: to do without it, add "+
			"--except %s; `graven backup rm %[1]s --all` removes its remains", d.series)
	case p.needsBackup(d.volume, target):
		d.fail(noBackup, "target %s has no backup of it: to keep its present disk, add --except %s", target, d.name)
	default:
		d.skip(noBackup, "nothing backs it up to target %s, so it keeps its present disk", target)
	}
}

// refuseBackups fails a disk without a backup that the request can use. No restore falls back to an older backup
// because of damage.
func (p *planner) refuseBackups(d *disk) {
	switch at := d.current(); {
	case d.verdict.JobID != "":
	case d.unreadable != nil && len(d.states) == 0:
		d.fail(damagedBackup, "all its manifests are damaged")
	case d.unreadable != nil:
		d.fail(damagedBackup, "the manifest of its newest backup is damaged: for the backup before it, add --at %s",
			d.newest().time.UTC().Format(time.RFC3339))
	case len(d.states) == 0:
		d.fail(tooYoung, "it has no backup that old, and its oldest is of %s: choose a later time, name a former "+
			"site with --of-cluster, or leave it out with --except %s", words.Time(append(slices.Clone(d.past),
			d.backups...)[0].TakenAt), d.label())
	case d.at < 0:
	case at.backup.Damaged && !p.SkipDamage && !d.hasSnapshot():
		d.fail(damagedBackup, "its backup of %s was found damaged: `graven backup verify %s` reads it again; if the "+
			"damage stays, choose another time with --at, or add --skip-damage", words.Time(at.time), d.series)
	case p.InPlace && p.At.Sub(at.time) > cmp.Or(d.usualLag(at), usualLimit):
		d.warn("its backup is %s older than the chosen time", roundedUp(p.At.Sub(at.time)))
	}
}
