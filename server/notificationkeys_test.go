package server

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/hostreport"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
)

// A key that changes ends an incident that goes on, and a key that two alarms share leaves the second one untold.
func TestEachAlarmHasALastingKeyOfItsOwn(t *testing.T) {
	t.Parallel()
	now := time.Now()
	ofDisks := func(names []string, disk store.DaemonDisk) []alarm {
		d := &store.Daemon{DaemonID: "d1", State: store.DaemonUp}
		for _, name := range names {
			disk.Dir = "/mnt/" + name
			d.Disk, d.Disks = &disk, append(d.Disks, disk)
		}
		return diskAlarms(d)
	}
	ofMembers := func(names []string, state store.EtcdMemberState) []alarm {
		var all []store.EtcdMember
		for _, name := range names {
			all = append(all, store.EtcdMember{Name: name, State: state})
		}
		return memberAlarms(all)
	}
	for kind, raise := range map[string]func(names ...string) []alarm{
		"certificates": func(names ...string) []alarm {
			var all []store.ExpiringCertificate
			for _, name := range names { // the name of an API server has its process's ID
				of, left := fmt.Sprint("API server ", name, ":", len(names)), time.Duration(name[0])*time.Hour
				all = append(all, store.ExpiringCertificate{Of: of, At: now.Add(left)})
			}
			return expiryAlarms(all)
		},
		"failed disks": func(names ...string) []alarm {
			return ofDisks(names, store.DaemonDisk{Disk: store.Disk{Error: "input/output error"}})
		},
		"full disks": func(names ...string) []alarm { return ofDisks(names, store.DaemonDisk{NearlyFull: true}) },
		"slow disks": func(names ...string) []alarm {
			return ofDisks(names, store.DaemonDisk{Disk: store.Disk{SlowRate: 1}})
		},
		"stuck drains": func(names ...string) []alarm {
			var r store.Redundancy
			for _, name := range names {
				r.Stuck = append(r.Stuck, store.StuckDrain{Disk: "d1:" + name})
			}
			return placementAlarms(&r)
		},
		"lost members":       func(names ...string) []alarm { return ofMembers(names, store.EtcdMemberDown) },
		"leaderless members": func(names ...string) []alarm { return ofMembers(names, store.EtcdMemberLeaderless) },
		"targets": func(names ...string) []alarm {
			var all []string
			for _, name := range names {
				all = append(all, fmt.Sprint("target ", name, " fails on ", len(names), " agents"))
			}
			return targetAlarms(all)
		},
		"master keys": func(names ...string) []alarm {
			var all []openapi.MasterKey
			for _, name := range names {
				all = append(all, openapi.MasterKey{Name: name, Error: "no such file", Volumes: []string{"v1"}})
			}
			var m masterKeys
			m.note(all)
			return m.failing
		},
		"managers without daemons": func(names ...string) []alarm {
			var m managers
			for _, name := range names {
				m.problems = append(m.problems, hostreport.Problem{Host: name, Down: true})
			}
			return m.alarms(nil)
		},
	} {
		keys := func(names ...string) []string { return keysOf(groupAlarms(raise(names...), nil, false)[0].own) }
		a, b, both := keys("a"), keys("b"), keys("a", "b")
		if a[0] == b[0] || !slices.Equal(both, slices.Concat(a, b)) {
			t.Errorf("%s: one has the key %s, another %s, and both together have %s", kind, a, b, both)
		}
	}
}

// An operator may put off a kit that only lacks a new host, and must hear when it also lacks a target's only key.
func TestKitThatLacksMoreIsNews(t *testing.T) {
	t.Parallel()
	keys := func(lacks ...string) []string {
		m := managers{kitLacks: lacks}
		return keysOf(groupAlarms(m.alarms(nil), nil, false)[0].own)
	}
	before, after := keys("host h4"), keys("host h4", "target far (only on h2)")
	if len(after) <= len(before) || !slices.Equal(after[:len(before)], before) {
		t.Errorf("the keys %s have become %s", before, after)
	}
	if other := keys("target far"); other[0] != before[0] {
		t.Errorf("the incident ends when the kit lacks something else: %s and %s", before, other)
	}
}
