package recovery

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// The disks of a guest fit together only at a moment of which all have a point. They make their backups at their own
// speeds, so the newest point of one disk need not be such a moment. And the guest's disks change, so each point has
// its own list of members.
//
// chooseMoments goes through the points of all series, the newest first. A point is complete if each member has a point
// of the same snapshot, and so on for the members of those points. The first complete point gives all these series
// their moment. A member is not waited for in these cases:
//
//   - It has got a later moment. Then this series has left the group, and the group's later points don't list it.
//     So a deleted disk gets its last point, and the other disks get their newest moment.
//   - It has no point at all, or is ignored. No older moment would have it either. It gets its own verdict.
//   - No policy takes it with this series, and it has not merely fallen behind a snapshot that both have. Users back
//     such disks up one after the other, while the guest is stopped.

func (p *planner) chooseMoments() {
	var queue []*point
	for _, s := range p.all {
		queue = append(queue, s.points...)
	}
	slices.SortStableFunc(queue, func(a, b *point) int {
		return cmp.Or(b.rank.Compare(a.rank), cmp.Compare(b.index-len(b.of.points), a.index-len(a.of.points)))
	})
	for _, at := range queue {
		if at.of.moment == nil {
			join(p.momentOf(at))
		}
	}
}

// momentOf returns the points of a complete moment, or nil.
func (p *planner) momentOf(first *point) []*point {
	found := []*point{first}
	if p.Apart || first.of.isIgnored {
		return found
	}
	for i := 0; i < len(found); i++ {
		at := found[i]
		if at.of.hasMissedGuest || p.isPointless(at) {
			return nil
		}
		for _, key := range at.members {
			o := p.byKey[key]
			isFound := slices.ContainsFunc(found, func(f *point) bool { return f.of == o })
			if o == nil || isFound || o.isIgnored || len(o.points) == 0 {
				continue
			}

			switch theirs := o.counterpart(at); {
			case o.moment != nil && o.moment != theirs:
				if at.isGuessed() && !o.newest().rank.After(at.of.newest().rank) {
					return nil
				}
			case theirs != nil:
				found = append(found, theirs)
			case slices.Contains(at.partners, key), o.isBehind(at):
				return nil
			}
		}
	}
	if len(found) == 1 && first.isGuessed() {
		return nil
	}
	return found
}

// isPointless reports whether a step back would give a user's backup up for a point that lacks a disk for which that
// backup waits. The disks would fit no better. A policy's backup may be given up: such a guest ran without the disk, or
// was taken disk by disk, before.
func (p *planner) isPointless(at *point) bool {
	last := at.of.newest()
	return at.backup != nil && !schedule.IsAutomatic(last.snapshot) &&
		slices.ContainsFunc(last.partners, func(key string) bool {
			o := p.byKey[key]
			isAwaited := o != nil && !o.isIgnored && len(o.points) > 0 &&
				(o.moment == nil || o.moment.rank.Before(last.rank))
			return isAwaited && !slices.Contains(at.members, key)
		})
}

// exempts reports whether a member gets no backups, by the list of the point's backup. What the target has of that
// member is from the time when it had a policy, and must not hold the guest back. The list also lacks a disk whose
// first backup the user is about to make, and a user can still back an exempted disk up with its guest.
func (p *point) exempts(member *series, backedUp *[]string) bool {
	if backedUp == nil || slices.Contains(*backedUp, member.id) {
		return false
	}
	hasEarlier := len(member.points) > 0 && member.points[0].time.Before(p.time)
	return schedule.IsAutomatic(p.snapshot) || (hasEarlier && member.counterpart(p) == nil)
}

// isBeforeGroup reports whether the point is a backup from before its volume got the group of its newest one.
func (p *point) isBeforeGroup() bool {
	return p.backup != nil && p.backup.Together == "" && p.of.newest().backup.Together != ""
}

// isGuessed reports whether the point is an older one of a standby, which knows only the members of its newest. Such a
// point must meet them: it may be from before they joined, and then nothing is gained by going back to it.
func (p *point) isGuessed() bool { return p.backup == nil && p != p.of.newest() }

// isBehind reports whether the series ends with an earlier snapshot of another volume.
func (s *series) isBehind(theirs *point) bool {
	shared := theirs.of.counterpart(s.newest())
	return shared != nil && shared.index < theirs.index
}

// join gives series their moment, and makes them one group, with those that have that moment already.
func join(moment []*point) {
	g := &group{}
	for _, at := range moment {
		at.of.moment = at
		g.add(at.of)
	}
}

// add adds a series with its former group.
func (g *group) add(s *series) {
	if s.group == g {
		return
	}
	for _, o := range append(s.mates(), s) {
		g.members, o.group = append(g.members, o), g
	}
	slices.SortFunc(g.members, func(a, b *series) int { return cmp.Compare(a.key, b.key) })
}

