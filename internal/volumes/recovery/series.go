package recovery

import (
	"cmp"
	"slices"
	"time"

	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/openapi"
)

// usualLimit bounds the step back to a snapshot that no policy has taken. It is also how far apart two volumes may
// have taken such a snapshot: a user can use a name again.
const usualLimit = time.Hour

// series is a volume of a plan.
type series struct {
	// key is the ID in a restore, and the ID of the volume in a promotion.
	key, id, name string
	// volume is the cluster's volume of this series, or nil.
	volume *Volume
	// points are those that the request permits, the oldest first.
	points     []*point
	bySnapshot map[string][]*point // by the short names
	policies   []openapi.Policy
	// members are those of a standby that has no point.
	members []string
	// isIgnored says that the series holds no group back.
	isIgnored bool
	// hasMissedGuest says that no point of a standby fits the disks that were promoted before it.
	hasMissedGuest bool
	stored         // only for restores

	// moment is nil if the group has no moment for the series.
	moment  *point
	group   *group
	verdict openapi.Verdict
}

// point is a state of a disk.
type point struct {
	of                *series
	index             int // in the series
	snapshot, cluster string
	time              time.Time
	// local is a standby's own name for the snapshot, and identity that of the original.
	local, identity string
	// isExact says that a standby knows when the original was taken.
	isExact bool
	// rank orders the points of all series. It is the time, unless a clock was set back since an earlier point.
	rank time.Time
	// isSwitch says that a demotion or a promotion has taken the snapshot, while no guest could write. isFinal says
	// that it was a demotion.
	isSwitch, isFinal bool
	// members and partners are keys of the planner. members includes partners.
	members, partners []string
	// backup is nil for a standby's snapshot, whose time can be that of its import.
	backup *openapi.Backup
}

// backedUp returns the members of which the target should have backups.
func (p *point) backedUp() []string {
	all := slices.Concat(p.partners, listOf(cmp.Or(p.backup, &openapi.Backup{}).BackedUp))
	slices.Sort(all)
	return slices.Compact(all)
}

// group has the series that get one moment.
type group struct{ members []*series }

func (s *series) addPoint(p *point) {
	p.of, p.index, p.rank = s, len(s.points), p.time
	if last := s.newest(); last != nil && last.rank.After(p.rank) {
		p.rank = last.rank
	}
	if s.bySnapshot == nil {
		s.bySnapshot = map[string][]*point{}
	}
	key := shortName(p.snapshot)
	s.points, s.bySnapshot[key] = append(s.points, p), append(s.bySnapshot[key], p)
}

// newest returns nil without a point.
func (s *series) newest() *point {
	if len(s.points) == 0 {
		return nil
	}
	return s.points[len(s.points)-1]
}

// current returns the point whose group counts: the moment, or else the newest point, or else a point without a time.
func (s *series) current() *point {
	return cmp.Or(s.moment, s.newest(), &point{of: s, members: s.members})
}

func (s *series) isCalled(name string) bool {
	return name == s.name || name == s.id || (s.volume != nil && name == s.volume.ID)
}

// mates returns the other series that get the same moment.
func (s *series) mates() []*series {
	if s.group == nil {
		return nil
	}
	return where(s.group.members, func(o *series) bool { return o != s })
}

// counterpart returns the series' point of the same moment as another volume's point, or nil. After a split, two sites
// have snapshots of the same names.
func (s *series) counterpart(theirs *point) *point {
	for _, p := range slices.Backward(s.bySnapshot[shortName(theirs.snapshot)]) {
		if p.isOfSiteOf(theirs) && p.isOfTimeOf(theirs) {
			return p
		}
	}
	if theirs.isSwitch {
		return s.switchBeside(theirs)
	}
	return nil
}

// isOfTimeOf tells two snapshots of one name apart. A standby knows the time only of its newest snapshot, so the others
// count by their order.
func (p *point) isOfTimeOf(o *point) bool {
	apart := p.time.Sub(o.time).Abs()
	if p.backup != nil {
		return apart <= usualLimit && !p.hasNearerNamesake(o) && !o.hasNearerNamesake(p)
	}
	ours, theirs := p.namesakes(), o.namesakes()
	isReused := len(ours) > 1 || len(theirs) > 1
	if p.isExact && o.isExact {
		return apart <= time.Second || (!isReused && apart <= usualLimit)
	}
	return slices.Index(ours, p.identity) == slices.Index(theirs, o.identity)
}

