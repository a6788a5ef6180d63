package server

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gravenio/graven/openapi"
)

// effect is what an alarm means to the users of its log or volume. The worst comes first, after none.
type effect int

const (
	noEffect effect = iota
	failing
	lostGateway
	stalled
	closed // stalled, while nobody has it open
	unstored
	degraded
	replacing
)

// effectTexts is read-only. It has the words for one and for several, after "1 volume" or "3 logs".
var effectTexts = map[effect][2]string{
	lostGateway: {"has lost its gateway", "have lost their gateways"},
	stalled:     {"waits", "wait"},
	closed:      {"can't be opened", "can't be opened"},
	unstored:    {"will stop when its log is full", "will stop when their logs are full"},
	degraded:    {"is degraded", "are degraded"},
	replacing:   {"gets another replica", "get other replicas"},
}

// maxNames is how many daemons, volumes and logs an incident lists, each.
const maxNames = 20

// tell puts the incident into words.
func (in *incident) tell(now time.Time) openapi.Incident {
	out := openapi.Incident{Kind: in.rules.kind, Severity: in.rules.severity, Alarms: map[string]int{}}
	daemons, volumes, logs := touched{}, touched{}, touched{}
	for _, a := range slices.Concat(in.own, in.followed) {
		out.Alarms[string(a.Kind)]++
		if rank(a.Severity) < rank(out.Severity) {
			out.Severity = a.Severity
		}
		e := rulesOf(a.Kind).effect
		if e == stalled && !a.inUse {
			e = closed
		}
		volumes.add(a.Volume, e)
		logs.add(a.Log, e)
	}
	for _, a := range in.own {
		daemons.add(a.DaemonID, noEffect)
	}
	out.Daemons, out.Volumes, out.Logs = daemons.names(), volumes.names(), logs.names()
	var since time.Time
	if in.down != nil {
		since = in.describeOutage(&out)
	} else {
		since = in.describe(&out)
	}
	if in.down != nil || in.isAboutStore() || in.own[0].LogID == "" { // else the cause names the logs or volumes
		out.Effect = effectText(volumes, logs, in.sideEffects(out.Alarms))
	}
	out.Since = instant(since)
	out.Text = out.Sentence(now, time.UTC)
	return out
}

// describeOutage is describe for daemons that are down.
func (in *incident) describeOutage(out *openapi.Incident) (since time.Time) {
	o, volume := in.down, ""
	lost := slices.DeleteFunc(slices.Clone(in.followed), func(a *alarm) bool {
		return a.Kind != openapi.AlarmGatewayLost
	})
	if len(lost) > 0 {
		volume = lost[0].Volume
	}
	if others := slices.DeleteFunc(placesOf(lost), o.hasHost); len(others) > 0 {
		out.Detail = "gateways on " + some(others) + " were lost at the same time"
	}
	out.Cause, out.Where, out.Steps = o.cause, o.where, o.steps(out.Severity, volume)
	o.noteMaintenance(out)
	return o.since
}

func placesOf(alarms []*alarm) (places []string) {
	for _, a := range alarms {
		places = append(places, a.place)
	}
	slices.Sort(places)
	return slices.Compact(places)
}

// sideEffects says what the incident does to the control plane. alarms counts its alarms by kind.
func (in *incident) sideEffects(alarms map[string]int) (out []string) {
	if n := alarms[string(openapi.AlarmEtcdMemberDown)]; n > 0 && in.down != nil {
		out = append(out, counting(n, "%d member of etcd is down", "%d members of etcd are down"))
	}
	if in.rules.kind != openapi.AlarmOperatorsBraked && alarms[string(openapi.AlarmOperatorsBraked)] > 0 {
		out = append(out, "automatic repair is stopped")
	}
	return out
}

func (in *incident) isAboutStore() bool {
	return in.rules.kind == openapi.AlarmVolumeStore || in.rules.kind == openapi.AlarmVolumeWritesFail
}

