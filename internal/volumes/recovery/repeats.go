package recovery

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/volumes/imported"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// A restore meets the volumes and the jobs that the cluster has already, often those of an earlier run. It leaves them
// alone, and gives the rest of their guests the moments that they have got.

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
		p.keep(s)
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

// keep leaves a volume as it is. If an earlier run has restored it, that run may have had another purpose: it was a
// drill, or has brought back the data of an attack.
// The volume's own series wins the name with its first backup, which must change none of that.
func (p *planner) keep(s *series) {
	from, at := s, p.At
	if s.copied == nil {
		from = cmp.Or(s.origin, s)
	}
	copied, wanted := from.copied, from.moment
	if copied != nil {
		from.moment = from.pointOf(copied)
	}
	var doubt string
	switch s.verdict.Warnings = nil; {
	case from.isReplaced:
		if from.moment = nil; copied != nil && isAfter(copied, at) { // that restore may have been undone
			doubt = fmt.Sprintf("it was restored from the backup of %s, which is after the chosen time, and then in "+
				"place, to an unknown moment", words.Time(copied.TakenAt))
		}
	case copied == nil:
	case isAfter(copied, at):
		s.fail(otherMoment, "it was restored from the backup of %s, which is after the chosen time: to replace its "+
			"disk, add --in-place; to keep it, add --except %s", words.Time(copied.TakenAt), s.name)
		return
	case from.isSalvaged:
		s.decide(openapi.VerdictDamaged, present, "an earlier restore has skipped damage")
		return
	case wanted != nil && wanted.time.After(copied.TakenAt):
		doubt = fmt.Sprintf("it was restored from the backup of %s, and the target has one of %s",
			words.Time(copied.TakenAt), words.Time(wanted.time))
	}
	if doubt != "" && (p.cluster == "" || p.cluster != p.ClusterID) {
		s.fail(otherMoment, "%s: to replace its disk, add --in-place, --at and --of-cluster %s; to keep it, add --at "+
			"%s, or leave its guest out with --except", doubt, from.site(), copied.TakenAt.UTC().Format(time.RFC3339))
		return
	} else if doubt != "" {
		s.warn("%s", doubt)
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

// isWholeAgain reports whether the guest of a restored series has a disk for each member that the target lacks. The
// user may have deleted the former backups of a restored disk.
func (p *planner) isWholeAgain(s *series) bool {
	missing := slices.DeleteFunc(s.current().backedUp(), func(id string) bool { return p.byKey[id] != nil })
	withoutOrigin := slices.DeleteFunc(p.guestOfToday(s), func(v *Volume) bool {
		return slices.ContainsFunc(p.all, func(o *series) bool { return o.copied != nil && o.name == v.Name })
	})
	return len(withoutOrigin) >= len(missing)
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
