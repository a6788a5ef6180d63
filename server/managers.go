package server

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gravenio/graven/internal/hostreport"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
)

const (
	readManagersEvery = 5 * time.Second
	// managersSilence is how long the report may stay unchanged. The managers write it about every 10 seconds.
	managersSilence = 2 * time.Minute
	// strayReports is how many later reports must lack a target that an agent has.
	strayReports = 2
	// The limits of what is taken from a report; texts are measured in characters.
	maxManagerProblems = 256
	maxManagerText     = 500
	maxManagerHost     = 64
)

// managers knows what the managers of `graven cluster` fail to do.
type managers struct {
	mu       sync.Mutex
	revision int64     // of the report; 0 if there is none
	since    time.Time // since when etcd has worked, and has had this revision
	silent   bool
	isHeard  bool                 // the report has changed while this server was watching, and etcd has worked since
	problems []hostreport.Problem // those that last
	invalid  error                // why the report can't be decoded
	kitLacks []string
	targets  []string // of the report
	// strays has, for each target that only agents know, the report at which it was first seen. reports counts them.
	strays  map[string]int
	reports int
}

// run reads the report again and again, until ctx ends.
func (m *managers) run(ctx context.Context, st *store.Store) {
	for {
		value, revision, err := st.ManagersReport(ctx)
		if err == nil {
			m.take(value, revision, time.Now())
			daemons, _ := st.View().Daemons()
			isDown := func(d store.Daemon) bool { return d.State == store.DaemonDown }
			m.compareTargets(slices.Collect(maps.Keys(st.View().Targets())), slices.ContainsFunc(daemons, isDown))
		}
		if h := st.Health(); err != nil || h.NoSpace || h.Corrupt { // another alarm says that etcd fails
			m.excuse(time.Now())
		}
		if wait.Sleep(ctx, readManagersEvery) != nil {
			return
		}
	}
}

// take notes the report that etcd has now.
func (m *managers) take(value []byte, revision int64, now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if revision == m.revision {
		m.silent = revision != 0 && now.Sub(m.since) >= managersSilence
		return
	}
	m.isHeard = m.revision != 0
	m.revision, m.since, m.silent, m.problems, m.invalid = revision, now, false, nil, nil
	m.kitLacks, m.targets, m.reports = nil, nil, m.reports+1
	if revision == 0 {
		return
	}
	var report hostreport.Report
	if m.invalid = json.Unmarshal(value, &report); m.invalid != nil {
		return
	}
	m.kitLacks, m.targets = report.KitLacks, report.Targets
	for _, p := range report.Problems {
		if p.Lasts() && len(m.problems) < maxManagerProblems {
			p.Host, p.Text = oneLine(p.Host, maxManagerHost), oneLine(p.Text, maxManagerText)
			m.problems = append(m.problems, p)
		}
	}
}

// compareTargets finds the targets that agents use, and of which no manager has a file: the agent has another folder
// for them, or no manager. No kit can have their keys. While an agent is down, what was announced before still counts.
func (m *managers) compareTargets(announced []string, isAgentDown bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if isAgentDown {
		announced = slices.AppendSeq(announced, maps.Keys(m.strays))
	}
	strays := map[string]int{}
	for _, name := range announced {
		if m.targets != nil && !slices.Contains(m.targets, name) {
			strays[name] = cmp.Or(m.strays[name], m.reports)
		}
	}
	m.strays = strays
}

// lacking returns what the kit lacks. An agent finds a new file sooner than a report does, so a stray counts only if
// a report that was begun afterwards does not have it either. The caller holds m.mu.
func (m *managers) lacking() []string {
	all := slices.Clone(m.kitLacks)
	for _, name := range slices.Sorted(maps.Keys(m.strays)) {
		if m.reports >= m.strays[name]+strayReports {
			all = append(all, "target "+name+" (only in an agent's own folder)")
		}
	}
	return all
}

// excuse restarts the time of the managers' silence, because they can't write now.
func (m *managers) excuse(now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.since, m.silent, m.isHeard = now, false, false
}

// undecided returns the kinds of alarms that a server which has just started, or has lacked etcd, would miss. It takes
// any report for a new one, and counts a stray only after further reports.
func (m *managers) undecided() (kinds []openapi.AlarmKind) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.revision != 0 && !m.isHeard && !m.silent {
		kinds = append(kinds, openapi.AlarmHostManager)
	}
	if m.revision != 0 && m.reports <= strayReports {
		kinds = append(kinds, openapi.AlarmKitOutdated)
	}
	return kinds
}

// exist reports whether `graven cluster` manages the hosts.
func (m *managers) exist() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.revision != 0
}

// alarms returns the alarms about the hosts, and that about the kit. daemons are all daemons. The kit's alarm outlasts
// a silence of the managers, because its end would be told as if there were a new kit.
func (m *managers) alarms(daemons []*store.Daemon) []alarm {
	m.mu.Lock()
	defer m.mu.Unlock()
	out := m.hostAlarms(daemons)
	if lacks := m.lacking(); len(lacks) > 0 {
		text := oneLine(strings.Join(lacks, ", "), maxManagerText)
		a := newAlarm(openapi.AlarmKitOutdated, "the recovery kit lacks "+text)
		a.items = lacks
		out = append(out, a)
	}
	return out
}

// hostAlarms returns an alarm for each host with a problem. The caller holds m.mu.
func (m *managers) hostAlarms(daemons []*store.Daemon) (out []alarm) {
	switch {
	case m.silent: // its problems are out of date
		return []alarm{newAlarm(openapi.AlarmHostManager, "no manager has reported for 2 minutes: etcd may not be saved, and certificates may not be renewed")}
	case m.invalid != nil:
		return []alarm{newAlarm(openapi.AlarmHostManager, "the managers' report in etcd is invalid: "+oneLine(m.invalid.Error(), maxManagerText))}
	}
	var names []string
	for _, p := range m.problems {
		if a, raised := managerAlarm(p, daemons); raised {
			out, names = append(out, a), append(names, p.Host)
		}
	}
	if len(out) > 1 { // their incident names them
		for i := range out {
			out[i].place = some(names)
		}
	}
	return out
}

func managerAlarm(p hostreport.Problem, daemons []*store.Daemon) (_ alarm, raised bool) {
	if p.Down {
		p.Text = "does not answer"
	}
	a := newAlarm(openapi.AlarmHostManager, fmt.Sprintf("the manager on %s %s", p.Host, p.Text))
	for _, d := range daemons {
		if d.DaemonID == p.Daemon {
			a.DaemonID = d.DaemonID
			return a, !p.Down || d.State != store.DaemonDown
		}
	}
	a.subject = p.Host
	return a, true
}

// oneLine returns a text without control characters, and with at most this many characters and an ellipsis.
func oneLine(text string, most int) string {
	runes := []rune(words.OneLine(text))
	if len(runes) > most {
		return string(runes[:most]) + "…"
	}
	return string(runes)
}
