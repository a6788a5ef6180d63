package recovery

import (
	"cmp"
	"slices"

	"github.com/gravenio/graven/openapi"
)

// planDemotions leaves a guest alone if one of its disks can't switch: neither site could run it.
func (p *planner) planDemotions() {
	if p.Discard && len(p.Request.Volumes) == 0 {
		p.refuseUnsplitGuests()
	}
	for _, s := range p.open() {
		if target, count := TargetOfSites(s.policies, &s.volume.Protection); cmp.Or(p.Target, target) == "" {
			s.fail(noTarget, "its policies name %d targets: name the one that the other site follows with --target",
				count)
		} else if theirs := p.otherTargetOfGuest(s, target); p.Target == "" && count == 0 && theirs != "" {
			s.fail(ambiguous, "it has no policy, and its guest switches through another target than that of its "+
				"backups: demote that guest with --of-together %s --target %s", s.volume.Protection.Together, theirs)
		} else if count == 1 && p.Target != "" && p.Target != target {
			s.warn("its policy has the target %s, so its promotion needs --target %s, too", target, p.Target)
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

// otherTargetOfGuest returns a target that a policy of a volume's guest has, if none has the given one.
func (p *planner) otherTargetOfGuest(s *series, target string) (other string) {
	for _, v := range p.guestOfToday(s) {
		switch theirs, count := TargetOfSites(p.byKey[v.ID].policies, &v.Protection); {
		case count == 0:
		case theirs == target:
			return ""
		default:
			other = cmp.Or(other, theirs)
		}
	}
	return other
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
