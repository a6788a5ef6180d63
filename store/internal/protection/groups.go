package protection

import (
	"cmp"
	"slices"
)

// The volumes of a group get their snapshots at one moment, but back them up at their own speeds. If each took its
// newest snapshot, slow members would skip different moments, and no moment would be in the backups of all.
//
// A member's frontier is the snapshot that it is backing up, or has backed up last. No member passes the frontier of
// another one without a backup of that moment. So all members have the moment of the slowest, and none waits. The
// snapshots of all frontiers stay in all members, and the owners of backup jobs keep the common moment.

// partners returns the other primaries of a group that have a policy.
func (v volume) partners(group []volume, policy string) []volume {
	return slices.DeleteFunc(slices.Clone(group), func(o volume) bool {
		return o.id == v.id || o.Rec.Standby || o.Policies[policy].IsZero()
	})
}

// frontiers returns the volume's snapshots that are frontiers of its partners.
func (t *Table) frontiers(v volume, group []volume, p *policyRow) []ownSnapshot {
	var names []string
	for _, o := range v.partners(group, p.Name) {
		names = append(names, cmp.Or(t.jobs.BacksUp(o.id, p.Backup), o.Targets[p.Backup].Snapshot))
	}
	return slices.DeleteFunc(v.snapshotsOf(p.Name), func(s ownSnapshot) bool { return !slices.Contains(names, s.Name) })
}

// hasLost reports whether another standby's primary has left the group of this standby's primary. Its snapshots
// no longer count for the group's common one.
func (v volume) hasLost(o volume) bool {
	primary := v.Site.Primary
	return primary != nil && primary.Together != "" && primary.Members != nil && o.series() != v.series() &&
		!slices.Contains(*primary.Members, o.series())
}

// isLeftBehind reports whether another volume of the group still follows another site, although this volume is written
// here. That standby has none of this volume's moments, so it would hold the restores of the whole guest back. A volume
// that has just been demoted follows no site yet, and the standbys of one promotion have not lost each other.
func (v volume) isLeftBehind(o volume) bool {
	follows := o.Rec.Standby && o.Site.Primary != nil && o.Site.Primary.ClusterID != ""
	return follows && (!v.Rec.Standby || v.hasLost(o))
}

func (v volume) series() string { return cmp.Or(v.Site.Series, v.id) }

// Members returns the sorted series of the other volumes of a volume's group; an empty list without a group.
// byTarget has those with a backup in each target, except the volumes that the user has since exempted from all
// backups. If that holds for this volume, too, the user backs the whole guest up by hand.
func (v *View) Members(volumeID string) (all []string, byTarget map[string][]string) {
	v.RLock()
	defer v.RUnlock()
	all, byTarget = []string{}, map[string][]string{}
	if one, ok := v.t.volume(volumeID); ok && one.Together != "" {
		for _, o := range v.t.groups()[one.group()] {
			if o.series() == one.series() || one.isLeftBehind(o) {
				continue
			}
			all = append(all, o.series())
			isExempt := v.t.isExempt(o) && !v.t.isExempt(one)
			for name, has := range o.Targets {
				if !has.TakenAt.IsZero() && !isExempt {
					byTarget[name] = append(byTarget[name], o.series())
				}
			}
		}
	}
	slices.Sort(all)
	return slices.Compact(all), byTarget
}

// isExempt reports whether a volume has the policy none, or only policies without a target. A volume that has moved to
// another target still has data that its guest needs.
func (t *Table) isExempt(v volume) bool {
	hasTarget := slices.ContainsFunc(t.policiesOf(v), func(p *policyRow) bool { return p.Backup != "" })
	return (v.NoDefault || len(v.Policies) > 0) && !hasTarget
}

// Partners returns, by policy, the sorted series of the volumes that are taken at one moment with a volume.
func (v *View) Partners(volumeID string) map[string][]string {
	v.RLock()
	defer v.RUnlock()
	one, ok := v.t.volume(volumeID)
	if !ok || one.Together == "" {
		return nil
	}
	group, all := v.t.groups()[one.group()], map[string][]string{}
	for policy := range one.Policies {
		for _, o := range one.partners(group, policy) {
			all[policy] = append(all[policy], o.series())
		}
		slices.Sort(all[policy])
	}
	return all
}
