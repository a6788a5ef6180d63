package recovery

import (
	"slices"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/openapi"
)

// A restore meets the volumes and the jobs that the cluster has already, often those of an earlier run. It leaves them
// alone, unless it is in place. Then it replaces all disks of a guest, or none.

// meetCluster decides about a disk whose name a volume or a job has.
func (p *planner) meetCluster(d *disk) {
	job, v := p.restoreOf(d), p.byName[d.name]
	switch {
	case job != nil:
		p.joinJob(d, job)
	case v == nil:
	case v.IsDeleting:
		d.fail(unfinished, "a volume that is being deleted has its name: finish that with `graven volume rm %s`",
			v.Name)
	case v != d.volume && p.Action == openapi.RecoveryFollow && p.byName[SpareName(d.name, d.series)] == nil:
		d.takeSpareName()
	case v != d.volume && v.IsUnfinished && v.RollbackTo == "":
		d.fail(unfinished, "a volume with an unfinished import has its name: remove that with `graven volume rm`")
	case v != d.volume:
		d.fail(NameTaken, "another volume has its name: rename that volume")
	case p.isOfOtherOwner(d):
		d.fail(NameTaken, "the volume of that name belongs to %s, and was restored from another of its backups; this "+
			"backup belongs to %s: rename that volume, or add --except %s", v.Owner, d.spec.Owner, d.name)
	case !p.InPlace:
	case v.Protection.Standby:
		d.fail(isStandby, "it is a standby: restore its primary, or promote it first")
	case v.IsUnfinished:
		d.fail(unfinished, "it has half a disk: %s", apicall.ImportAdvice(v.Name, v.RollbackTo))
	default:
		d.verdict.InPlace = true
		p.refuseBusy(d)
	}
}

// isOfOtherOwner reports whether a volume may be a former owner's copy, which must not get the data of a later owner. A
// client may read each backup of its plan, so it may have them in its own copy. The hosts' group proves nothing, since
// each volume that an admin restores has it.
func (p *planner) isOfOtherOwner(d *disk) bool {
	v, b := d.volume, d.current().backup
	isCallers := p.Owns != nil && p.Owns(v.Owner, nil)
	teams := where(v.Groups, func(g string) bool { return g != identity.HostsGroup })
	return v.series() != d.series && b != d.origin && v.Owner != "" && d.spec.Owner != "" && !isCallers &&
		!shareParty(v.Owner, teams, d.spec.Owner, d.spec.Groups)
}

// keep leaves a volume as it is.
func (p *planner) keep(d *disk) {
	v := d.volume
	if v == nil || p.InPlace || d.verdict.JobID != "" {
		return
	}
	switch {
	case d.isRestored() && d.origin != nil && !p.permits(d.origin):
		d.fail(NameTaken, "the cluster has it, from a backup after the chosen time: to replace its disk, add "+
			"--in-place; to keep it, add --except %s", d.name)
	case d.isRestored() && p.TakeOver && len(d.rivals()) > 0 && v.series() == d.series:
		d.fail(split, "the cluster has it, and has not taken it over: run `graven volume promote %s "+
			"--of-cluster this`", d.name)
	case slices.ContainsFunc(v.Snapshots, func(s Snapshot) bool { return IsSalvaged(s.Name) && s.IsShared() }):
		d.decide(openapi.VerdictDamaged, present, "an earlier restore has skipped damage")
	default:
		d.decide(openapi.VerdictExists, present, "the cluster has it, and it stays as it is")
	}
	if v.Protection.Standby && !p.makesStandbys() {
		d.warn("it is a standby, which no gateway serves until `graven volume promote` makes it a primary")
	} else if v.Protection.Standby && len(p.guestTargets(v)) == 0 && p.Action == openapi.RecoveryFollow {
		d.warn("it imports nothing without a policy: `graven volume set %s --policy %s`", v.Name, p.Policy)
	}
}

// restoreOf returns the unfinished job that restores to the disk's name, or that makes its standby.
func (p *planner) restoreOf(d *disk) *openapi.Job {
	for _, job := range slices.Concat(p.jobsOf[d.series], p.jobsOf[d.name]) {
		isStandby := job.Request.Standby && p.Action == openapi.RecoveryFollow
		if job.Request.Backup != "" && (job.Volume == d.name || isStandby) {
			return job
		}
	}
	return nil
}

// joinJob has a run wait for the job of an earlier run.
func (p *planner) joinJob(d *disk, job *openapi.Job) {
	i := slices.IndexFunc(d.states, func(at state) bool {
		return job.Request.Backup == d.series+"@"+at.backup.BackupID
	})
	if i < 0 || job.Request.Standby != p.makesStandbys() || (p.InPlace && i != d.at) {
		d.fail(inUse, "job %s restores to it, perhaps from another backup: wait for that job, or cancel it", job.JobID)
		return
	}
	d.name, d.at = job.Volume, i
	d.verdict.JobID, d.verdict.InPlace = job.JobID, job.Kind == openapi.JobRestoreInPlace
}

// hasSnapshot reports whether a restore in place can roll the volume back, and so reads no backup.
func (d *disk) hasSnapshot() bool {
	return d.volume != nil && slices.ContainsFunc(d.volume.Snapshots, func(s Snapshot) bool {
		return s.identity() == d.current().backup.Identity
	})
}

// addVolumes adds the cluster's volumes of which the target knows nothing.
func (p *planner) addVolumes() {
	isKnown, isHere := map[*Volume]bool{}, p.cluster == "" || p.cluster == p.ClusterID
	for _, d := range p.all {
		isKnown[d.volume] = true
	}
	for i := range p.Facts.Volumes {
		v := &p.Facts.Volumes[i]
		if !v.IsDeleted() && !isKnown[v] && p.bySeries[v.series()] == nil && isHere {
			p.add(v.series(), v.Name, v)
		}
	}
}

// needsBackup reports whether the user can expect that a restore in place includes a volume: it, or its guest, has a
// policy for the target or backups there.
func (p *planner) needsBackup(v *Volume, target string) bool {
	return !p.isExempt(v) && slices.ContainsFunc(p.guestOfToday(v), func(o *Volume) bool {
		d := p.bySeries[o.series()]
		return slices.Contains(p.policyTargets(o), target) || (d != nil && len(d.backups) > 0)
	})
}

// joinGuestsOfToday also counts a volume's present group as its guest, which is torn if only some disks go back.
func (p *planner) joinGuestsOfToday() {
	byVolume := map[*Volume]*disk{}
	for _, d := range p.all {
		byVolume[d.volume] = d
	}
	for _, d := range where(p.open(), func(d *disk) bool { return d.volume != nil && !p.Apart }) {
		for _, v := range p.guestOfToday(d.volume) {
			switch o := byVolume[v]; {
			case o == nil, p.excepts(o), p.isExempt(v) && !o.isOpen():
			case o.isSkipped():
				d.fail(ambiguous, "it is in group %s today, whose volume %s is not restored: choose that group, too, "+
					"or leave a volume out with --except", v.Protection.Together, v.Name)
			case o.isOpen() && o.at >= 0 && d.at >= 0 && !p.fits(d, o) && !p.isExempt(v) && !p.isExempt(d.volume):
				d.fail(noCommonMoment, "it was not taken at one moment with %s, which is in its guest today: %s",
					o.name, apartRemedy)
				fallthrough
			default:
				join(d, o)
			}
		}
	}
}
