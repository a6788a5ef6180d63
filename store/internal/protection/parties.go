package protection

import (
	"context"
	"slices"

	caller "github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/store/internal/jobs"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// The name of a group of volumes is not global, or a tenant could join another's group and stall its snapshots. Nor is
// it enough to add the owner: a guest's disks belong to the hosts that have created them. So volumes with one name also
// form one group if members of one group of clients, their party, have set the name. The volume's groups alone prove
// nothing, because a tenant may add any group to its volume.

// partiesOf returns those of a volume's groups for which the caller acts.
func partiesOf(ctx context.Context, log *schema.LogRecord) []string {
	p := caller.From(ctx)
	return slices.DeleteFunc(slices.Clone(log.Groups), func(g string) bool {
		if records.IsTenant(ctx) {
			return !slices.Contains(p.Groups, g)
		}
		// On a team's volume, an admin acts for that team, and not for the hosts that serve all teams.
		return g == caller.HostsGroup && len(log.Groups) > 1 && log.Owner != p.Name
	})
}

// addParties adds some of the groups for which the caller acts, and drops those that the volume has lost.
func (v volume) addParties(ctx context.Context, counts func(group string) bool) {
	added := slices.DeleteFunc(partiesOf(ctx, v.log), func(g string) bool { return !counts(g) })
	v.Parties = slices.Compact(slices.Sorted(slices.Values(append(v.parties(), added...))))
	v.ForeignParties = without(v.ForeignParties, v.log.Groups)
}

func without(all, unwanted []string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(g string) bool { return slices.Contains(unwanted, g) })
}

// AddGroups is a part of the transaction that changes a volume's groups of clients. A new group becomes a party. But an
// admin who lets the hosts serve a tenant's volume does not mean to join it to other tenants' guests.
func (s *Service) AddGroups(ctx context.Context, tx *txn.Txn, volumeID string, from, to *schema.LogRecord) error {
	row, err := txn.Get[schema.ProtectionRecord](ctx, s.DB, schema.PrefixProtection+volumeID)
	if err != nil {
		return err
	}
	tx.If(row.Unchanged())
	v, former := volume{ProtectionRecord: &row.Rec, id: volumeID, log: to}, row.Rec
	if v.Together == "" {
		return nil
	}

	isAdminsGrant := !records.IsTenant(ctx) && to.Owner != caller.From(ctx).Name
	v.addParties(ctx, func(g string) bool {
		return !slices.Contains(from.Groups, g) && (g != caller.HostsGroup || !isAdminsGrant)
	})
	if schema.Encode(row.Rec) != schema.Encode(former) {
		tx.Put(row.Key, row.Rec)
	}
	if len(without(v.Parties, former.Parties)) == 0 {
		return nil
	}
	return s.checkGroup(v)
}

// A recovery must bring the same guests back, but the volume's groups don't say who has set its group's name. So a
// backup records the parties, and a restored volume and a standby inherit them. Groups give rights, so a standby gets
// them only once, and a restore may name others. Such a volume can thus have a party without its group.

// inheritParties gives a new volume the parties of its backup, as far as the caller could have set them.
func (v volume) inheritParties(ctx context.Context, former []string) {
	v.Parties = slices.DeleteFunc(slices.Clone(former), func(g string) bool {
		return records.IsTenant(ctx) && !slices.Contains(caller.From(ctx).Groups, g)
	})
	v.ForeignParties = without(v.Parties, v.log.Groups)
}

// followParties gives a standby the parties of its primary if these have changed. Otherwise it keeps a user's choice.
func followParties(rec *schema.ProtectionRecord, groups []string, next *schema.FollowedPrimary) {
	if next == nil || next.Parties == nil {
		return
	}
	if before := rec.Site.Primary; before == nil || before.Parties == nil || before.Together != next.Together ||
		!slices.Equal(*before.Parties, *next.Parties) {
		rec.Parties, rec.ForeignParties = *next.Parties, without(*next.Parties, groups)
	}
}

// followsParties reports whether a job sets the group of a standby that has its primary's parties.
func (v volume) followsParties(ctx context.Context) bool {
	return jobs.ChangesRole(ctx, v.id) && v.Site.Primary != nil && v.Site.Primary.Parties != nil
}

// parties leaves out those parties whose groups the volume has lost.
func (v volume) parties() []string {
	return slices.DeleteFunc(append([]string{}, v.Parties...), func(g string) bool {
		return !slices.Contains(v.log.Groups, g) && !slices.Contains(v.ForeignParties, g)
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
