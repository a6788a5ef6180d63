package recovery

import (
	"cmp"
	"slices"
	"strings"

	"github.com/gravenio/graven/internal/volumes/timeline"
	"github.com/gravenio/graven/openapi"
)

// planRoles plans a promotion, a demotion or a drill. It has a disk for each volume.
func (p *planner) planRoles() error {
	if err := p.chooseVolumes(); err != nil {
		return err
	}
	p.refuseSeveralGuests()
	switch {
	case p.Action == openapi.RecoveryDemote:
		p.planDemotions()
	case p.End:
		p.planEndOfDrill()
	default:
		p.planPromotions()
	}
	return nil
}

// chooseVolumes joins the disks of each guest, and takes out the guests that the request does not mean. A name stands
// for its whole guest.
func (p *planner) chooseVolumes() error {
	isNamed := map[*Volume]bool{}
	for _, name := range p.Request.Volumes {
		i := slices.IndexFunc(p.Facts.Volumes, func(v Volume) bool { return v.Name == name || v.ID == name })
		if i < 0 || p.Facts.Volumes[i].IsDeleted() {
			return &RequestError{"volumes", "names no volume: " + name}
		}
		v := &p.Facts.Volumes[i]
		isNamed[v] = true
		p.addVolume(v) // first, so that it stands for its series
	}
	for _, isFirst := range []bool{true, false} {
		for i := range p.Facts.Volumes {
			if v := &p.Facts.Volumes[i]; !v.IsDeleted() && !isNamed[v] && (p.volumeOf(v.series()) == v) == isFirst {
				p.addVolume(v)
			}
		}
	}
	for _, d := range where(p.all, func(d *disk) bool { return !p.Apart && !p.excepts(d) }) {
		p.joinMates(d)
	}

	isChosen := map[*guest]bool{}
	for _, d := range p.all {
		isChosen[d.guest] = isChosen[d.guest] || isNamed[d.volume] || (len(isNamed) == 0 && p.isChosenForRole(d.volume))
	}
	for _, d := range p.all {
		isPermitted := p.Owns == nil || p.Owns(d.volume.Owner, d.volume.Groups)
		switch p.skipUnwanted(d, isChosen[d.guest]); {
		case !d.isOpen(), isNamed[d.volume]:
		case p.bySeries[d.series] != d:
			d.skip(namesake, "volume %s stands for its series", p.bySeries[d.series].name)
		case !isPermitted:
			d.fail(ambiguous, "it belongs to another owner: leave it out with --except")
		}
		d.isIgnored = d.isSkipped()
	}
	return nil
}

func (p *planner) addVolume(v *Volume) {
	d := p.add(v.series(), v.Name, v)
	d.guest.id = v.ID
	for _, name := range v.Protection.Policies {
		if policy := p.policy(name); policy != nil {
			d.policies = append(d.policies, *policy)
		}
	}
}

// joinMates joins the disks that one job takes: those of a group, except an exempt disk without a second site. A
// standby's guest is that of its primary, as the disks' records agree.
func (p *planner) joinMates(d *disk) {
	v := d.volume
	if p.bySeries[d.series] != d {
		return
	}
	isNative := func(v *Volume) bool { return !v.Protection.Standby && v.Protection.Followed == "" }
	isAlone := func(v *Volume) bool { return p.isExempt(v) && !v.Protection.Standby && len(v.Protection.Backups) == 0 }
	for _, mate := range p.guestOfToday(v) {
		o := p.bySeries[mate.series()]
		isRecorded := (mate.Protection.Standby || v.Protection.Standby) && p.Action != openapi.RecoveryDemote &&
			((v.recorded().Members != nil && mate.recorded().Members != nil) || isNative(v) || isNative(mate))
		if o.volume == mate && !p.excepts(o) && !isRecorded && isAlone(v) == isAlone(mate) {
			join(d, o)
		}
	}
	members := func(v *Volume) []string { return slices.Concat(v.recorded().Partners, listOf(v.recorded().Members)) }
	for _, o := range p.disksOf(members(v)) {
		isMutual := slices.Contains(members(o.volume), d.series)
		if isMutual && !p.excepts(o) && v.Protection.Standby && p.Action != openapi.RecoveryDemote {
			join(d, o)
		}
	}
}

// isChosenForRole also accepts the name of the primaries' group, unless a guest of this cluster has that name.
func (p *planner) isChosenForRole(v *Volume) bool {
	former := v.recorded().Together
	if v.Protection.Standby && former != "" && len(p.byGroup[former]) == 0 {
		return p.choosesVolume(v, former)
	}
	return p.choosesVolume(v)
}

