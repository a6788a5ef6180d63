package notify

import (
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// An incident has no identity: the server groups the alarms anew for each status. When a host returns, the rebuilds
// that were a part of its outage become incidents of their own. So a notice follows alarms. Each alarm belongs to the
// notice of the incident that has first explained it, and a notice ends with its last alarm.

const (
	// afterthought is how long a new alarm of a notice must last before it causes an update, unless it is urgent.
	afterthought = 15 * time.Minute
	// An alarm that returns within flapWindow after its notice has ended must then be over for flapHold.
	flapWindow = time.Hour
	flapHold   = 30 * time.Minute

	// These bound a record in etcd. An alarm beyond the limit only fails to keep its notice open.
	maxNotices = 64
	maxAlarms  = 128
	maxRecent  = 1024
	// maxFollowed leaves room for the incident's own alarms, such as that of a further host, which cause updates.
	maxFollowed = 96
	// spareNotices are for the first fewOfAKind incidents of each kind, so that one kind can't keep the others untold.
	spareNotices, fewOfAKind = 32, 4
)

// Incident is an incident with the keys of its alarms. A key stays the same while the alarm lasts.
type Incident struct {
	openapi.Incident
	Own      []string // the alarms of its kind
	Followed []string // what follows from them
	Planned  bool     // a maintenance explains it
}

// notice is what a destination has been told about an incident, or may be told.
type notice struct {
	Told *message `json:"told"` // the last message; nil if there was none
	// Alarms has the keys of its alarms, and whether a message has been about each.
	Alarms map[string]bool `json:"alarms"`
	Flaps  bool            `json:"flaps,omitempty"`
	// HasEased says that the incident has not been critical for flapHold, at some time since the last message.
	HasEased bool `json:"has_eased,omitempty"`

	// These times are by the sender's clock.
	Absent  map[string]time.Time `json:"absent,omitempty"`  // since when
	Untold  time.Time            `json:"untold,omitzero"`   // since when there has been something to tell
	Mild    time.Time            `json:"mild,omitzero"`     // since when it has not been critical
	Planned bool                 `json:"planned,omitempty"` // it has been part of a maintenance
}

// tracker decides which messages a destination gets. It does no I/O.
type tracker struct {
	notices []*notice
	recent  map[string]time.Time // when the notices of these alarms have ended
}

// outlook is what a tracker's decisions depend on.
type outlook struct {
	now       time.Time
	incidents []Incident // the most serious first
	delay     time.Duration
	severity  openapi.Severity
	silences  Silences
	undecided []openapi.AlarmKind // no notice of these kinds ends
	// commonIDs is nil unless the destination must give an incident the ID that others give it. It has their IDs, by
	// the keys of the alarms.
	commonIDs map[string]string
}

// withholds reports whether no message may be about an incident. Another incident of its notice may still have one.
func (o *outlook) withholds(in *Incident) bool { return in.Planned || o.silences.cover(in.Kind, o.now) }

// rank orders severities, the lowest first.
func rank(s openapi.Severity) int {
	return slices.Index([]openapi.Severity{openapi.SeverityWarning, openapi.SeverityCritical}, s)
}

// see returns the messages that are due.
func (t *tracker) see(o *outlook) (due []message) {
	present, news := map[string]bool{}, map[*notice]*Incident{}
	ofKind, isCritical := map[openapi.AlarmKind]int{}, map[*notice]bool{}
	for i := range o.incidents {
		in := &o.incidents[i]
		for _, key := range slices.Concat(in.Own, in.Followed) {
			present[key] = true
		}
		if rank(in.Severity) < rank(o.severity) {
			continue
		}
		room := maxNotices
		if ofKind[in.Kind]++; ofKind[in.Kind] <= fewOfAKind {
			room += spareNotices
		}
		n := t.noticeFor(in, room)
		isCritical[n] = isCritical[n] || in.Severity == openapi.SeverityCritical
		if n != nil && n.isNews(in) && (news[n] == nil || (o.withholds(news[n]) && !o.withholds(in))) {
			news[n] = in
		}
	}
	maps.DeleteFunc(t.recent, func(_ string, at time.Time) bool { return o.now.Sub(at) > flapWindow })
	for _, n := range t.notices {
		n.noteSeverity(isCritical[n], o.now)
		if n.isDue(news[n], o) {
			n.tell(news[n], o.now)
			if n.Told.Event == begun && o.commonIDs != nil {
				n.Told.ID = t.commonID(news[n], o.commonIDs)
			}
			due = append(due, *n.Told)
		}
		if n.Told != nil && slices.Contains(o.undecided, n.Told.Kind) {
			continue
		}
		if last := t.forgetAbsent(n, present, o); len(n.Alarms) == 0 && n.Told != nil {
			due = append(due, n.end(last))
		}
	}
	t.notices = slices.DeleteFunc(t.notices, func(n *notice) bool { return len(n.Alarms) == 0 })
	return due
}

// commonID returns an ID on which senders agree without a word: that of a sender which has told the incident already,
// or else one that follows from its alarms.
func (t *tracker) commonID(in *Incident, known map[string]string) string {
	derive := func(from string) string { return fmt.Sprintf("%.6x", sha256.Sum256([]byte(from))) }
	keys := slices.Sorted(slices.Values(in.Own))
	id := derive(keys[0])
	if i := slices.IndexFunc(keys, func(key string) bool { return known[key] != "" }); i >= 0 {
		id = known[keys[i]]
	}
	for slices.ContainsFunc(told(t.notices), func(n *notice) bool { return n.Told.ID == id }) {
		id = derive(id)
	}
	return id
}

// noticeFor returns the notice that an incident continues, or else a new one, and gives it the incident's alarms.
// room limits the number of notices.
func (t *tracker) noticeFor(in *Incident, room int) *notice {
	var found *notice
	for _, n := range t.notices {
		if slices.ContainsFunc(in.Own, n.has) && (found == nil || found.Told == nil && n.Told != nil) {
			found = n
		}
	}
	if found == nil && len(t.notices) >= room {
		return nil
	}
	if found == nil {
		found = &notice{Alarms: map[string]bool{}}
		t.notices = append(t.notices, found)
	}
	for i, key := range slices.Concat(in.Own, in.Followed) {
		limit := maxAlarms
		if i >= len(in.Own) {
			limit = maxFollowed
		}
		if len(found.Alarms) < limit && !found.has(key) && t.release(key) {
			found.Alarms[key] = false
			// An alarm that returns to a notice which has stayed open has caused no message.
			found.Flaps = found.Flaps || (found.Told == nil && !t.recent[key].IsZero())
		}
	}
	return found
}

// release takes an alarm from its notice, and reports whether it is free. An effect can show before its cause, so only
// a notice that was told keeps its alarms.
func (t *tracker) release(key string) bool {
	for _, n := range t.notices {
		if n.has(key) && n.Told != nil {
			return false
		}
		delete(n.Alarms, key)
	}
	return true
}

// forgetAbsent drops the alarms that have been over for long enough. It returns when the last of them has ended.
func (t *tracker) forgetAbsent(n *notice, present map[string]bool, o *outlook) (last time.Time) {
	hold := o.delay
	if n.Flaps && n.Told != nil {
		hold = max(hold, flapHold)
	}
	before := n.Absent
	n.Absent = map[string]time.Time{}
	for key := range n.Alarms {
		since, wasAbsent := before[key]
		switch {
		case present[key]:
		case !wasAbsent:
			n.Absent[key] = o.now
		case o.now.Sub(since) < hold:
			n.Absent[key] = since
		default:
			if n.Alarms[key] {
				t.remember(key, o.now)
			}
			delete(n.Alarms, key)
			last = slices.MaxFunc([]time.Time{last, since}, time.Time.Compare)
		}
	}
	return last
}

func (t *tracker) remember(key string, now time.Time) {
	if t.recent == nil {
		t.recent = map[string]time.Time{}
	}
	if len(t.recent) < maxRecent {
		t.recent[key] = now
	}
}

// told returns the notices that have had a message.
func told(all []*notice) []*notice {
	return slices.DeleteFunc(slices.Clone(all), func(n *notice) bool { return n.Told == nil })
}

func (n *notice) has(key string) bool {
	_, ok := n.Alarms[key]
	return ok
}

// noteSeverity finds out when an incident has eased. No message tells that, but a host may stay down for days, and the
// operator must hear when that stops guests again.
func (n *notice) noteSeverity(isCritical bool, now time.Time) {
	switch {
	case isCritical:
		n.Mild = time.Time{}
	case n.Mild.IsZero():
		n.Mild = now
	case now.Sub(n.Mild) >= flapHold:
		n.HasEased = true
	}
}

func (n *notice) isWorse(in *Incident) bool {
	return n.Told != nil && in.Severity == openapi.SeverityCritical && (n.Told.Severity != in.Severity || n.HasEased)
}

func (n *notice) isNews(in *Incident) bool {
	return n.isWorse(in) || slices.ContainsFunc(in.Own, func(key string) bool { return n.has(key) && !n.Alarms[key] })
}

// isDue reports whether the news has lasted long enough. in is nil if there is none at the moment.
func (n *notice) isDue(in *Incident, o *outlook) bool {
	switch {
	case in == nil && n.Told == nil: // the time runs on, so that an incident that comes and goes is told, too
		return false
	case in == nil:
		n.Untold = time.Time{}
		return false
	case in.Planned:
		n.Planned, n.Untold = true, time.Time{}
		return false
	case n.Untold.IsZero():
		n.Untold = o.now
	}
	isFirst := n.Told == nil && (!n.Planned || in.Severity == openapi.SeverityCritical)
	needed := o.delay
	if !isFirst && !n.isWorse(in) && in.Kind != openapi.AlarmDaemonDown {
		needed = max(needed, afterthought)
	}
	return o.now.Sub(n.Untold) >= needed && !o.withholds(in)
}

func (n *notice) tell(in *Incident, now time.Time) message {
	m := message{
		Event: begun, ID: strings.ToLower(rand.Text()[:12]), Kind: in.Kind, Severity: in.Severity, Steps: in.Steps,
		Summary: words.Clip(words.OneLine(in.Text), maxText), Detail: words.Clip(words.OneLine(in.Detail), maxText),
		Began: n.Untold.UTC(),
	}
	if in.Since != nil && in.Since.Before(now) {
		m.Began = in.Since.UTC()
	}
	if was := n.Told; was != nil {
		m.Event, m.ID, m.Began, m.FormerKind, m.FormerSeverity = updated, was.ID, was.Began, was.Kind, was.Severity
		m.Update = was.Update + 1
	}
	for _, key := range in.Own {
		if n.has(key) {
			n.Alarms[key] = true
		}
	}
	n.Told, n.Untold, n.HasEased = &m, time.Time{}, false
	return m
}

func (n *notice) end(at time.Time) message {
	was := n.Told
	return message{
		Event: ended, ID: was.ID, Kind: was.Kind, Severity: was.Severity, Summary: was.Summary,
		Began: was.Began, Ended: at.UTC(),
	}
}
