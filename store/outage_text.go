package store

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// maxSubjects is how many daemons, volumes and logs an entry lists, each.
const maxSubjects = 64

// resourceState describes a resource at one point in time.
type resourceState struct {
	name    string // "" if it was deleted
	volume  bool   // it is a volume, or a volume's log
	logID   string
	logName string
	why     string // why it is unavailable, or how it has recovered
}

// stateOfResource describes a resource's current state.
func (t *tables) stateOfResource(s resource) resourceState {
	if s.kind == schema.OutageDaemon {
		return t.stateOfDaemon(s.id)
	}
	logID := s.id
	v := t.Volumes[s.id]
	if s.kind != schema.OutageQuorum && v != nil && v.Rec != nil {
		logID = v.Rec.LogID
	}
	l := t.Logs[logID]
	if l == nil {
		return resourceState{}
	}
	volume := t.VolumeNameOf(logID, l.Rec.Name)
	a := resourceState{name: cmp.Or(volume, l.Rec.Name), volume: volume != "", logID: logID, logName: l.Rec.Name}
	switch s.kind {
	case schema.OutageQuorum:
		a.why = fmt.Sprintf("%d of %d replicas are complete", t.completeReplicas(l, ""), l.Rec.Members())
	case schema.OutageGateway:
		a.why = gatewayText(t.lostGateway(s.id, v), l)
	default:
		a.why = t.storeFailure(s.id, false)
	}
	return a
}

func (t *tables) stateOfDaemon(id string) resourceState {
	switch d := t.Daemons[id]; {
	case d == nil || !d.Known():
		return resourceState{}
	case d.Live != nil:
		return resourceState{name: id}
	case t.wasStopped(id, d.Rec):
		return resourceState{name: id, why: "stopped"}
	}
	return resourceState{name: id, why: "no heartbeat"}
}

func gatewayText(lost *LostGateway, l *view.LogRow) string {
	switch {
	case lost != nil && lost.Stopped:
		return "stopped under its clients on host " + lost.Host
	case lost != nil:
		return "no renewal from host " + lost.Host
	case l.Writer != nil && l.Writer.Rec.Name == view.GatewayName:
		return "served on host " + l.Writer.Rec.Host
	}
	return "stopped or released"
}

// outageText has the words for a kind of outage. Each text is for one subject, and for several.
type outageText struct {
	kind               schema.OutageKind
	gone, back         JournalKind
	goneText, backText [2]string
}

// outageTexts is read-only. Causes are listed before their effects.
var outageTexts = []outageText{
	{schema.OutageDaemon, JournalDaemonDown, JournalDaemonUp, [2]string{"is down", "are down"}, [2]string{"is back", "are back"}},
	{schema.OutageStore, JournalStoreFailing, JournalStoreBack, [2]string{"can't use its store", "can't use their stores"}, [2]string{"can use its store again", "can use their stores again"}},
	{schema.OutageGateway, JournalGatewayLost, JournalGatewayBack, [2]string{"has lost its gateway", "have lost their gateways"}, [2]string{"no longer lacks a gateway", "no longer lack gateways"}},
	{schema.OutageQuorum, JournalQuorumLost, JournalQuorumBack, [2]string{"can't be written", "can't be written"}, [2]string{"can be written again", "can be written again"}},
}

func outageRank(k schema.OutageKind) int {
	return slices.IndexFunc(outageTexts, func(t outageText) bool { return t.kind == k })
}

func compareOutages(a, b *outage) int {
	return cmp.Or(cmp.Compare(outageRank(a.kind), outageRank(b.kind)), cmp.Compare(a.name, b.name))
}

// byKind groups sorted outages by kind. It omits the kinds that only a later release knows.
func byKind(all []*outage) (groups [][]*outage) {
	for _, t := range outageTexts {
		if same := slices.DeleteFunc(slices.Clone(all), func(a *outage) bool { return a.kind != t.kind }); len(same) > 0 {
			groups = append(groups, same)
		}
	}
	return groups
}

// outageStartEntry returns the journal entry for the start of outages of one kind.
func outageStartEntry(same []*outage) JournalEntry {
	text := outageTexts[outageRank(same[0].kind)]
	e, who := entryAbout(text.gone, same, func(a *outage) resourceState { return a.resourceState })
	for _, a := range same {
		e.At = view.Latest(e.At, a.since.UTC())
	}
	e.Detail = txn.ClipDetail(who + " " + text.goneText[min(len(same), 2)-1] + reasons(same, func(a *outage) string {
		return a.why
	}))
	return e
}

// outageEndEntry returns the journal entry for the end of outages of one kind.
func outageEndEntry(same []*outage) JournalEntry {
	text := outageTexts[outageRank(same[0].kind)]
	e, who := entryAbout(text.back, same, func(a *outage) resourceState { return a.after })
	var took []time.Duration
	for _, a := range same {
		e.At, took = view.Latest(e.At, a.until.UTC()),
			append(took, max(time.Second, a.until.Sub(a.since).Round(time.Second)))
	}
	after := slices.Min(took).String()
	if longest := slices.Max(took).String(); longest != after {
		after += " to " + longest
	}
	e.Detail = txn.ClipDetail(who + " " + text.backText[min(len(same), 2)-1] + " after " + after +
		reasons(same, func(a *outage) string { return a.after.why }))
	return e
}

// entryAbout returns an entry with its subjects, and their names as the subject of a sentence.
func entryAbout(kind JournalKind, same []*outage, of func(*outage) resourceState) (e JournalEntry, who string) {
	var daemons, volumes, logs []string
	for _, a := range same {
		switch is := of(a); {
		case a.kind == schema.OutageDaemon:
			daemons = append(daemons, is.name)
		case is.volume:
			volumes = append(volumes, is.name)
		default:
			logs = append(logs, is.name)
		}
	}
	who = strings.Join(slices.Concat(counted("daemon", daemons), counted("volume", volumes), counted("log", logs)), " and ")
	e.Kind = kind
	if len(same) == 1 {
		is := of(same[0])
		e.DaemonID, e.Volume, e.LogID, e.LogName = strings.Join(daemons, ""), strings.Join(volumes, ""), is.logID, is.logName
		return e, who
	}
	e.Daemons, e.Volumes, e.Logs = daemons[:min(len(daemons), maxSubjects)], volumes[:min(len(volumes), maxSubjects)], logs[:min(len(logs), maxSubjects)]
	return e, who
}

// counted returns "daemon d1" or "2 daemons (d1, d2)"; nothing without names.
func counted(noun string, names []string) []string {
	switch len(names) {
	case 0:
		return nil
	case 1:
		return []string{noun + " " + names[0]}
	}
	return []string{fmt.Sprintf("%d %ss (%s)", len(names), noun, refuse.ListNames(names))}
}

// reasons returns the first different reasons, for the end of a sentence.
func reasons(same []*outage, of func(*outage) string) string {
	const most = 2
	var all []string
	for _, a := range same {
		if why := of(a); why != "" && !slices.Contains(all, why) {
			if len(all) == most {
				all = append(all, "…")
				break
			}
			all = append(all, why)
		}
	}
	if len(all) == 0 {
		return ""
	}
	return ": " + strings.Join(all, "; ")
}
