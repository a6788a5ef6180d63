package recovery

import (
	"cmp"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/volumes/imported"
	"github.com/gravenio/graven/openapi"
)

// A cluster can have several volumes of one series: a user makes a second standby for a drill, promotes it, and leaves
// it there. Such a *spare* has the series and the group of the real volume, but it is no disk of the guest. It must not
// be restored or demoted in place of the real volume, nor hold the guest's moment back.

// IsDrill reports whether a volume was promoted by force, has made no backup, and has no policy that makes any. It
// neither follows its series nor continues it, so it takes the place of no standby. backsUp gets a policy's name.
func IsDrill(has *openapi.Protection, backsUp func(string) bool) bool {
	if has == nil || has.Standby || (has.Primary == nil && has.Followed == "") ||
		slices.ContainsFunc(has.Policies, backsUp) {
		return false
	}
	return !slices.ContainsFunc(has.Backups, func(b openapi.NewestBackup) bool {
		if has.Primary == nil { // an older release has promoted it
			id, _ := uuid.Parse(b.SnapshotID) // or else it is no import
			return !imported.Is(id)
		}
		return b.Snapshot != has.Primary.Snapshot
	})
}

func (p *planner) isDrill(v *Volume) bool { return v != nil && IsDrill(&v.Protection, p.backsUp) }

// backsUp reports whether a policy has a target, or may have one.
func (p *planner) backsUp(name string) bool {
	policy := p.policy(name)
	return policy == nil || policy.Backup != ""
}

func (p *planner) usesTarget(v *Volume) bool {
	return slices.ContainsFunc(v.Protection.Policies, p.backsUp)
}

// originalOf returns the name of the volume of which a drill is a copy, or "" if the drill has that name, or is none.
func (p *planner) originalOf(v *Volume) string {
	if !p.isDrill(v) {
		return ""
	}
	if v.Protection.Primary != nil {
		return v.NameAtOtherSite()
	}
	for _, b := range slices.Backward(p.Backups) {
		if b.Series == v.series() && b.Volume != "" {
			return v.otherName(b.Volume)
		}
	}
	return ""
}

// isOutdatedDrill reports whether the series' volume is a drill, and its primary has made a backup since.
func (p *planner) isOutdatedDrill(s *series) bool {
	if !p.isDrill(s.volume) {
		return false
	}
	for i := range slices.Backward(s.backups) {
		if !s.isDiscarded(i) {
			return s.isAfterPromotion(i, time.Time{})
		}
	}
	return false
}

// realOf returns the volume of which another is a spare, or nil.
func (p *planner) realOf(v *Volume) *Volume {
	for _, o := range p.bySeries[v.series()] {
		if o != v && p.isSpareOf(v, o) {
			return cmp.Or(p.realOf(o), o)
		}
	}
	return nil
}

// isSpareOf is a strict order of the volumes of one series, so one of them is no spare.
func (p *planner) isSpareOf(v, o *Volume) bool {
	switch {
	case p.isDrill(o):
		return false
	case !v.Protection.Standby:
		return p.isDrill(v)
	case p.usesTarget(v) != p.usesTarget(o):
		return p.usesTarget(o)
	case v.distance() != o.distance():
		return v.distance() > o.distance()
	}
	return o.Protection.Standby && v.Name > o.Name
}

// distance is 0 for a volume with its primary's name, 1 for one with the spare name for it, and else 2.
func (v *Volume) distance() int {
	switch primary := v.Protection.Primary; {
	case v.NameAtOtherSite() != "":
		return 2
	case primary != nil && primary.Name != "" && primary.Name != v.Name:
		return 1
	}
	return 0
}

// volumeOf returns the volume that stands for a series in a restore, or nil. It prefers a primary, and then the volume
// with the name of the other site. A drill under that name is the standby itself, which the user will put back.
func (p *planner) volumeOf(id string) (best *Volume) {
	for _, v := range p.bySeries[id] {
		switch {
		case p.realOf(v) != nil, p.originalOf(v) != "":
		case best == nil, best.Protection.Standby && !v.Protection.Standby:
			best = v
		case best.Protection.Standby == v.Protection.Standby && best.NameAtOtherSite() != "":
			best = v
		}
	}
	return best
}

