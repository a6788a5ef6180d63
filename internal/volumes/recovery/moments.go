package recovery

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/internal/volumes/timeline"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// usualLimit bounds the step back to a snapshot that no policy has taken.
const usualLimit = time.Hour

const apartRemedy = "to accept disks of different moments, add --apart; or leave a volume out with --except"

// chooseMoments gives each disk its newest whole moment, and joins the disks of that moment. A disk without one joins
// the disks that it lacks, and shares their failure, unless they have gone on without it.
func (p *planner) chooseMoments() {
	var disks timeline.Disks
	counting := where(p.all, func(d *disk) bool { return !d.isIgnored && !p.Apart && p.bySeries[d.series] == d })
	for _, d := range p.all {
		d.at = len(d.states) - 1
	}
	for _, d := range counting {
		points := make([]timeline.Point, len(d.states))
		for i := range d.states {
			points[i] = d.states[i].Point
		}
		disks.Add(d.series, points)
	}
	for _, d := range counting {
		d.at = disks.Newest(d.series)
	}

	for _, d := range counting {
		at := d.current()
		for _, o := range p.disksOf(at.mates()) {
			isListed := slices.Contains(o.current().mates(), d.series)
			if theirs := disks.Counterpart(o.series, at.Point); isListed || o.at < 0 || o.at == theirs {
				join(d, o)
			} else if o.at > theirs && (theirs >= 0 || slices.Contains(at.Partners, o.series)) {
				// An interrupted restore has brought only the other disk back, which has made backups since.
				awaits := theirs >= 0 && o.origin != nil && o.states[theirs].backup == o.origin && !p.InPlace
				d.hasLeft = d.hasLeft || !awaits
			}
		}
		for _, o := range p.disksOf(d.newest().Partners) { // such as a new disk without a backup
			if d.stepsBack() && o.at < 0 {
				join(d, o)
			}
		}
	}
	p.fits = func(d, o *disk) bool { return disks.Counterpart(o.series, d.current().Point) == o.at }
}

// disksOf returns the disks of some series that hold other disks back.
func (p *planner) disksOf(series []string) (all []*disk) {
	for _, one := range series {
		if d := p.bySeries[one]; d != nil && !d.isIgnored {
			all = append(all, d)
		}
	}
	return all
}

// refuseMoments fails the open disks whose moments need the user's consent.
func (p *planner) refuseMoments() {
	for _, d := range where(p.open(), func(d *disk) bool { return !p.Apart && d.verdict.JobID == "" }) {
		at := d.current()
		partners := at.Partners
		if !usesTarget(p.Request) { // a standby stays in its last guest, even if it steps back to a former one
			partners = slices.Concat(partners, d.newest().Partners)
		}
		mates := slices.Compact(slices.Sorted(slices.Values(slices.Concat(partners, at.members))))
		unfit := where(p.disksOf(mates), func(o *disk) bool {
			// Disks that were taken one by one have no moment, so the user may say how close is close enough.
			isClose := p.MaxStepBackSeconds > 0 && !slices.Contains(partners, o.series) &&
				at.time.Sub(o.current().time).Abs() <= seconds(p.MaxStepBackSeconds)
			isExempt := !slices.Contains(partners, o.series) && !slices.Contains(o.current().mates(), d.series) &&
				d.volume != nil && d.volume.recorded().BackedUp != nil && !usesTarget(p.Request)
			return o.guest == d.guest && o.at >= 0 && !isExempt &&
				((!p.fits(d, o) && !isClose) || at.contradicts(o.current()))
		})
		switch {
		case d.at < 0:
			d.fail(noCommonMoment, "it has no moment in common with the rest of its guest (%s): %s",
				words.List(namesOf(p.disksOf(at.Partners))), apartRemedy)
		case len(unfit) > 0:
			d.fail(noCommonMoment, "it was not taken at one moment with %s of its guest: %s",
				words.List(namesOf(unfit)), apartRemedy)
		case d.stepBack() > p.limitOf(d) && !slices.ContainsFunc(d.guest.disks, (*disk).hasItsMoment):
			d.fail(largeStep, "the newest moment of its whole guest is %s, so it would lose %s of writes: to accept "+
				"that, add --max-step-back %[2]s; %s", words.Time(at.time), roundedUp(d.stepBack()), apartRemedy)
		}
	}
}

// hasItsMoment reports whether an earlier restore has given the disk the chosen backup.
func (d *disk) hasItsMoment() bool {
	return d.isRestored() && d.origin != nil && d.origin == d.current().backup
}

// limitOf returns how far a disk may step back: as far as it can be behind while all is well.
func (p *planner) limitOf(d *disk) time.Duration {
	if p.MaxStepBackSeconds > 0 {
		return seconds(p.MaxStepBackSeconds)
	}
	return cmp.Or(d.usualLag(d.newest()), min(usualLimit, cmp.Or(d.usualLag(d.current()), usualLimit)))
}

// usualLag returns how old a state can be before its policy raises an alarm, or zero if the guest lacks that policy.
func (d *disk) usualLag(at state) time.Duration {
	name, _ := schedule.ParseSnapshot(at.snapshot)
	for _, o := range d.guest.disks {
		if i := slices.IndexFunc(o.policies, func(p openapi.Policy) bool { return p.Name == name }); i >= 0 {
			return patienceOf(o.policies[i].EverySeconds)
		}
	}
	return 0
}

func patienceOf(everySeconds int64) time.Duration {
	return (&schedule.Schedule{Every: seconds(everySeconds)}).Patience()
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

// planMoments plans all open disks. what is the noun for their states.
func (p *planner) planMoments(what string) {
	for _, d := range p.open() {
		switch at := words.Time(d.current().time); {
		case d.stepsBack():
			d.plan(GroupMoment, "it gets the %s of %s, the newest that its whole guest has; its own newest is of %s",
				what, at, words.Time(d.newest().time))
		case d.hasLeft:
			d.plan(leftGroup, "it has left its guest, or was deleted, and gets its last %s, of %s", what, at)
		default:
			d.plan(newest, "it gets its newest %s, of %s", what, at)
		}
		if p.Apart && !p.makesStandbys() && len(d.current().Partners)+len(d.current().members) > 0 {
			d.warn("with --apart, its disk may not fit the other disks of its guest")
		}
	}
}
