package recovery

import (
	"slices"

	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/openapi"
)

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
			p.leaveSpare(s)
		}
		if s.isOpen() {
			p.refuseRival(s)
		}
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
	} else {
		p.planPromotions()
	}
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
	for i := 0; i < len(left); i++ { // a disk may belong to the guest only through a third one
		for _, s := range p.open() {
			if AreTogether(s.volume, left[i].volume) || (promotes && s.hasRecordedMember(left[i])) {
				s.fail(groupBlocked, "another disk of its group is not chosen: choose the guest with --of-together "+
					"%s, or name the volumes", s.volume.Protection.Together)
				left = append(left, s)
			}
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
		p.keepPrimary(s)
	case hasBackup:
	case !promotes && wantsBackups:
		s.fail(noBackup, "it has no backup yet, so the other site lacks it: wait for its policy, or add --except %s",
			s.name)
	default:
		s.skip(noBackup, "it has no backup, and so no second site")
	}
}