// membersOf returns the series that belong to the group of a series at its moment.
func (p *planner) membersOf(s *series) (members []*series) {
	for _, key := range s.current().members {
		if o := p.byKey[key]; o != nil && o != s && !o.isIgnored {
			members = append(members, o)
		}
	}
	return members
}

// hasLeft reports whether a member of the series' moment has gone on without the series.
func (p *planner) hasLeft(s, member *series) bool {
	return s.moment != nil && member.moment != nil && member.group != s.group &&
		!member.moment.rank.Before(s.moment.rank) && !slices.Contains(p.membersOf(member), s)
}

const apartRemedy = "to accept disks of different moments, add --apart; or leave a volume out with --except"

// refuseMoments fails the open series whose moments need the user's consent. A refusal is for the whole group.
func (p *planner) refuseMoments() {
	for _, s := range p.open() {
		switch {
		case !s.isOpen():
		case s.moment == nil:
			s.fail(noCommonMoment, "it has no snapshot in common with the rest of its group (%s): %s",
				words.List(namesOf(p.membersOf(s))), apartRemedy)
		case !s.isContinued:
			p.refuseLargeStep(s)
		}
	}
	for _, s := range p.open() {
		p.refuseLargeGap(s)
	}
}

func (p *planner) limitOf(s *series) time.Duration {
	limit := s.usualLag(s.moment)
	for _, o := range s.mates() {
		limit = max(limit, o.usualLag(s.moment))
	}
	limit = cmp.Or(limit, usualLimit)
	if s.sharesNewestPolicy() { // that policy should have taken a later moment
		limit = min(limit, s.usualLag(s.newest()))
	}
	if s.hasLostPolicyOf(s.moment) { // the user expects no more of it than of the present one
		limit = min(limit, cmp.Or(s.usualLag(s.newest()), usualLimit))
	}
	isOfPolicy := func(o *series) bool { return schedule.IsAutomatic(o.newest().snapshot) || o.newest().isSwitch }
	if !slices.ContainsFunc(append(s.mates(), s), isOfPolicy) { // a user has backed up each disk since
		limit = min(limit, usualLimit)
	}
	return cmp.Or(seconds(p.MaxStepBackSeconds), limit)
}

// hasLostPolicyOf reports whether the volume, or a standby's primary, is known to lack by now the policy that has taken
// a point.
func (s *series) hasLostPolicyOf(at *point) bool {
	name, _ := schedule.ParseSnapshot(at.snapshot)
	if name == "" {
		return false
	}
	if last := s.newest().backup; last != nil { // the backups of older releases may list no policies
		isKept := slices.ContainsFunc(s.policies, func(p openapi.Policy) bool { return p.Name == name })
		return !isKept && (len(s.policies) > 0 || (last.Members != nil && !schedule.IsAutomatic(last.Snapshot)))
	}
	primary := s.primaryOf()
	if primary == nil || slices.Contains(primary.Policies, name) {
		return false
	}
	return len(primary.Policies) > 0 || (primary.Members != nil && !schedule.IsAutomatic(primary.Snapshot))
}

// sharesNewestPolicy reports whether the whole group has the policy of the series' newest point.
func (s *series) sharesNewestPolicy() bool {
	name, _ := schedule.ParseSnapshot(s.newest().snapshot)
	lacksIt := func(o *series) bool {
		return !slices.ContainsFunc(o.policies, func(p openapi.Policy) bool { return p.Name == name })
	}
	return !slices.ContainsFunc(append(s.mates(), s), lacksIt)
}

func (p *planner) refuseLargeStep(s *series) {
	if s.stepBack() <= p.limitOf(s) {
		return
	}
	var step time.Duration
	behind := where(s.group.members, func(o *series) bool { return o.stepBack() == 0 })
	for _, o := range s.group.members {
		step = max(step, o.stepBack())
	}
	why := fmt.Sprintf("the newest moment of its whole group is %s, so %s would lose %s of writes",
		words.Time(s.moment.time), s.name, roundedUp(s.stepBack()))
	if len(behind) > 0 {
		why += " for the sake of " + words.List(namesOf(behind))
	}
	for _, o := range where(s.group.members, (*series).isOpen) {
		o.fail(largeStep, "%s: to accept that, add --max-step-back %s; %s", why, roundedUp(step), apartRemedy)
	}
}

// refuseUselessSteps fails a series that would step back only for volumes that have failed, or that keep their later
// disks. Once it were restored, no repetition with --except would give it the newer moment.
func (p *planner) refuseUselessSteps() {
	staysOut := func(o *series) bool {
		isLive := o.verdict.State == openapi.VerdictExists && o.volume != nil && !o.hasFollowed(o.moment)
		return o.hasFailed() || (isLive && p.MaxStepBackSeconds == 0)
	}
	for _, s := range p.open() {
		if s.isContinued || s.verdict.JobID != "" || s.moment == s.newest() {
			continue
		}
		behind := where(s.mates(), func(o *series) bool { return o.moment == o.newest() })
		if len(behind) > 0 && len(where(behind, staysOut)) == len(behind) {
			s.fail(groupBlocked, "it would step back for the sake of %s, which is not restored: for its own newest "+
				"backup, add --except %s", behind[0].name, behind[0].id)
		}
	}
}

