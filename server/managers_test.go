package server

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
)

func TestManagersProblemsAreAlarms(t *testing.T) {
	t.Parallel()
	daemons := []*store.Daemon{{DaemonID: "d1", State: store.DaemonUp}, {DaemonID: "d2", State: store.DaemonDown}}
	for problem, want := range map[string][]string{
		``: nil,
		`{"host": "h1", "daemon_id": "d1", "text": "can't save", "reports": 3}`:              nil,
		`{"host": "h1", "daemon_id": "d1", "text": "can't\n save", "reports": 4, "more": 1}`: {"d1: the manager on h1 can't save"},
		`{"host": "h1", "daemon_id": "d1", "down": true, "reports": 4}`:                      {"d1: the manager on h1 does not answer"},
		`{"host": "h2", "daemon_id": "d2", "down": true, "reports": 4}`:                      nil, // daemon-down says that
		`{"host": "h3", "daemon_id": "d3", "down": true, "reports": 4}`:                      {": the manager on h3 does not answer"},
		`{`: {": the managers' report in etcd is invalid"},
	} {
		var m managers
		m.take([]byte(`{"problems": [`+problem+`]}`), 1, time.Now())
		if got := m.alarms(daemons); !slices.EqualFunc(got, want, func(a alarm, text string) bool { return strings.HasPrefix(a.DaemonID+": "+a.Detail, text) }) {
			t.Errorf("%s: %+v, want %q", problem, got, want)
		}
	}
}

func TestSilentManagersAreAnAlarm(t *testing.T) {
	t.Parallel()
	var m managers
	now := time.Now()
	want := func(what string, later time.Duration, revision int64, alarms int) {
		t.Helper()
		now = now.Add(later)
		if m.take([]byte("{}"), revision, now); len(m.alarms(nil)) != alarms {
			t.Errorf("%s: %+v", what, m.alarms(nil))
		}
	}
	want("a cluster without managers", time.Hour, 0, 0)
	want("the first report", time.Hour, 1, 0)
	want("a short silence", managersSilence/2, 1, 0)
	m.excuse(now)
	want("after an outage of etcd", managersSilence/2, 1, 0)
	want("a long silence", managersSilence/2, 1, 1)
	want("the next report", 0, 2, 0)
}

// Without its alarm, the destinations would be told that the lack is resolved.
func TestKitStaysOutdatedWhileTheManagersAreSilent(t *testing.T) {
	t.Parallel()
	var m managers
	report := []byte(`{"kit_lacks": ["target far (only on h2)"]}`)
	now := time.Now()
	for _, silence := range []time.Duration{0, managersSilence} {
		m.take(report, 1, now.Add(silence))
		isOfKit := func(a alarm) bool { return a.Kind == openapi.AlarmKitOutdated }
		if got := m.alarms(nil); !slices.ContainsFunc(got, isOfKit) {
			t.Errorf("after %v of silence: %+v", silence, got)
		}
	}
}

// A new server can't tell an old report from a new one, and would send the end of the managers' silence.
func TestManagersAreUndecidedUntilTheyReport(t *testing.T) {
	t.Parallel()
	var m managers
	now := time.Now()
	want := func(when string, kinds ...openapi.AlarmKind) {
		t.Helper()
		if got := m.undecided(); !slices.Equal(got, kinds) {
			t.Errorf("%s: got %v, want %v", when, got, kinds)
		}
	}
	m.take([]byte("{}"), 1, now)
	want("at the start", openapi.AlarmHostManager, openapi.AlarmKitOutdated)
	m.take([]byte("{}"), 2, now)
	m.take([]byte("{}"), 3, now)
	want("after two more reports")
	m.excuse(now)
	want("after an outage of etcd", openapi.AlarmHostManager)
	m.take([]byte("{}"), 3, now.Add(managersSilence))
	want("in a silence")
}

func TestTargetThatNoManagerKnowsIsAnAlarm(t *testing.T) {
	t.Parallel()
	var m managers
	const stray = "the recovery kit lacks target own (only in an agent's own folder)"
	for i, step := range []struct{ report, announced, want string }{
		{`{}`, "far own", ""},
		{`{}`, "far own", ""},
		{`{}`, "far own", ""}, // a stored report may not say
		{`{"targets": ["far"]}`, "far own", ""},
		{`{"targets": ["far"]}`, "far own", ""},
		{`{"targets": ["far"]}`, "far own", stray},
		{`{"targets": ["far"]}`, "", stray}, // the agents are down
		{`{"targets": ["far", "own"]}`, "far own", ""},
	} {
		m.take([]byte(step.report), int64(i+1), time.Now())
		m.compareTargets(strings.Fields(step.announced), step.announced == "")
		var got string
		for _, a := range m.alarms(nil) {
			got += a.Detail
		}
		if got != step.want {
			t.Errorf("report %d: got %q, want %q", i, got, step.want)
		}
	}
}