// hasNearerNamesake reports whether the point's site has taken another snapshot of its name nearer to a point's time.
func (p *point) hasNearerNamesake(o *point) bool {
	return slices.ContainsFunc(p.of.bySnapshot[shortName(p.snapshot)], func(other *point) bool {
		return other.isOfSiteOf(p) && other.time.Sub(o.time).Abs() < p.time.Sub(o.time).Abs()
	})
}

// namesakes returns the identities of the snapshots that one site has taken under this point's name. A standby can
// have imported one of them twice.
func (p *point) namesakes() (identities []string) {
	for _, o := range p.of.bySnapshot[shortName(p.snapshot)] {
		if o.isOfSiteOf(p) && !slices.Contains(identities, o.identity) {
			identities = append(identities, o.identity)
		}
	}
	return identities
}

func (p *point) isOfSiteOf(o *point) bool {
	return p.cluster == o.cluster || p.cluster == "" || o.cluster == ""
}

// switchOf returns the points of one switch of sites: a demotion, and the promotions that have its data.
func switchOf(at *point) []*point {
	all := at.of.points
	first, last := at.index, at.index
	for first > 0 && !all[first].isFinal && all[first-1].isSwitch {
		first--
	}
	for last+1 < len(all) && all[last+1].isSwitch && !all[last+1].isFinal {
		last++
	}
	return all[first : last+1]
}

// switchBeside returns the newest point of the same switch as another volume's point, or nil. Each volume switches at
// its own time, but the guest is stopped for all of them. So the series must have taken the same step at the same
// site, between the other volume's points before and after its switch.
func (s *series) switchBeside(theirs *point) *point {
	steps, all := switchOf(theirs), theirs.of.points
	before, after := steps[0].index-1, steps[len(steps)-1].index+1
	for _, p := range slices.Backward(s.points) {
		isBetween := (before < 0 || !p.rank.Before(all[before].rank)) &&
			(after == len(all) || !p.rank.After(all[after].rank))
		isSameStep := func(step *point) bool { return step.isFinal == p.isFinal && step.isOfSiteOf(p) }
		if p.isSwitch && isBetween && slices.ContainsFunc(steps, isSameStep) {
			ours := switchOf(p)
			return ours[len(ours)-1]
		}
	}
	return nil
}

// stepBack takes the earliest time that a member has for the snapshot, because the others may be those of imports.
func (s *series) stepBack() time.Duration {
	if s.moment == nil || s.newest() == nil || s.moment == s.newest() {
		return 0
	}
	taken := s.moment.time
	for _, o := range s.mates() {
		if o.moment != nil && o.moment.snapshot == s.moment.snapshot && o.moment.time.Before(taken) {
			taken = o.moment.time
		}
	}
	return max(0, s.newest().time.Sub(taken))
}

// usualLag returns how old a series' point can be while all is well: as old as its policy's alarm permits. If the
// volume lacks that policy, the distance of its snapshots shows the interval. It returns zero if nothing does.
func (s *series) usualLag(at *point) time.Duration {
	name, _ := schedule.ParseSnapshot(at.snapshot)
	if i := slices.IndexFunc(s.policies, func(p openapi.Policy) bool { return p.Name == name }); i >= 0 {
		return patienceOf(s.policies[i].EverySeconds)
	}
	var last time.Time
	var gaps []time.Duration
	for _, p := range s.points {
		if policy, taken := schedule.ParseSnapshot(p.snapshot); policy == name && taken.After(last) {
			gaps, last = append(gaps, taken.Sub(last)), taken
		}
	}
	if len(gaps) < 2 { // the first is no distance
		return 0
	}
	return patienceOf(int64(slices.Min(gaps) / time.Second))
}

func patienceOf(everySeconds int64) time.Duration {
	return (&schedule.Schedule{Every: seconds(everySeconds)}).Patience()
}

// namesOf returns the names of some series.
func namesOf(all []*series) (names []string) {
	for _, s := range all {
		names = append(names, cmp.Or(s.name, s.id))
	}
	return names
}
