package server

import (
	"cmp"
	"slices"
	"time"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
)

// incident is a cause with its alarms.
type incident struct {
	rules    *alarmRules
	own      []*alarm // of its kind
	followed []*alarm // what follows from them
	down     *outage  // nil unless daemons are down
}

// grouping puts alarms into incidents.
type grouping struct {
	incidents []*incident
	byDaemon  map[string]*incident // of the daemons whose failure explains other alarms
	byLog     map[aboutLog]*incident
	byPlace   map[aboutPlace]*incident
}

type (
	aboutLog struct {
		kind openapi.AlarmKind
		id   string
	}
	aboutPlace struct {
		kind  openapi.AlarmKind
		place string
	}
)

// incidentsOf groups alarms by their causes, and returns the most serious first. daemons are sorted by ID.
// managed says that `graven cluster` manages their hosts.
func incidentsOf(alarms []alarm, daemons []*store.Daemon, managed bool, now time.Time) []openapi.Incident {
	all := groupAlarms(alarms, daemons, managed)
	out := make([]openapi.Incident, len(all))
	for i, in := range all {
		out[i] = in.tell(now)
	}
	slices.SortStableFunc(out, func(a, b openapi.Incident) int { return cmp.Compare(rank(a.Severity), rank(b.Severity)) })
	return out
}

func groupAlarms(alarms []alarm, daemons []*store.Daemon, managed bool) []*incident {
	g := grouping{byDaemon: map[string]*incident{}, byLog: map[aboutLog]*incident{}, byPlace: map[aboutPlace]*incident{}}
	for _, o := range outagesOf(daemons, managed) {
		in := &incident{rules: rulesOf(openapi.AlarmDaemonDown), down: o}
		g.incidents = append(g.incidents, in)
		for _, d := range o.daemons {
			g.byDaemon[d.DaemonID] = in
		}
	}
	byKind := make([][]*alarm, len(alarmKinds))
	for i := range alarms {
		place := placeOf(alarms[i].Kind)
		byKind[place] = append(byKind[place], &alarms[i])
	}
	for place, same := range byKind {
		for _, a := range same {
			g.add(a, &alarmKinds[place])
		}
	}
	return g.incidents
}

// add puts an alarm into the incident of its cause, or else into one with others of its kind and place.
func (g *grouping) add(a *alarm, rules *alarmRules) {
	in := g.causeOf(a, rules)
	if in == nil {
		key := aboutPlace{a.Kind, a.place}
		if in = g.byPlace[key]; in == nil {
			in = &incident{rules: rules}
			g.incidents, g.byPlace[key] = append(g.incidents, in), in
		}
	}
	if in.rules == rules {
		in.own = append(in.own, a)
	} else {
		in.followed = append(in.followed, a)
	}
	if a.Kind == openapi.AlarmDaemonUnreachable || a.Kind == openapi.AlarmStoreDisk && a.place == failedDisk {
		g.byDaemon[a.DaemonID] = cmp.Or(g.byDaemon[a.DaemonID], in)
	}
	if a.LogID != "" {
		g.byLog[aboutLog{a.Kind, a.LogID}] = in
	}
}

// causeOf returns the incident that explains an alarm, or nil. Of several, it is the first: that of the daemons that went down last.
func (g *grouping) causeOf(a *alarm, rules *alarmRules) *incident {
	switch a.Kind {
	case openapi.AlarmDaemonDown:
		return g.byDaemon[a.DaemonID]
	case openapi.AlarmGatewayLost:
		return cmp.Or(g.outageOf(a.host), g.first(func(in *incident) bool { return in.coincides(a) }))
	case openapi.AlarmEtcdMemberDown:
		return cmp.Or(g.outageOf(a.host), g.byPlace[aboutPlace{kind: openapi.AlarmNotReady}])
	case openapi.AlarmOperatorsBraked:
		return g.first(func(in *incident) bool { return in.down != nil || in.rules.kind == openapi.AlarmDaemonUnreachable })
	default:
	}
	if len(a.causes) > 0 {
		if in := g.first(func(in *incident) bool {
			return slices.ContainsFunc(a.causes, func(id string) bool { return g.byDaemon[id] == in })
		}); in != nil {
			return in
		}
	}
	for _, kind := range rules.follows {
		if in := g.byLog[aboutLog{kind, a.LogID}]; in != nil {
			return in
		}
	}
	return nil
}

// outageOf returns the incident in which the host with one of these names is down, or nil.
func (g *grouping) outageOf(names []string) *incident {
	return g.first(func(in *incident) bool { return in.down != nil && slices.ContainsFunc(names, in.down.hasHost) })
}

// coincides reports whether a process fell silent together with those of the incident. A gateway's host may have no
// daemon, or another name than its daemon's label, so only the time tells that they have shared a power cut.
func (in *incident) coincides(a *alarm) bool {
	if in.down != nil {
		return a.sudden && in.down.struckAt(a.since)
	}
	return a.sudden && in.own[0].sudden && together(a.since, in.own[0].since)
}

func (g *grouping) first(is func(*incident) bool) *incident {
	if i := slices.IndexFunc(g.incidents, is); i >= 0 {
		return g.incidents[i]
	}
	return nil
}