// addFurtherVolume gives a verdict to a volume whose series a restore in place gives to another volume. first is
// nil if the restore creates that volume.
func (p *planner) addFurtherVolume(v, first *Volume) {
	s := p.add(v.ID, &series{id: v.series(), name: v.Name, volume: v})
	switch p.skipUnwanted(s, p.choosesVolume(v)); {
	case !s.isOpen():
	case first == nil:
		s.fail(ambiguous, "it was promoted by force, and has made no backup, so it may be a drill's copy of %s: "+
			"restore it by its name, or add --except %s", p.originalOf(v), v.Name)
	case p.realOf(v) != nil, v.Protection.Standby:
		s.skip(spare, "it is a further copy of %s, and stays as it is", first.Name)
	default:
		s.fail(ambiguous, "%s writes the same series, and gets its backup: restore this volume by its name, or add "+
			"--except %s", first.Name, v.Name)
	}
}

// leaveSpare takes a spare out of a change of roles that also means its real volume. A drill's final backup would hand
// its disk over to the other site.
func (p *planner) leaveSpare(s *series) {
	actual, promotes := p.realOf(s.volume), p.Action == openapi.RecoveryPromote
	if p.Discard || (promotes && !s.volume.Protection.Standby) {
		return
	}
	switch original := p.originalOf(s.volume); {
	case actual == nil && original != "" && len(p.Request.Volumes) > 0:
		s.warn("it may be a drill's copy of %s, so its demotion fails unless the other site has given way", original)
	case actual == nil && original != "":
		s.fail(spare, "it was promoted by force, and has made no backup, so it may be a drill's copy of %s: to keep "+
			"its writes, first run `graven backup create %s`; to end a drill, add --discard", original, s.name)
	case actual == nil:
	case len(p.Request.Volumes) == 0 && p.isChosenForRole(&series{volume: actual}):
		s.skip(spare, "it is a further copy of %s, and keeps its role", actual.Name)
		s.isIgnored = true
	case !s.volume.Protection.Standby:
		s.fail(spare, "it has the disk of a drill, which must not become the final backup of %s: delete it, or add "+
			"--discard", actual.Name)
	}
}

// isBesideGuest reports whether a guest starts on another volume of a promoted copy's series.
func (p *planner) isBesideGuest(v *Volume) bool {
	return slices.ContainsFunc(p.bySeries[v.series()], func(o *Volume) bool {
		if o == v || p.isSpareOf(o, v) {
			return false
		}
		return o.distance() < v.distance() || (o.distance() == v.distance() && p.isSpareOf(v, o))
	})
}

// refuseRival fails a demotion of many volumes that would write two final backups to one series.
func (p *planner) refuseRival(s *series) {
	if p.Action != openapi.RecoveryDemote || p.Discard || len(p.Request.Volumes) > 0 || s.volume.Protection.Standby {
		return
	}
	for _, o := range p.bySeries[s.id] {
		isExcepted := slices.Contains(p.Except, o.Name) || slices.Contains(p.Except, o.ID)
		if o != s.volume && !o.Protection.Standby && p.realOf(o) == nil && !isExcepted {
			s.fail(ambiguous, "%s is a primary of the same series: delete the one that is a copy, or demote it with "+
				"--discard", o.Name)
		}
	}
}

// hasCloserTwin reports whether o's series has both a spare and a real volume, and s is not of the same kind as o.
func (p *planner) hasCloserTwin(s, o *series) bool {
	isSpare := func(v *Volume) bool { return p.realOf(v) != nil }
	return isSpare(s.volume) != isSpare(o.volume) && slices.ContainsFunc(p.bySeries[o.id], isSpare)
}
