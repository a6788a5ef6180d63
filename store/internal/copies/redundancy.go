package copies

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/gravenio/graven/store/internal/redundancy"

	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/placement"
)

// account returns the redundancy of a part. set may be newer than the view's, or of an earlier generation.
func (t *Table) account(set *schema.CopySetRecord) redundancy.Account {
	var few [MaxCopies]redundancy.Copy
	return redundancy.Of(rulesOf(set), t.factsOf(few[:0], set, nil))
}

func rulesOf(set *schema.CopySetRecord) redundancy.Rules {
	return redundancy.Rules{Wanted: set.Wanted(), FailureDomain: placement.FailureDomain(set.FailureDomain), Labels: set.Labels}
}

// factsOf appends what is known about each copy of a part. Copies on the unreachable disks are doubtful.
func (t *Table) factsOf(out []redundancy.Copy, set *schema.CopySetRecord, unreachable []string) []redundancy.Copy {
	for i := range set.Copies {
		c := &set.Copies[i]
		state, on, row := t.stateAndRow(c)
		facts := redundancy.Copy{
			Available: state == CopyOK || state == CopyDraining, Leaving: state == CopyDraining,
			Complete: c.Complete && set.Generation >= t.Generation, Doubtful: slices.Contains(unreachable, on),
		}
		if row != nil {
			facts.Disk = &row.Placeable
			if stored := row.Copies[c.CopyID]; stored != nil {
				facts.Lacks, facts.Doubtful = stored.Missing > 0, facts.Doubtful || stored.Damaged > 0
			}
		}
		out = append(out, facts)
	}
	return out
}

// stateIn is copyState for the copy i of a part with this account: the state on which gateways act.
func (t *Table) stateIn(set *schema.CopySetRecord, a *redundancy.Account, i int) (CopyState, string) {
	state, on := t.copyState(&set.Copies[i])
	switch {
	case a.Going.Has(i):
		return CopyDraining, on
	case state == CopyDraining: // another copy leaves first
		return CopyOK, on
	}
	return state, on
}

// whyMisplaced says which rule of placement keeps the copy or the replica i from counting; "" if none does.
func whyMisplaced(r *redundancy.Rules, all []redundancy.Copy, a *redundancy.Account, i int) string {
	if all[i].Disk == nil || a.Independent.Has(i) {
		return ""
	}
	if name := r.MissingLabel(&all[i]); name != "" {
		if value, required := r.Labels[name]; required {
			name += "=" + value
		}
		return "is on a daemon without the label " + name
	}
	j := r.Rival(all, a, i)
	if j < 0 || !a.Whole.Has(i) {
		return ""
	}
	if owner := all[i].Disk.Owner; owner != "" && owner == all[j].Disk.Owner {
		return "shares its daemon with another copy"
	}
	domain := string(cmp.Or(r.FailureDomain, placement.Host))
	if value := all[i].Disk.Labels[domain]; value != "" {
		domain += " " + value
	}
	return fmt.Sprintf("shares the %s with %s", domain, cmp.Or(all[j].Disk.Owner, all[j].Disk.ID))
}

// IndependentCopies returns how many copies count in the weakest part of a volume and its origins. It
// returns nil if the volume has no objects on store disks.
func (t *Table) IndependentCopies(volumeID string) (least *int) {
	if !t.needsCopies(volumeID) {
		return nil
	}
	for _, id := range append(t.OriginIDs(volumeID), volumeID) {
		for _, set := range t.SetsOf(id) {
			if n := t.account(set).Independent.Len(); least == nil || n < *least {
				least = &n
			}
		}
	}
	return least
}

// AwaitsCopy reports whether a part of a volume has too few readable copies, and another copy that is unavailable or
// being filled.
func (t *Table) AwaitsCopy(volumeID string) bool {
	return slices.ContainsFunc(t.SetsOf(volumeID), func(set *schema.CopySetRecord) bool {
		return t.account(set).Readable.Len() < min(set.Wanted(), len(set.Copies))
	})
}

// needsCopies reports whether a volume's copies matter. They don't before its first open, during its
// deletion, and until a move to the store disks has finished.
func (t *Table) needsCopies(volumeID string) bool {
	v := t.Volumes[volumeID]
	if v == nil || v.Rec == nil {
		return true // it was deleted before its clones
	}
	l := t.Logs[v.Rec.LogID]
	return l != nil && l.Rec.Epoch > 0 && v.Rec.DeletingSince.IsZero() && v.Rec.Stores[0].URL == schema.ClusterStore
}
