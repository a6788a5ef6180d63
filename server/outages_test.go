package server

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
)

// secondHostDown returns two daemons, of which the one on node2 has gone down.
func secondHostDown(at time.Time) []*store.Daemon {
	d := &store.Daemon{DaemonID: "d2", State: store.DaemonDown, DownSince: at}
	d.Labels, d.TCPAddr = map[string]string{"host": "node2"}, "127.0.0.2"
	return []*store.Daemon{{DaemonID: "d1", State: store.DaemonUp}, d}
}

func TestPowerCutIsOneIncident(t *testing.T) {
	t.Parallel()
	cut := time.Date(2026, 5, 4, 3, 0, 0, 0, time.UTC)
	gateway := func(volume, host string, after time.Duration, stopped bool) []alarm {
		v := store.Volume{Log: store.Log{LogID: volume, Volume: volume}}
		v.LostGateway = &store.LostGateway{Host: host, Since: cut.Add(after), Stopped: stopped}
		return gatewayAlarm(&v)
	}
	published := publicationAlarms(&store.Volume{
		Log: store.Log{LogID: "p", Volume: "p"}, Clients: &store.Clients{},
		Publication: &store.Publication{DaemonID: "d2", Problem: "no agent"},
	})
	const down = "1 of 2 hosts is down since 03:00 UTC (node2)"
	for name, c := range map[string]struct {
		alarms []alarm
		want   []string
	}{
		"all that ran on the host": {
			slices.Concat(gateway("a", "Node2.example.org", 5*time.Minute, false), published,
				memberAlarms(membersIn("up down up"))),
			[]string{down + ": 2 volumes have lost their gateways, 1 member of etcd is down"},
		},
		"a host without a daemon": {
			gateway("a", "kvm1", -20*time.Second, false),
			[]string{down + ": volume a has lost its gateway; gateways on kvm1 were lost at the same time"},
		},
		"a later cut of two such hosts": {
			slices.Concat(gateway("a", "kvm1", time.Hour, false), gateway("b", "kvm2", time.Hour+time.Second, false)),
			[]string{"2 volumes have had no gateway since 04:00 UTC (kvm1, kvm2);", down + ";"},
		},
		"a gateway that was stopped, and another host's member": {
			slices.Concat(gateway("a", "kvm1", 0, true), memberAlarms(membersIn("up up down"))),
			[]string{"volume a has had no gateway", down + ";", "etcd's member h3 is down"},
		},
		"the host's member runs": {
			memberAlarms(membersIn("up leaderless up")),
			[]string{down + ";", "etcd's member h2 runs, but reaches no majority"},
		},
	} {
		daemons := secondHostDown(cut)
		var got []string
		for _, in := range incidentsOf(append(daemonAlarms(daemons[1]), c.alarms...), daemons, false, cut.Add(time.Hour)) {
			got = append(got, in.Text+"; "+in.Detail)
		}
		if !slices.EqualFunc(got, c.want, strings.HasPrefix) {
			t.Errorf("%s: %q", name, got)
		}
	}
}

func TestLostMajorityIsOneIncident(t *testing.T) {
	t.Parallel()
	alarms := append(memberAlarms(membersIn("leaderless down down")), newAlarm(openapi.AlarmNotReady, "no leader"))
	if all := incidentsOf(alarms, nil, false, time.Now()); len(all) != 1 || all[0].Kind != openapi.AlarmNotReady {
		t.Errorf("%+v", all)
	}
}

func TestAdviceForALostHost(t *testing.T) {
	t.Parallel()
	now := time.Now()
	for revision, want := range []string{"graven daemon rm d2 --lost", "graven cluster remove d2 --lost"} {
		var m managers
		m.take([]byte("{}"), int64(revision), now)
		daemons := secondHostDown(now)
		steps := incidentsOf(daemonAlarms(daemons[1]), daemons, m.exist(), now)[0].Steps
		if got := steps[len(steps)-1].Command; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestAdviceForAHostInAPod(t *testing.T) {
	t.Parallel()
	now := time.Now()
	daemons := secondHostDown(now)
	daemons[1].Labels = map[string]string{"kubernetes-node": "n2"}
	first := incidentsOf(daemonAlarms(daemons[1]), daemons, true, now)[0].Steps[0]
	if !strings.HasPrefix(first.Command, "kubectl get pods") || !strings.Contains(first.Purpose, "n2") {
		t.Errorf("the first step is %+v", first)
	}
}
