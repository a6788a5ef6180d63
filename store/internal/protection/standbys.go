package protection

import (
	"slices"

	"github.com/gravenio/graven/store/internal/jobs"
)

// follows returns the order that updates the standbys of a guest, if the volume stands for them.
func (t *Table) follows(v volume, group []volume, p *policyRow) []order {
	o := v.order(jobs.KindFollow, p, "")
	if o.target = p.Backup; !t.jobs.FollowsGuests(p.Backup) {
		return []order{o}
	}
	for _, other := range v.partners(group, p.Name) {
		if other.id < v.id && t.isReady(other) {
			return nil
		}
		o.add(t, other)
	}
	return []order{o}
}

// momentsOfStandbys returns the IDs of a standby's snapshots that its partners have imported last. An import may have
// stopped halfway, and a forced promotion then rolls back to one of these.
func (v volume) momentsOfStandbys(group []volume) (ids []string) {
	for _, o := range group {
		theirs := o.Site.Primary
		if !v.Rec.Standby || !o.Rec.Standby || theirs == nil || !slices.Contains(theirs.Partners, v.series()) {
			continue
		}
		for i := range v.Snapshots {
			if v.Snapshots[i].Name == theirs.Snapshot {
				ids = append(ids, v.Snapshots[i].SnapshotID)
			}
		}
	}
	return ids
}
