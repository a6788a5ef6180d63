package recovery

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/gravenio/graven/internal/volumes/timeline"
	"github.com/gravenio/graven/openapi"
)

// disk is what gets a verdict: a series in a restore, and a volume in a change of roles.
type disk struct {
	series, name string
	// volume is the cluster's volume of the series, or a copy that has the series' name, or nil.
	volume *Volume
	// policies are the volume's, or those of the newest backup.
	policies []openapi.Policy

	// states are those that the request permits, the oldest first, and at is the index of the chosen one, or -1.
	states []state
	at     int
	// isIgnored says that no other disk waits for this one, and hasLeft that its guest has gone on without it.
	isIgnored, hasLeft bool
	guest              *guest

	stored  // only for restores
	verdict openapi.Verdict
}

// state is a backup, or a standby's snapshot.
type state struct {
	timeline.Point
	snapshot, cluster string
	time              time.Time
	backup            *openapi.Backup
	// members are the series of the guest's other disks that have backups.
	members []string
	// recorded is the moment that a standby has recorded for the snapshot, or "".
	recorded string
}

func (s state) mates() []string { return slices.Concat(s.Partners, s.members) }

// contradicts reports whether two states can't be of one moment, although their snapshots may have one name. Before
// 0.13.0, only the times of two backups show that the name was used again.
func (s state) contradicts(o state) bool {
	differ := func(a, b string) bool { return a != b && a != "" && b != "" }
	isNamed := s.Moment != timeline.Alone && o.Moment != timeline.Alone
	if s.backup == nil || o.backup == nil {
		return differ(s.cluster, o.cluster) || (isNamed && differ(s.recorded, o.recorded))
	}
	return isNamed && s.backup.Moment == "" && s.Moment == o.Moment && s.time.Sub(o.time).Abs() > time.Minute
}

// newest returns the zero value for a disk without a state.
func (d *disk) newest() state {
	if len(d.states) == 0 {
		return state{}
	}
	return d.states[len(d.states)-1]
}

// current returns the chosen state, or else the newest.
func (d *disk) current() state {
	if d.at < 0 {
		return d.newest()
	}
	return d.states[d.at]
}

func (d *disk) stepsBack() bool { return d.at >= 0 && d.at < len(d.states)-1 }

func (d *disk) stepBack() time.Duration { return max(0, d.newest().time.Sub(d.current().time)) }

func (d *disk) label() string { return cmp.Or(d.name, d.series) }

func (d *disk) isOpen() bool { return d.verdict.State == "" }

func (d *disk) isPlanned() bool { return d.verdict.State == openapi.VerdictPlanned }

func (d *disk) isSkipped() bool { return d.verdict.State == openapi.VerdictSkipped }

func (d *disk) hasFailed() bool { return d.verdict.State == openapi.VerdictFailed }

func (d *disk) decide(state openapi.VerdictState, reason, format string, args ...any) {
	d.verdict.State, d.verdict.Reason, d.verdict.Detail = state, reason, fmt.Sprintf(format, args...)
}

func (d *disk) plan(reason, format string, args ...any) {
	d.decide(openapi.VerdictPlanned, reason, format, args...)
}

func (d *disk) skip(reason, format string, args ...any) {
	d.decide(openapi.VerdictSkipped, reason, format, args...)
}

func (d *disk) fail(reason, format string, args ...any) {
	d.decide(openapi.VerdictFailed, reason, format, args...)
}

func (d *disk) warn(format string, args ...any) {
	d.verdict.Warnings = append(d.verdict.Warnings, fmt.Sprintf(format, args...))
}

// result also names the moment of a volume that is left out, which helps to choose among namesakes.
func (d *disk) result() openapi.Verdict {
	v := d.verdict
	v.Volume, v.Series, v.Group = d.label(), d.series, d.guest.id
	if !d.isPlanned() {
		v.InPlace, v.JobID, v.Policies, v.Together = false, "", nil, ""
	}
	if !d.isPlanned() && v.State != openapi.VerdictExists {
		v.Warnings = nil
	}
	if d.at < 0 || v.Reason == TakesOver {
		return v
	}

	at := d.current()
	v.Snapshot, v.TakenAt, v.StepBackSeconds = at.snapshot, &at.time, int64(d.stepBack()/time.Second)
	if at.backup != nil {
		b := *at.backup
		b.Spec, b.Policies, b.Partners, b.Members, b.BackedUp = nil, nil, nil, nil, nil
		if d.isPlanned() {
			b.Spec = &d.spec
		}
		v.Backup = &b
	}
	return v
}

// guest has the disks that get their verdicts together.
type guest struct {
	id    string
	disks []*disk
}

// join makes one guest of those of two disks.
func join(d, o *disk) {
	to, from := d.guest, o.guest
	if to == from {
		return
	}
	for _, one := range from.disks {
		one.guest = to
	}
	to.id, to.disks = min(to.id, from.id), append(to.disks, from.disks...)
}

func where[T any](all []T, wanted func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(all), func(one T) bool { return !wanted(one) })
}

func namesOf(all []*disk) (names []string) {
	for _, d := range all {
		names = append(names, d.label())
	}
	return names
}

func seriesOf(all []*disk) (series []string) {
	for _, d := range all {
		series = append(series, d.series)
	}
	return series
}

// listOf returns an optional list of the API.
func listOf[T any](list *[]T) []T {
	if list == nil {
		return nil
	}
	return *list
}