// hasFollowed reports whether the series' volume is, or has been, a standby whose last backup is that of a point.
func (s *series) hasFollowed(at *point) bool {
	followed := s.volume.Protection.Followed
	return followed != "" && at != nil && at.backup != nil && at.backup.Identity == followed
}

// refuseLargeGap is for the members that no policy takes together, and that have no snapshot in common.
func (p *planner) refuseLargeGap(s *series) {
	if p.Apart || s.moment == nil {
		return
	}
	for _, o := range p.membersOf(s) {
		if o.moment == nil || o.group == s.group || p.hasLeft(s, o) {
			continue
		}
		gap := s.moment.time.Sub(o.moment.time).Abs()
		if gap <= max(usualLimit, seconds(p.MaxStepBackSeconds)) {
			continue
		}
		for _, one := range where(slices.Concat(s.mates(), o.mates(), []*series{s, o}), (*series).isOpen) {
			one.fail(noCommonMoment, "%s and %s of its group have no snapshot in common, and would be %s apart: %s",
				s.name, o.name, roundedUp(gap), apartRemedy)
		}
	}
}

// roundedUp formats a duration as a flag takes it.
func roundedUp(d time.Duration) string {
	for _, u := range []struct {
		size time.Duration
		name string
	}{{24 * time.Hour, "d"}, {time.Hour, "h"}, {time.Minute, "m"}} {
		if d > 2*u.size {
			return fmt.Sprint(int64((d+u.size-1)/u.size), u.name)
		}
	}
	return fmt.Sprint(int64((d+time.Second-1)/time.Second), "s")
}

// planMoments plans all open series, and warns of each member that will not fit a series' disk.
func (p *planner) planMoments(what string) {
	open := p.open()
	for _, s := range open {
		if b := s.moment.backup; slices.Contains(s.contenders, b) {
			if text := s.givenUp(b, p.At); text != "" {
				s.warn("%s", text)
			}
		}
		gone := where(p.membersOf(s), func(o *series) bool { return p.hasLeft(s, o) && !p.Apart })
		switch at := words.Time(s.moment.time); {
		case s.isContinued:
			s.plan(continues, "it gets the %s of %s, with which the restore of its group has begun", what, at)
		case s.moment != s.newest():
			s.plan(GroupMoment, "it gets the %s of %s, the newest that its whole group has; its own newest is of %s",
				what, at, words.Time(s.newest().time))
			if s.moment.isBeforeGroup() {
				s.warn("it was in no group then, so its disk may not fit the other disks of its guest")
			}
		case len(gone) > 0:
			s.plan(leftGroup, "it gets its last %s, of %s", what, at)
			s.warn("it has left the group of %s since, was deleted, or gets no more backups", words.List(namesOf(gone)))
		case p.InPlace && s.volume == nil && s.copied == nil && p.isSucceeded(s):
			s.plan(leftGroup, "it gets its last %s, of %s", what, at)
			s.warn("it was deleted, and its group has had another disk since")
		default:
			s.plan(newest, "it gets its newest %s, of %s", what, at)
		}
	}

	for _, s := range open {
		unfit := where(p.membersOf(s), func(o *series) bool {
			return (p.Apart || !p.hasLeft(s, o)) && !o.getsMomentOf(s)
		})
		isAlone := func(o *series) bool { return !slices.Contains(s.moment.partners, o.key) }
		if len(unfit) > 0 && !p.makesStandbys() {
			s.warn("its disk may not fit that of %s: they don't get the same moment", words.List(namesOf(unfit)))
		} else if alone := where(unfit, isAlone); len(alone) > 0 && schedule.IsAutomatic(s.moment.snapshot) {
			s.warn("no policy backs it up together with %s of its group, so a failover has no common moment for "+
				"them: give their primaries the same policy", words.List(namesOf(alone)))
		}
	}
}

// getsMomentOf reports whether the series is planned for the same moment as another one, or has that moment already.
func (s *series) getsMomentOf(o *series) bool {
	theirs := s.counterpart(o.moment)
	if theirs == nil {
		return false
	}
	isAsFollowed := s.verdict.State == openapi.VerdictExists && s.volume != nil && s.volume.Protection.Standby &&
		s.hasFollowed(theirs)
	return isAsFollowed || (s.isPlanned() && s.moment == theirs) || (s.copied == theirs.backup && s.isAsCopied())
}

func (s *series) isAsCopied() bool { return s.copied != nil && !s.isReplaced }
