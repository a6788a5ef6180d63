package server

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/gravenio/graven/internal/volumes/roster"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
)

func membersIn(states string) (all []store.EtcdMember) {
	for i, state := range strings.Fields(states) {
		all = append(all, store.EtcdMember{Name: fmt.Sprint("h", i+1), URL: fmt.Sprintf("https://127.0.0.%d:2379", i+1), State: store.EtcdMemberState(state)})
	}
	return all
}

func TestWhetherAHostMayGoDown(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		members   string
		alarm     openapi.AlarmKind
		tolerates int
		safe      bool
	}{
		{"up", "", 0, false},
		{"up up", "", 0, false},
		{"up learner learner", "", 0, false},
		{"up up up", "", 1, true},
		{"up unknown unknown", "", 1, true},
		{"up up down", "", 0, false},
		{"up up leaderless", "", 0, false},
		{"up down down", "", 0, false},
		{"up up up up down", "", 1, false},
		{"unknown unknown unknown", openapi.AlarmNotReady, 0, false},
		{"up up up", openapi.AlarmLogDegraded, 1, false},
		{"up up up", openapi.AlarmVolumeCopies, 1, false},
		{"up up up", openapi.AlarmDaemonDown, 1, false},
		{"up up up", openapi.AlarmCertificate, 1, true},
	} {
		members := membersIn(c.members)
		etcd, found := etcdStatus(members, c.alarm != openapi.AlarmNotReady), memberAlarms(members)
		if c.alarm != "" {
			found = append(found, newAlarm(c.alarm, "why"))
		}
		if m := maintenanceOf(found, etcd, ""); etcd.Tolerates != c.tolerates || m.Safe != c.safe || m.Safe != (m.Reason == "") {
			t.Errorf("%+v: tolerates %d, %+v", c, etcd.Tolerates, m)
		}
	}
}

func TestNeededHostForbidsMaintenance(t *testing.T) {
	t.Parallel()
	if m := maintenanceOf(nil, etcdStatus(membersIn("up up up"), true), "why"); m.Safe || m.Reason != "why" {
		t.Errorf("%+v", m)
	}
}

// Kubernetes replaces one node after the other while a host may go down, and an NVMe host finds no new path by itself.
func TestLastPathForbidsMaintenance(t *testing.T) {
	t.Parallel()
	for states, isSafe := range map[string]bool{
		"active,,":        false,
		"active,standby,": true,
		",,":              true, // the host is off
		"single,,":        true, // it can't have another path
		"active":          true, // the other agents may need a restart to get their listeners
	} {
		v := &store.Volume{Name: "v", Clients: &store.Clients{}}
		paths := `{"h7": [{"State": "` + strings.ReplaceAll(states, ",", `"}, {"State": "`) + `"}]}`
		if err := json.Unmarshal([]byte(paths), &v.Clients.Paths); err != nil { // their type is internal to the store
			t.Fatal(err)
		}
		found := mappingAlarm(v, roster.Mapping{Client: "h7"})
		if m := maintenanceOf(found, etcdStatus(membersIn("up up up"), true), ""); m.Safe != isSafe {
			t.Errorf("with the paths %q: %+v", states, m)
		}
	}
}

func TestServersOnVotingMembers(t *testing.T) {
	t.Parallel()
	members := append(membersIn("up learner down"), store.EtcdMember{URL: "https://[::1]:2379", State: store.EtcdMemberUp})
	if got, want := serversOn(members, "7070"), "https://127.0.0.1:7070,https://127.0.0.3:7070,https://[::1]:7070"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestAgentVersions(t *testing.T) {
	t.Parallel()
	on := func(host, version string) *store.Daemon {
		var d store.Daemon
		d.Labels, d.Version = map[string]string{"host": host}, version
		return &d
	}
	got := agentVersions([]*store.Daemon{
		on("h3", "0.13.0"), on("h2", "0.12.0"), on("h1", "0.13.0"), on("h1", "0.13.0"),
	})
	want := []openapi.VersionCount{
		{Version: "0.13.0", Hosts: []string{"h1", "h3"}, Count: 2},
		{Version: "0.12.0", Hosts: []string{"h2"}, Count: 1},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}