// describe sets the cause and the steps by the rules of the incident's kind. It returns when it began, if the cause has room for that.
func (in *incident) describe(out *openapi.Incident) (since time.Time) {
	first, one, many := in.own[0], in.rules.one, in.rules.many
	if first.isOwnCause {
		out.Cause, out.Steps = first.Detail, steps{}
		return first.since
	}
	if first.Kind == openapi.AlarmStoreDisk && first.place == failedDisk {
		one, many = "the disk for volumes of daemon {daemon} has failed", "{n} disks for volumes have failed"
	} else {
		out.Where = some(placesOf(in.own))
	}
	fill := strings.NewReplacer("{daemon}", first.DaemonID, "{volume}", first.Volume, "{log}", first.Log, "{n}", strconv.Itoa(len(in.own)), "{place}", first.place)
	switch {
	case len(in.own) > 1 && many != "":
		out.Cause, out.Detail = fill.Replace(many), first.Detail
		if one != "" && !slices.ContainsFunc(in.own, func(a *alarm) bool { return a.reason != first.reason }) {
			out.Detail = first.reason
		}
	case one != "":
		out.Cause, out.Detail = fill.Replace(one), first.reason
	default:
		out.Cause = first.Detail
	}
	out.Steps = steps{}
	for _, s := range in.rules.steps {
		if text := s.Command + s.Purpose; (first.Log != "" || !strings.Contains(text, "{log}")) && (first.Volume != "" || !strings.Contains(text, "{volume}")) {
			out.Steps = append(out.Steps, do(fill.Replace(s.Command), fill.Replace(s.Purpose)))
		}
	}
	for _, a := range in.own {
		if !a.since.IsZero() && (since.IsZero() || a.since.Before(since)) {
			since = a.since
		}
	}
	return since
}

// touched has the worst effect on each of some daemons, volumes or logs, by name.
type touched map[string]effect

func (t touched) add(name string, e effect) {
	if was := t[name]; name != "" && (was == noEffect || e != noEffect && e < was) {
		t[name] = e
	}
}

// sorted returns the names, those that are hit hardest first.
func (t touched) sorted() []string {
	return slices.SortedFunc(maps.Keys(t), func(a, b string) int { return cmp.Or(cmp.Compare(t[a], t[b]), cmp.Compare(a, b)) })
}

func (t touched) names() openapi.IncidentNames {
	return openapi.IncidentNames{Names: append([]string{}, t.sorted()[:min(len(t), maxNames)]...), Count: len(t)}
}

// first returns the first name with this effect, or "".
func (t touched) first(e effect) (first string) {
	for name, has := range t {
		if has == e && (first == "" || name < first) {
			first = name
		}
	}
	return first
}

// effectText returns something like "10 volumes wait, 3 logs are degraded".
func effectText(volumes, logs touched, others []string) string {
	var parts []string
	for e := failing; e <= replacing; e++ {
		for i, t := range []touched{volumes, logs} {
			noun, n := [...]string{"volume", "log"}[i], 0
			for _, has := range t {
				if has == e {
					n++
				}
			}
			switch {
			case n == 0:
			case e == failing:
				parts = append(parts, "writes fail on "+subject(noun, n, t.first(e)))
			default:
				parts = append(parts, subject(noun, n, t.first(e))+" "+effectTexts[e][min(n, 2)-1])
			}
		}
	}
	return strings.Join(append(parts, others...), ", ")
}

// subject returns "volume v1" or "3 volumes".
func subject(noun string, n int, first string) string {
	if n == 1 {
		return noun + " " + first
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// counting formats a number with the text for one, or for another number.
func counting(n int, one, other string) string {
	if n == 1 {
		return fmt.Sprintf(one, n)
	}
	return fmt.Sprintf(other, n)
}

// share returns "1 of 3 hosts is" or "2 of 3 hosts are".
func share(n, of int, noun string) string {
	all := counting(of, "%d "+noun, "%d "+noun+"s")
	return counting(n, "%d of "+all+" is", "%d of "+all+" are")
}

// some lists the first names.
func some(names []string) string {
	const most = 5
	text := strings.Join(names[:min(len(names), most)], ", ")
	if len(names) > most {
		text += fmt.Sprintf(" and %d more", len(names)-most)
	}
	return text
}
