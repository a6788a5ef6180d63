package server

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
)

func TestIncidents(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 5, 4, 23, 20, 0, 0, time.UTC)
	daemon := func(id, host string, down time.Duration) *store.Daemon {
		d := &store.Daemon{DaemonID: id, State: store.DaemonUp, Labels: map[string]string{"host": host}}
		if down > 0 {
			d.State, d.DownSince = store.DaemonDown, now.Add(-down)
		}
		return d
	}
	about := func(kind openapi.AlarmKind, volume string, served bool, causes ...string) alarm {
		a := logAlarm(kind, &store.Log{LogID: "log of " + volume, Volume: volume}, "", string(kind)+" of "+volume, causes...)
		a.inUse = served
		return a
	}
	failed := daemon("d2", "h2", 0)
	failed.Disk = &store.DaemonDisk{}
	failed.Disk.Error = "input/output error"
	serviced := daemon("d2", "h2", time.Minute)
	serviced.MaintenanceUntil = now.Add(time.Hour)
	var weekly []*store.Daemon
	for i := range mostOutages + 2 {
		weekly = append(weekly, daemon(fmt.Sprint("d", i), "", time.Duration(1+i)*time.Hour))
	}
	for name, c := range map[string]struct {
		daemons []*store.Daemon
		alarms  []alarm
		want    string
	}{
		"a host that has been down for days is another incident": {
			[]*store.Daemon{daemon("d1", "h1", 0), daemon("d2", "h2", 72*time.Hour), daemon("d3", "h3", 5*time.Minute)},
			[]alarm{about(openapi.AlarmLogUnavailable, "a", true, "d2", "d3"), about(openapi.AlarmLogUnavailable, "b", false, "d2", "d3"), about(openapi.AlarmLogDegraded, "c", true, "d2")},
			"critical: 1 of 3 hosts is down since 23:15 UTC (h3): volume a waits, volume b can't be opened\n" +
				"warning: 1 of 3 hosts is down since 2026-05-01 23:20 UTC (h2): volume c is degraded\n",
		},
		"a host with a daemon left is not down": {
			[]*store.Daemon{daemon("d1", "h1", 0), daemon("d2", "h1", time.Minute)},
			nil,
			"warning: 1 of 2 daemons is down since 23:19 UTC (d2 on h1)\n",
		},
		"a host in maintenance": {
			[]*store.Daemon{daemon("d1", "h1", 0), serviced},
			nil,
			"warning: 1 of 2 hosts is down since 23:19 UTC (h2, in maintenance)\n",
		},
		"the oldest outages are one": {
			weekly, nil,
			"warning: 1 of 6 hosts is down since 22:20 UTC (d0)\nwarning: 1 of 6 hosts is down since 21:20 UTC (d1)\n" +
				"warning: 1 of 6 hosts is down since 20:20 UTC (d2)\nwarning: 3 of 6 hosts are down since 17:20 UTC (d3, d4, d5)\n",
		},
		"copies and the store follow from a disk": {
			[]*store.Daemon{failed},
			[]alarm{about(openapi.AlarmVolumeStore, "a", true), about(openapi.AlarmVolumeUnavailable, "a", true, "d2"), about(openapi.AlarmVolumeCopies, "b", true, "d2")},
			"critical: the disk for volumes of daemon d2 has failed: volume a waits, volume b is degraded\n",
		},
		"a missing replica explains its log and the replacement": {
			nil,
			[]alarm{about(openapi.AlarmReplacement, "b", true), about(openapi.AlarmReplacement, "a", true), about(openapi.AlarmLogDegraded, "a", true), about(openapi.AlarmReplicaMissing, "a", true)},
			"warning: replica-missing of a\ninfo: replacement of b\n",
		},
		"a failed freeze, which lasts until the next one, is no part of a frozen guest's incident": {
			nil,
			[]alarm{about(openapi.AlarmGuestFrozen, "a", true), about(openapi.AlarmGuestFreeze, "a", true)},
			"critical: the guest of volume a has been left frozen\n" +
				"warning: the freeze of the guest of volume a has been failing\n",
		},
		"logs whose daemon was removed": {
			nil,
			[]alarm{about(openapi.AlarmLogDegraded, "a", true, "d9"), about(openapi.AlarmLogDegraded, "b", true, "d9")},
			"warning: 2 logs have replicas that are incomplete or misplaced\n",
		},
	} {
		for _, d := range c.daemons {
			c.alarms = append(c.alarms, daemonAlarms(d)...)
		}
		got, alarms := "", 0
		for _, in := range incidentsOf(c.alarms, c.daemons, false, now) {
			got += fmt.Sprintf("%s: %s\n", in.Severity, in.Text)
			for _, n := range in.Alarms {
				alarms += n
			}
		}
		if got != c.want || alarms != len(c.alarms) {
			t.Errorf("%s: %d of %d alarms in\n%s", name, alarms, len(c.alarms), got)
		}
	}
}

// Each kind of alarm, alone or with others, has a sentence and a command without gaps.
func TestEachKindIsTold(t *testing.T) {
	t.Parallel()
	for place, k := range alarmKinds {
		for _, cause := range k.follows {
			if placeOf(cause) > place {
				t.Errorf("%s comes before its cause %s", k.kind, cause)
			}
		}
		for _, n := range []int{1, 3 * maxNames} {
			var alarms []alarm
			for i := range n {
				a := logAlarm(k.kind, &store.Log{LogID: fmt.Sprint(i), Volume: fmt.Sprint("v", i)}, "d1", "the alarm's text")
				a.place = "h1"
				alarms = append(alarms, a)
			}
			if k.kind == openapi.AlarmDaemonDown {
				continue
			}
			all := incidentsOf(alarms, nil, false, time.Now())
			if len(all) != 1 || all[0].Cause == "" || len(all[0].Steps) == 0 || strings.Contains(fmt.Sprint(all[0].Text, all[0].Steps[0].Command, all[0].Steps[0].Purpose), "{") ||
				all[0].Volumes.Count != n || len(all[0].Volumes.Names) != min(n, maxNames) {
				t.Errorf("%d of %s: %+v", n, k.kind, all)
			}
		}
	}
}
