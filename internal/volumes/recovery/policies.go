package recovery

import (
	"maps"
	"slices"

	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// policy returns the cluster's policy of a name, or nil.
func (p *planner) policy(name string) *openapi.Policy {
	if i := slices.IndexFunc(p.Policies, func(o openapi.Policy) bool { return o.Name == name }); i >= 0 {
		return &p.Policies[i]
	}
	return nil
}

// target returns the name of the target that a restore or a new standby reads.
func (p *planner) target() (string, error) {
	switch policy := p.policy(p.Policy); {
	case p.Action != openapi.RecoveryFollow:
		return p.Target, nil
	case policy == nil:
		return "", &RequestError{"policy", "names no policy: create it as at the other site"}
	case policy.Backup == "":
		return "", &RequestError{"policy", "has no target: give it the target of the other site's backups"}
	default:
		return policy.Backup, nil
	}
}

// planPolicies finds the policies that the new volumes inherit and the cluster lacks, with their newest settings.
func (p *planner) planPolicies(target string) {
	// A default would also reach the volumes of a cluster that only takes some guests in.
	keepsDefault := schedule.Choice(p.Of) == schedule.AllVolumes && !p.makesStandbys() &&
		!slices.ContainsFunc(p.Policies, func(o openapi.Policy) bool { return o.Default })
	fresh := where(p.all, func(d *disk) bool { return d.isPlanned() && !d.verdict.InPlace && d.verdict.JobID == "" })
	slices.SortStableFunc(fresh, func(a, b *disk) int { return a.newest().time.Compare(b.newest().time) })

	lacking := map[string]openapi.Policy{}
	for _, d := range fresh {
		for _, policy := range d.policies {
			if p.policy(policy.Name) == nil {
				policy.Follow, policy.Default = "", policy.Default && keepsDefault
				lacking[policy.Name] = policy
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(lacking)) {
		p.created = append(p.created, lacking[name])
	}
	p.warnOfWeakerPolicies(fresh)
	if !p.makesStandbys() {
		p.keepLastPolicies(fresh, lacking)
		p.warnOfLostDefault(fresh)
	}
	if p.Action != openapi.RecoveryFollow {
		return
	}

	// A standby follows the target of each of its policies. So it gets those with another target only at its promotion.
	for _, d := range fresh {
		d.verdict.Policies = []string{p.Policy}
		for _, name := range d.spec.Policies {
			policy, exists := lacking[name]
			if own := p.policy(name); own != nil {
				policy, exists = *own, true
			}
			suits := exists && name != p.Policy && (policy.Backup == "" || policy.Backup == target)
			if suits && len(d.verdict.Policies) < schedule.MaxOfVolume {
				d.verdict.Policies = append(d.verdict.Policies, name)
			}
		}
	}
}

// warnOfWeakerPolicies names each policy of the cluster that protects less than its namesake at the volumes' former
// cluster. It warns once for a policy, by the settings of the newest backup.
func (p *planner) warnOfWeakerPolicies(fresh []*disk) {
	isCompared := map[string]bool{}
	for _, d := range slices.Backward(fresh) {
		for i := range d.policies {
			former, own := &d.policies[i], p.policy(d.policies[i].Name)
			if own == nil || isCompared[own.Name] || d.site() == p.ClusterID {
				continue
			}
			isCompared[own.Name] = true
			if lacks := shortfalls(own, former); len(lacks) > 0 {
				d.warn("this cluster's policy %s has %s, unlike the policy of that name at the other cluster: see "+
					"`graven policy ls`", own.Name, words.List(lacks))
			}
		}
	}
}

// keepLastPolicies gives a volume that gets an older backup the policies of its newest. The older backup may name
// policies whose settings no list has, and the volume would then get none. Only an admin creates policies.
func (p *planner) keepLastPolicies(fresh []*disk, lacking map[string]openapi.Policy) {
	isMissing := func(name string) bool { return p.policy(name) == nil && (lacking[name].Name == "" || p.Owns != nil) }
	for _, d := range fresh {
		if d.current().backup.Spec == nil && !slices.ContainsFunc(d.spec.Policies, isMissing) {
			d.verdict.Policies = d.spec.Policies
		}
	}
}

// warnOfLostDefault is for a site that is restored in several runs. The first run can't know that the rest follows, and
// a later one changes no policy that exists.
func (p *planner) warnOfLostDefault(fresh []*disk) {
	isDefault := func(o openapi.Policy) bool { return o.Default }
	if slices.ContainsFunc(slices.Concat(p.Policies, p.created), isDefault) {
		return
	}
	for _, d := range slices.Backward(fresh) {
		if i := slices.IndexFunc(d.policies, isDefault); i >= 0 && d.site() != p.ClusterID {
			d.warn("its policy %s was the default of its cluster, but new volumes here get no policy: "+
				"`graven policy set %[1]s --default` changes that", d.policies[i].Name)
			return
		}
	}
}

// shortfalls names the ways in which a policy protects less than another. Two clusters may call one target by different
// names, so any target will do.
func shortfalls(p, other *openapi.Policy) (all []string) {
	note := func(text string, applies bool) {
		if applies {
			all = append(all, text)
		}
	}
	note("no target", p.Backup == "" && other.Backup != "")
	note("a longer interval", p.EverySeconds > other.EverySeconds)
	note("lower counts", p.KeepLast < other.KeepLast || p.KeepHourly < other.KeepHourly ||
		p.KeepDaily < other.KeepDaily || p.KeepWeekly < other.KeepWeekly || p.KeepMonthly < other.KeepMonthly)
	note("no freeze", !p.Freeze && other.Freeze)
	note("no refresh", p.RefreshSeconds == 0 && other.RefreshSeconds > 0)
	note("no verification", p.VerifySeconds == 0 && other.VerifySeconds > 0)
	return all
}
