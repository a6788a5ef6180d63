package protection

import (
	"slices"
	"time"

	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/view"
)

// The standbys of a group import at their own speeds, too, and so follow the rule of groups.go. A standby's frontier is
// the moment that it is importing, or has imported last. Only the owner of the job reads the target, so it gets the
// frontiers, and chooses.

func (v volume) frontier() time.Time {
	return view.Latest(v.Site.Importing, v.Targets[v.Site.Target].TakenAt)
}

// Frontiers returns the frontiers of a standby's group that are ahead of its own. So a standby tries each only once,
// and a damaged backup does not stop it.
func (v *View) Frontiers(volumeID string) (all []time.Time) {
	v.RLock()
	defer v.RUnlock()
	one, ok := v.t.volume(volumeID)
	if !ok || !one.Rec.Standby || one.Together == "" {
		return nil
	}
	for _, o := range v.t.groups()[one.group()] {
		if o.Rec.Standby && !one.hasLost(o) && o.frontier().After(one.frontier()) {
			all = append(all, o.frontier())
		}
	}
	return all
}

// commonOfStandbys returns the ID of a standby's newest snapshot that all standbys of its group have, or "". A forced
// promotion rolls them back to it.
func (v volume) commonOfStandbys(group []volume, policy string) string {
	common := v.snapshotsOf(policy)
	for _, o := range group {
		if v.keepsPaceWith(o, policy) {
			common = slices.DeleteFunc(common, func(s ownSnapshot) bool {
				return records.FindSnapshot(o.Snapshots, s.Name) == nil
			})
		}
	}
	if !v.Rec.Standby || len(common) == 0 {
		return ""
	}
	return common[len(common)-1].SnapshotID
}

// maxAwaited bounds the snapshots that a standby keeps for a slower one, whose primary may be gone.
const maxAwaited = 120

// awaitedByStandbys returns the IDs of a standby's snapshots that a slower standby of its group has yet to import. One
// of them becomes the next common snapshot.
func (v volume) awaitedByStandbys(group []volume, policy string) (ids []string) {
	if !v.Rec.Standby || len(v.Snapshots) >= schedule.MaxKept {
		return nil
	}
	var lasts []time.Time
	for _, o := range group {
		if theirs := o.snapshotsOf(policy); v.keepsPaceWith(o, policy) && o.mayImport(policy) && len(theirs) > 0 {
			lasts = append(lasts, theirs[len(theirs)-1].at)
		}
	}
	for _, s := range v.snapshotsOf(policy) {
		if len(ids) < maxAwaited && slices.ContainsFunc(lasts, s.at.After) {
			ids = append(ids, s.SnapshotID)
		}
	}
	return ids
}

// keepsPaceWith reports whether another volume is a standby whose snapshots count for the group's common one.
func (v volume) keepsPaceWith(o volume, policy string) bool {
	return o.Rec.Standby && !o.Policies[policy].IsZero() && !v.hasLost(o) && !v.exempts(o)
}

// exempts reports whether a standby's primary has said that the primary of another standby gets no more backups.
func (v volume) exempts(o volume) bool {
	primary := v.Site.Primary
	if primary == nil || primary.Members == nil || primary.BackedUp == nil {
		return false
	}
	return slices.Contains(*primary.Members, o.series()) &&
		!slices.Contains(slices.Concat(*primary.BackedUp, primary.Partners), o.series())
}

// mayImport reports whether a standby can get further snapshots of a policy, which it keeps when its primary loses it.
func (v volume) mayImport(policy string) bool {
	primary := v.Site.Primary
	return primary == nil || len(primary.Policies) == 0 || slices.Contains(primary.Policies, policy)
}

// drift says since when the standbys of a guest have had no common moment, if that is too long although each imports
// in time. Otherwise it returns "": a standby that is late has its own alarm.
func (t *Table) drift(v volume, group []volume, p *policyRow, now time.Time) string {
	own := v.snapshotsOf(p.Name)
	if !v.Rec.Standby || v.Site.Primary == nil || len(own) == 0 {
		return ""
	}
	guest := slices.DeleteFunc(slices.Clone(group), func(o volume) bool {
		return !v.keepsPaceWith(o, p.Name) || len(o.snapshotsOf(p.Name)) == 0
	})
	var since time.Time
	for name := range v.Policies { // a moment of any policy will do
		for _, s := range v.snapshotsOf(name) {
			lacksIt := func(o volume) bool { return records.FindSnapshot(o.Snapshots, s.Name) == nil }
			if !slices.ContainsFunc(guest, lacksIt) {
				since = view.Latest(since, s.at)
			}
		}
	}
	if since.IsZero() && len(v.Site.Primary.Partners) == 0 { // no policy has ever taken them together
		return ""
	}
	if since.IsZero() { // the last common moment is kept, so they never had one
		for _, o := range guest {
			since = view.Latest(since, o.Policies[p.Name])
		}
	}

	// A standby may be twice as late as a primary, and the common moment waits for a second import.
	isLate := func(o volume) bool { return t.delay(o, p.Name, now) != "" }
	if own[len(own)-1].at.Sub(since) <= 4*p.Patience() || slices.ContainsFunc(guest, isLate) {
		return ""
	}
	remedy := "see `graven volume promote --of-together " + v.Together + " --force --dry-run`"
	if len(v.Site.Primary.Partners) == 0 {
		remedy = "give their primaries the same policy, or different groups"
	}
	return "has given the standbys of group " + v.Together + " no common moment since " +
		since.UTC().Format(time.RFC3339) + ": " + remedy
}
