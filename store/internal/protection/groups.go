package protection

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/gravenio/graven/store/internal/view"
)

// guests returns all volumes on which policies work, and their groups. A guest is backed up as a whole, so each disk
// has the policies with a target that the other disks in its role have, unless it is exempt.
func (t *Table) guests() (all []volume, groups map[string][]volume) {
	groups = t.groups()
	merged := map[string]volume{}
	for v := range t.all {
		if v.Together != "" {
			v = t.withGuest(v, groups[v.group()])
		}
		all, merged[v.id] = append(all, v), v
	}
	for _, group := range groups {
		for i := range group {
			group[i] = merged[group[i].id]
		}
	}
	return all, groups
}

func (t *Table) withGuest(v volume, group []volume) volume {
	if t.isExempt(v) {
		return v
	}
	rec := *v.ProtectionRecord
	rec.Policies = map[string]time.Time{}
	for _, o := range t.mates(v, group) {
		v.lead = min(v.lead, o.id)
		for _, p := range t.policiesOf(o) {
			if p.Backup != "" {
				rec.Policies[p.Name] = view.Latest(view.Latest(rec.Policies[p.Name], o.Policies[p.Name]),
					v.Rec.CreatedAt)
			}
		}
	}
	if len(rec.Policies) > 0 {
		maps.Copy(rec.Policies, v.Policies)
		v.ProtectionRecord = &rec
	}
	return v
}

// mates returns the other disks of a guest that are backed up with a volume, or follow with it. The exempt disks are
// backed up only by hand, and so with each other.
func (t *Table) mates(v volume, group []volume) []volume {
	return slices.DeleteFunc(slices.Clone(group), func(o volume) bool {
		return o.series() == v.series() || o.Rec.Standby != v.Rec.Standby || t.isExempt(o) != t.isExempt(v)
	})
}

// The volumes of a group get their snapshots at one moment, but back them up at their own speeds. If each took its
// newest snapshot, slow members would skip different moments, and no moment would be in the backups of all.
//
// A member's frontier is the snapshot that it is backing up, or has backed up last. No member passes the frontier of
// another one without a backup of that moment. So all members have the moment of the slowest, and none waits. The
// snapshots of all frontiers stay in all members, and the owners of backup jobs keep the common moment.

// partners returns the other disks of a group that have a policy, and the volume's role.
func (v volume) partners(group []volume, policy string) []volume {
	return slices.DeleteFunc(slices.Clone(group), func(o volume) bool {
		return o.series() == v.series() || o.Rec.Standby != v.Rec.Standby || o.Policies[policy].IsZero()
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
// that has just been demoted follows no site yet, and the standbys of one promotion have not lost each other. A disk
// that only a site which has given way ever had finds no site to follow.
func (v volume) isLeftBehind(o volume) bool {
	follows := o.Rec.Standby && o.Site.Primary != nil && o.Site.Primary.ClusterID != ""
	return (follows && (!v.Rec.Standby || v.hasLost(o))) || (o.Site.Discard && !v.Site.Discard)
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

// Partners returns, by policy, the sorted series of the volumes that are taken at one moment with a volume. guest has
// the series of all volumes that are backed up with it, by their IDs.
func (v *View) Partners(volumeID string) (byPolicy map[string][]string, guest map[string]string) {
	v.RLock()
	defer v.RUnlock()
	one, ok := v.t.volume(volumeID)
	if !ok || one.Together == "" {
		return nil, nil
	}
	own := v.t.groups()[one.group()]
	group := make([]volume, len(own))
	for i, o := range own {
		group[i] = v.t.withGuest(o, own)
	}

	byPolicy, guest = map[string][]string{}, map[string]string{}
	for policy := range v.t.withGuest(one, own).Policies {
		for _, o := range one.partners(group, policy) {
			byPolicy[policy] = append(byPolicy[policy], o.series())
		}
		slices.Sort(byPolicy[policy])
	}
	for _, o := range v.t.mates(one, own) {
		if !one.isLeftBehind(o) {
			guest[o.id] = o.series()
		}
	}
	return byPolicy, guest
}
