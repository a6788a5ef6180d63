package life

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/openapi"
)

func (l *life) scan() []stored { return slices.Concat(l.folder.backups(), l.s3.backups()) }

// check compares the targets and the standby with their last state. told are the backups that a user has deleted.
func (l *life) check(told ...stored) {
	l.Helper()
	before, now := l.backups, l.scan()
	l.backups = now
	for _, b := range now {
		isTrue := slices.Contains(l.disks[b.Volume.ID], b.disk) && (b.disk != disk{})
		l.want(!b.restores || isTrue, "%s has the disk %v, which no user has written", b.Object, b.disk)
	}

	for _, b := range before {
		isSame := func(o stored) bool { return o.Object == b.Object && o.restores }
		if !b.restores || slices.ContainsFunc(now, isSame) || slices.ContainsFunc(told, isSame) {
			continue
		}
		hasHeir := slices.ContainsFunc(slices.Concat(now, told), func(o stored) bool {
			return o.target == b.target && o.Volume.ID == b.Volume.ID && o.Object > b.Object && o.restores
		})
		l.want(hasHeir, "%s is gone, and no newer backup can be restored", b.Object)
		l.want(schedule.IsAutomatic(b.Snapshot) && !l.isPaused, "%s is gone, which no policy may delete", b.Object)
	}

	if len(told) == 0 && !l.isRotten && l.hasCommonMoment(before) {
		l.want(l.hasCommonMoment(now), "the group has lost its common moment")
	}
	l.checkStandby()
}

// harm lets a fault change the targets, which the checker then takes as they are.
func (l *life) harm(fault func()) {
	l.settle()
	l.check()
	fault()
	l.settle()
	l.backups = l.scan()
}

func (l *life) hasCommonMoment(all []stored) bool {
	members := map[string]int{}
	for _, v := range l.group() {
		for _, b := range all {
			if b.Volume.ID == v.id && b.restores && b.target == l.main {
				members[b.Snapshot]++
			}
		}
	}
	return l.partner != nil && slices.Contains(slices.Collect(maps.Values(members)), 2)
}

func (l *life) noteMoments() {
	for _, name := range l.snapshotsOf(l.primary) {
		if !slices.Contains(l.moments, name) {
			l.moments = append(l.moments, name)
		}
	}
}

// standbyAt returns the name of the snapshot that the standby has imported last.
func (l *life) standbyAt() string {
	names := where(l.snapshotsOf(l.standby), func(name string) bool { return !strings.HasPrefix(name, "unfinished") })
	return names[len(names)-1]
}

func (l *life) checkStandby() {
	l.Helper()
	if l.standby == nil {
		return
	}
	name := l.standbyAt()
	l.noteMoments()
	at := slices.Index(l.moments, name)
	l.want(at >= l.followed, "the standby has gone from %s to %s", l.moments[l.followed], name)
	l.followed = at

	record := l.record(l.standby)
	l.want(record.Protection.Split == "", "the standby reports a split: %s", record.Protection.Split)
}

// alarms returns the alarms of a kind, or for "" of all kinds, about a volume or a target.
func (l *life) alarms(kind openapi.AlarmKind, name string) []openapi.Alarm {
	status := get(apicall.Checked(l.admin.api.GetStatusWithResponse(l.Context())))(l).JSON200
	return where(status.Alarms, func(a openapi.Alarm) bool {
		return cmp.Or(kind, a.Kind) == a.Kind && (a.Volume == name || strings.HasPrefix(a.Detail, "target "+name+" "))
	})
}

func (l *life) wantAlarm(kind openapi.AlarmKind, v *volume, want bool) {
	l.Helper()
	got := l.alarms(kind, v.name)
	l.want(len(got) > 0 == want, "volume %s has the alarms %+v; want %s: %v", v.name, got, kind, want)
}
