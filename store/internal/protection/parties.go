package protection

import (
	"context"
	"slices"

	caller "github.com/gravenio/graven/identity"
	"github.com/gravenio/graven/store/internal/jobs"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
)

// The name of a group of volumes is not global, or a tenant could join another's group and stall its snapshots. Nor is
// it enough to add the owner: a guest's disks belong to the hosts that have created them. So volumes with one name also
// form one group if members of one group of clients, their party, have set the name. The volume's groups alone prove
// nothing, because a tenant may add any group to its volume.

// partiesOf returns those of a volume's groups for which the caller acts.
func partiesOf(ctx context.Context, v volume) []string {
	p, log := caller.From(ctx), v.log
	return slices.DeleteFunc(slices.Clone(log.Groups), func(g string) bool {
		if records.IsTenant(ctx) {
			return !slices.Contains(p.Groups, g)
		}
		// On a team's volume, an admin acts for that team, and not for the hosts that serve all teams.
		isOfTeam := len(log.Groups) > 1 && log.Owner != p.Name
		return g == records.HostsGroup && (isOfTeam || v.HostsAreNoParty)
	})
}

// parties returns those parties whose groups the volume still has.
func (v volume) parties() []string {
	return slices.DeleteFunc(append([]string{}, v.Parties...), func(g string) bool {
		return !slices.Contains(v.log.Groups, g)
	})
}

// groups returns the volumes that are taken at one moment, by the result of group for any of them.
func (t *Table) groups() map[string][]volume { return joinGroups(t.grouped()) }

func (t *Table) grouped() (all []volume) {
	for v := range t.all {
		if v.Together != "" {
			all = append(all, v)
		}
	}
	return all
}

// joinGroups unites the owners' groups that share a party.
func joinGroups(all []volume) map[string][]volume {
	parent := map[string]string{}
	root := func(key string) string {
		for parent[key] != "" {
			key = parent[key]
		}
		return key
	}
	for _, v := range all {
		for _, party := range v.parties() {
			own, shared := root(v.group()), root("party "+party+"/"+v.Together)
			if own != shared {
				parent[own] = shared
			}
		}
	}

	groups := map[string][]volume{}
	for _, v := range all {
		key := root(v.group())
		groups[key] = append(groups[key], v)
	}
	for _, v := range all {
		groups[v.group()] = groups[root(v.group())]
	}
	return groups
}

// checkGroup refuses a group that no job could take.
func (s *Service) checkGroup(v volume) error {
	s.view.RLock()
	defer s.view.RUnlock()
	others := slices.DeleteFunc(s.view.t.grouped(), func(o volume) bool { return o.id == v.id })
	if n := len(joinGroups(append(others, v))[v.group()]) - 1; n >= jobs.MaxJobVolumes {
		return refuse.Invalid("together", "group %s has %d volumes, which is the limit", v.Together, n)
	}
	return refuse.CheckID("together", v.Together)
}
