package recovery

import (
	"cmp"
	"slices"
	"time"

	"github.com/gravenio/graven/openapi"
)

// A standby follows a volume, and keeps its own name. But a guest finds its disks by their names. If the other site has
// given a standby's name to another volume, the guest would start here on the disk that it has retired there.

// NameAtOtherSite returns the name of the primary that a volume has followed last. It returns "" if that is the
// volume's own name, or the spare name for it, or if it is unknown.
func (v *Volume) NameAtOtherSite() string {
	if v.Protection.Primary == nil {
		return ""
	}
	return v.otherName(v.Protection.Primary.Name)
}

// otherName returns a primary's name, or "" if that is the volume's own name, or the spare name for it.
func (v *Volume) otherName(primary string) string {
	if primary == v.Name || primary == SpareName(v.Name, v.series()) {
		return ""
	}
	return primary
}

// refuseFormerNames fails each of the holders whose name the other site has given to another volume. A user who names
// the volumes gets only a warning.
func (p *planner) refuseFormerNames(holders []*series) {
	if len(p.Request.Volumes) > 0 {
		return
	}
	claimants := map[string][]*series{}
	for _, s := range p.all {
		if s.volume != nil && s.verdict.Reason != excepted && s.volume.Protection.Primary != nil {
			name := s.volume.NameAtOtherSite()
			claimants[name] = append(claimants[name], s)
		}
	}
	for _, holder := range holders {
		rivals := where(claimants[holder.name], holder.isContemporaryOf)
		heirs := where(rivals, func(o *series) bool { return p.hasLostName(holder, o) })
		if i := slices.IndexFunc(heirs, func(o *series) bool { return o.id == holder.id }); i >= 0 {
			holder.fail(NameTaken, "it has the disk of a drill, and the guest's disk is called %s here: rename both "+
				"with `graven volume rename` before you start the guest", heirs[i].name)
		} else if len(heirs) > 0 {
			heir := slices.MaxFunc(heirs, func(a, b *series) int { return a.followedAt().Compare(b.followedAt()) })
			holder.fail(NameTaken, "the other site has given its name to the volume that is called %s here: rename "+
				"both with `graven volume rename` before you start the guest; if %[1]s is a copy for a test, or of "+
				"another guest, add --except %[1]s", heir.name)
		}
		if copies := where(rivals, holder.isOriginOf); len(copies) > 0 && !holder.hasFailed() {
			holder.fail(twoSites, "%s is a restored copy of it, and both have made backups since: leave out the "+
				"volume that the guest does not use with --except, or name the volumes", copies[0].name)
		}
	}
}

// isContemporaryOf reports whether another volume's record of its primary is recent enough to count against s. A
// promotion that has refused s has promoted that volume, and may be repeated much later.
func (s *series) isContemporaryOf(o *series) bool {
	if o.volume.Protection.Standby || o.wasJustPromoted() {
		return true
	}
	lag := usualLimit
	for _, policy := range s.policies {
		lag = max(lag, 2*patienceOf(policy.EverySeconds))
	}
	return s.volume.Protection.Standby && s.volume.lastBackup().Sub(o.followedAt()) <= lag
}

// followedAt returns the time of the last backup that a volume has followed, as far as that is known.
func (s *series) followedAt() time.Time {
	if s.volume.Protection.Standby || s.wasJustPromoted() {
		return s.volume.lastBackup()
	}
	return s.pointOfSnapshot(Snapshot{Name: s.volume.Protection.Primary.Snapshot}).time
}

// hasLostName decides about a volume o whose primary had the name of s in the backup that it has followed last.
func (p *planner) hasLostName(s, o *series) bool {
	ours, theirs := cmp.Or(s.volume.Protection.Primary, &openapi.FollowedPrimary{}), o.volume.Protection.Primary
	switch {
	case s.id == o.id: // two standbys of one volume
		return p.isDrill(s.volume) && p.usesTarget(o.volume)
	case ours.ClusterID == "", ours.ClusterID != theirs.ClusterID:
		// A rebuilt site has a new ID, and older releases record none. But the volumes of two sites, or a copy for a
		// test and its origin, have made backups side by side.
		return !theirs.FirstBackupAt.IsZero() && !s.volume.lastBackup().After(theirs.FirstBackupAt)
	case ours.Name == SpareName(s.name, s.id): // s has switched to a site that had a volume of its name already
		return false
	case ours.Name == s.name: // one of the primaries has been deleted, or has made no backup since its rename
		// One that was put back from an older backup has only the time of that backup so far.
		return later(o.followedAt(), theirs.FirstBackupAt).After(later(s.volume.lastBackup(), ours.FirstBackupAt))
	}
	return true
}

func later(a, b time.Time) time.Time { return slices.MaxFunc([]time.Time{a, b}, time.Time.Compare) }

func (s *series) isOriginOf(o *series) bool {
	return slices.Contains(o.volume.Protection.Primary.RestoredFrom, s.id)
}

// lastBackup returns the time of the newest backup that a volume has made or followed.
func (v *Volume) lastBackup() (last time.Time) {
	for _, b := range v.Protection.Backups {
		if b.TakenAt != nil && b.TakenAt.After(last) {
			last = *b.TakenAt
		}
	}
	return last
}