// recorded returns what the volume has recorded of the backup that it has followed last, or has written as its final
// one. It is empty if the volume has no such record.
func (v *Volume) recorded() *openapi.FollowedPrimary {
	return cmp.Or(v.Protection.Primary, &openapi.FollowedPrimary{})
}

func (v *Volume) recordedMates() []string {
	all := slices.Concat(v.recorded().Partners, listOf(v.recorded().BackedUp))
	return slices.Compact(slices.Sorted(slices.Values(all)))
}

func (v *Volume) nameOfPrimary() string { return cmp.Or(v.recorded().Name, v.Name) }

// IsHandedOver reports whether the last backup that a volume has followed was a final one. The record of its own
// demotion names neither a volume nor a cluster.
func IsHandedOver(has *openapi.Protection) bool {
	p := has.Primary
	return p != nil && p.Name+p.ClusterID != "" && strings.HasPrefix(p.Snapshot, timeline.Demoted)
}

// mayHaveRival reports whether the volume has become a primary while its former primary may have gone on.
func (v *Volume) mayHaveRival() bool {
	isOwnDemotion := v.Protection.Primary != nil && v.recorded().Name+v.recorded().ClusterID == ""
	return !v.Protection.Standby && v.Protection.Followed != "" && !IsHandedOver(&v.Protection) && !isOwnDemotion
}

// isExempt reports whether a volume has the policy none, or only policies without a target.
func (p *planner) isExempt(v *Volume) bool {
	return v.WantsNoPolicy || (len(v.Protection.Policies) > 0 && len(p.policyTargets(v)) == 0)
}

// guestTargets returns the targets of the policies that apply to a volume, which are those of its whole guest.
func (p *planner) guestTargets(v *Volume) (targets []string) {
	for _, o := range p.guestOfToday(v) {
		if !p.isExempt(v) {
			targets = append(targets, p.policyTargets(o)...)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(targets)))
}

// planDemotions also repeats the demotion of a standby, which may lack its final backup.
func (p *planner) planDemotions() {
	for _, d := range p.open() {
		has := &d.volume.Protection
		var policies []openapi.Policy
		for _, o := range d.guest.disks {
			policies = append(policies, o.policies...)
		}
		target, count := TargetOfSites(policies, has)
		switch hasSite := has.Standby || len(has.Backups) > 0 || slices.Contains(p.Request.Volumes, d.name); {
		case !hasSite && count > 0:
			d.fail(noBackup, "it has no backup yet, so the other site lacks it: wait for its policy, or add "+
				"--except %s", d.name)
		case !hasSite:
			d.skip(noBackup, "it has no backup, and so no second site")
		case p.Discard && len(p.Request.Volumes) == 0 && !slices.ContainsFunc(d.guest.disks, (*disk).mayGiveWay):
			d.fail(noSplit, "no other site is known to have written it, so it would have no primary: to demote it "+
				"anyway, name it; to keep it, add --except %s", d.name)
		case cmp.Or(p.Target, target) == "":
			d.fail(noTarget, "its policies name %d targets: name the one that the other site follows with --target",
				count)
		default:
			p.refuseBusy(d)
			if count == 1 && p.Target != "" && p.Target != target {
				d.warn("its policy has the target %s, so its promotion needs --target %s, too", target, p.Target)
			}
		}
	}
	p.failGuests()
	for _, d := range p.open() {
		d.plan(switches, "it becomes a standby, and writes its final backup")
	}
}

func (d *disk) mayGiveWay() bool {
	return d.volume.Protection.Split != "" || d.volume.Protection.Standby ||
		(d.volume.mayHaveRival() && !d.volume.recorded().TookOver)
}

// TargetOfSites returns the target through which a volume switches sites, or "" if the user must choose. count is how
// many its policies name.
func TargetOfSites(policies []openapi.Policy, has *openapi.Protection) (target string, count int) {
	var targets []string
	for i := range policies {
		if name := policies[i].Backup; name != "" && !slices.Contains(targets, name) {
			targets = append(targets, name)
		}
	}
	switch {
	case len(targets) == 1:
		return targets[0], 1
	case len(targets) > 1 && !slices.Contains(targets, has.Target): // the other site may no longer follow it
		return "", len(targets)
	case has.Target == "" && len(has.Backups) == 1: // such as a disk for swapping, whose guest switches
		return has.Backups[0].Target, 0
	}
	return has.Target, len(targets)
}

func (p *planner) choosesMany() bool {
	return len(p.Request.Volumes) == 0
}
