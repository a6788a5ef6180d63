package copies

import (
	"cmp"
	"slices"

	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
	"github.com/gravenio/graven/store/placement"
)

// A copy that is being replaced does not keep its successor out of its failure domain: with as many
// racks as copies, there is no other place.

// search returns disks of an index for a request. If each failure domain with room has a copy of the part, it
// tries the domains of the copies that are being replaced.
func (t *Table) search(
	index *placement.Index, set *schema.CopySetRecord, r placement.Request, w PlacementHints,
) ([]string, error) {
	ids, err := index.Place(r, t.Random())
	if err == nil || r.Replicas > 1 {
		return ids, err
	}
	r.Exclude = slices.Concat(r.Exclude, r.Beside)
	for _, from := range t.vacating(set, w.replacing) {
		r.Beside = view.Without(r.Beside, []string{from})
		if ids, refusal := index.Place(r, t.Random()); refusal == nil {
			return ids, nil
		}
	}
	return nil, err
}

// vacating returns the disks of the copies that are being replaced. The disk that has been unavailable
// longest comes first, and available disks come last.
func (t *Table) vacating(set *schema.CopySetRecord, replacing string) (disks []string) {
	a := t.account(set)
	for i := range set.Copies {
		if state, on := t.stateIn(set, &a, i); state != CopyLost && (state != CopyOK || on == replacing) {
			disks = append(disks, on)
		}
	}
	slices.SortStableFunc(disks, func(a, b string) int { return cmp.Compare(t.FailingFor(b), t.FailingFor(a)) })
	return disks
}

// displacing returns the request for a target that takes over the copy on another disk.
func displacing(r placement.Request, from, to string) placement.Request {
	if from != to {
		r.Beside = view.Without(r.Beside, []string{from})
	}
	return r
}

// roomiest returns the candidate with the most room that can take over the copy on a disk. The error is the first refusal.
func (t *Table) roomiest(
	index *placement.Index, r placement.Request, from string, candidates []string,
) (best string, err error) {
	for _, to := range candidates {
		refusal := index.Check(displacing(r, from, to), to)
		if err = cmp.Or(err, refusal); refusal == nil &&
			(best == "" || t.Disks[to].Placeable.FreeBytes > t.Disks[best].Placeable.FreeBytes) {
			best = to
		}
	}
	if best != "" {
		return best, nil
	}
	return "", cmp.Or[error](err, &placement.RefusedError{Rule: placement.RuleUnknown})
}
