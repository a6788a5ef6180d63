package notify

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/openapi"
)

// incident reads "KIND OWN,OWN [FOLLOWED,FOLLOWED]". A kind that ends in ! is critical, and one in ? is planned.
func incident(text string) Incident {
	parts := strings.Fields(text)
	in := Incident{Own: strings.Split(parts[1], ","), Planned: strings.HasSuffix(parts[0], "?")}
	in.Kind, in.Severity, in.Text = openapi.AlarmKind(strings.TrimRight(parts[0], "!?")), openapi.SeverityWarning, text
	if strings.HasSuffix(parts[0], "!") {
		in.Severity = openapi.SeverityCritical
	} else if in.Kind == openapi.AlarmReplacement {
		in.Severity = openapi.SeverityInfo
	}
	if len(parts) > 2 {
		in.Followed = strings.Split(parts[2], ",")
	}
	return in
}

// A story has the incidents from each minute on, separated by semicolons.
type story map[int]string

// play returns the messages of three hours, as "MINUTE EVENT KIND".
func (s story) play(o outlook) (told []string) {
	var t tracker
	start := o.now
	for minute := range 180 {
		if text, ok := s[minute]; ok {
			o.incidents = nil
			for one := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == ';' }) {
				o.incidents = append(o.incidents, incident(one))
			}
		}
		o.now = start.Add(time.Duration(minute) * time.Minute)
		for _, m := range t.see(&o) {
			told = append(told, fmt.Sprint(minute, " ", m.Event, " ", m.Kind))
		}
	}
	return told
}

// Each host's gateways are an incident of their own, so one kind can have very many.
func TestOneKindLeavesRoomForOthers(t *testing.T) {
	t.Parallel()
	start := time.Date(2027, 1, 3, 0, 0, 0, 0, time.UTC)
	for _, hosts := range []int{maxNotices - 3, maxNotices, 3 * maxNotices} {
		var many string
		for i := range hosts {
			many += fmt.Sprint("gateway-lost! g", i, ";")
		}
		s := story{0: many, 10: many + "volume-damaged! v; daemon-down d1", 20: many + "daemon-down d1; daemon-down d2"}
		silences := Silences{"gateway-lost": start.Add(24 * time.Hour)}
		got := strings.Join(s.play(outlook{now: start, delay: 2 * time.Minute, silences: silences}), ", ")
		want := "12 begin volume-damaged, 12 begin daemon-down, 22 end volume-damaged, 22 begin daemon-down"
		if got != want {
			t.Errorf("beside %d silenced incidents, got %q, want %q", hosts, got, want)
		}
	}
}

func TestNextSenderGoesOnWithTheDelay(t *testing.T) {
	t.Parallel()
	stopped := time.Date(2027, 1, 3, 0, 0, 0, 0, time.UTC)
	waiting := &notice{Alarms: map[string]bool{"a": false}, Untold: stopped.Add(-time.Hour)}
	started := stopped.AddDate(1, 0, 0) // by another clock
	b := (&record{At: stopped, Notices: []*notice{waiting}}).resume(started)

	in := Incident{Incident: openapi.Incident{Kind: openapi.AlarmDaemonDown}, Own: []string{"a"}}
	o := outlook{now: started, incidents: []Incident{in}, delay: time.Hour + time.Minute}
	early := len(b.see(&o))
	o.now = started.Add(time.Minute)
	if due := len(b.see(&o)); early != 0 || due != 1 {
		t.Errorf("%d messages are due at the start, and %d after the rest of the delay; want 0 and 1", early, due)
	}
}

func TestStories(t *testing.T) {
	t.Parallel()
	start := time.Date(2027, 1, 3, 0, 0, 0, 0, time.UTC)
	flapping := story{}
	for minute := 0; minute < 60; minute += 10 {
		flapping[minute], flapping[minute+5] = "daemon-down d1", ""
	}
	many := "v"
	for i := range maxAlarms {
		many += fmt.Sprint(",v", i)
	}
	for name, c := range map[string]struct {
		story    story
		want     string
		silences Silences
		severity openapi.Severity
	}{
		"a restart": {story: story{0: "daemon-down d1", 1: ""}},
		"a power cut, whose effect shows first, and whose rebuilds outlast it": {
			story: story{0: "log-degraded a", 1: "daemon-down d1 a,b", 20: "log-degraded a; volume-copies b", 30: ""},
			want:  "3 begin daemon-down, 32 end daemon-down",
		},
		"an effect that stays is told": {
			story: story{0: "daemon-down d1 a", 10: "log-degraded a", 60: ""},
			want:  "2 begin daemon-down, 25 update log-degraded, 62 end log-degraded",
		},
		"a second host fails": {
			story: story{0: "daemon-down d1", 5: "daemon-down d1,d2", 20: "daemon-down d2", 30: ""},
			want:  "2 begin daemon-down, 7 update daemon-down, 32 end daemon-down",
		},
		"a second host fails in a large cluster": {
			story: story{0: "daemon-down! d1 " + many, 5: "daemon-down! d1,d2 " + many},
			want:  "2 begin daemon-down, 7 update daemon-down",
		},
		"it gets worse, and better, and worse": {
			story: story{0: "volume-store a", 5: "volume-store! a", 20: "volume-store a", 30: "volume-store! a"},
			want:  "2 begin volume-store, 7 update volume-store",
		},
		"it is critical again, long after it has eased": {
			story: story{0: "daemon-down! d1 a", 10: "daemon-down d1", 100: "daemon-down! d1 b"},
			want:  "2 begin daemon-down, 102 update daemon-down",
		},
		"the same for a pager": {
			story:    story{0: "daemon-down! d1 a", 10: "daemon-down d1", 100: "daemon-down! d1 b", 120: ""},
			severity: openapi.SeverityCritical,
			want:     "2 begin daemon-down, 102 update daemon-down, 122 end daemon-down",
		},
		"it has further effects, which are no worse": {
			story: story{0: "daemon-down d1 a", 30: "daemon-down d1 a,b"},
			want:  "2 begin daemon-down",
		},
		"another volume gets the same trouble": {
			story: story{0: "policy-late a", 30: "policy-late a,b"},
			want:  "2 begin policy-late, 45 update policy-late",
		},
		"an outage neither ends nor prolongs an older incident": {
			story: story{0: "log-degraded a", 10: "daemon-down d1 a,b", 20: "log-degraded a", 60: ""},
			want:  "2 begin log-degraded, 12 begin daemon-down, 22 end daemon-down, 62 end log-degraded",
		},
		"short gaps are no end": {
			story: story{0: "daemon-down d1", 1: "", 2: "daemon-down d1", 3: "", 4: "daemon-down d1", 5: ""},
			want:  "2 begin daemon-down, 7 end daemon-down",
		},
		"one alarm of an open incident pauses": {
			story: story{0: "guest-frozen a,b", 5: "guest-frozen a", 10: "guest-frozen a,b", 20: ""},
			want:  "2 begin guest-frozen, 22 end guest-frozen",
		},
		"flapping": {
			story: flapping,
			want:  "2 begin daemon-down, 7 end daemon-down, 12 begin daemon-down, 85 end daemon-down",
		},
		"a maintenance, and its rebuilds": {story: story{0: "daemon-down? d1 a", 30: "log-degraded a", 40: ""}},
		"a maintenance that runs out": {
			story: story{0: "daemon-down? d1 a", 30: "daemon-down d1 a"},
			want:  "32 begin daemon-down",
		},
		"a maintenance that stops a guest": {
			story: story{0: "daemon-down? d1 a", 5: "gateway-lost! a"},
			want:  "7 begin gateway-lost",
		},
		"a silence withholds only what ends within it": {
			story:    story{0: "policy-late a; daemon-down d1", 20: "policy-late a"},
			silences: Silences{AllKinds: start.Add(time.Hour)},
			want:     "60 begin policy-late",
		},
		"a silence of one kind": {
			story:    story{0: "policy-late a; daemon-down d1"},
			silences: Silences{"policy-late": start.Add(24 * time.Hour)},
			want:     "2 begin daemon-down",
		},
		"a silence of one effect of an outage": {
			story:    story{0: "daemon-down d1 a,b", 10: "log-degraded a; volume-copies b"},
			silences: Silences{"log-degraded": start.Add(24 * time.Hour)},
			want:     "2 begin daemon-down, 25 update volume-copies",
		},
		"only critical incidents": {
			story:    story{0: "daemon-down d1", 10: "daemon-down! d1,d2", 20: "daemon-down d1", 30: ""},
			severity: openapi.SeverityCritical,
			want:     "12 begin daemon-down, 32 end daemon-down",
		},
		"what needs no operator": {story: story{0: "replacement a"}},
	} {
		o := outlook{now: start, delay: 2 * time.Minute, severity: openapi.SeverityWarning, silences: c.silences}
		if c.severity != "" {
			o.severity = c.severity
		}
		if got := strings.Join(c.story.play(o), ", "); got != c.want {
			t.Errorf("%s: the messages are %q, want %q", name, got, c.want)
		}
	}
}

func TestNoticesAreBounded(t *testing.T) {
	t.Parallel()
	o := outlook{now: time.Now(), severity: openapi.SeverityWarning}
	for i := range 2 * maxNotices {
		in := incident(fmt.Sprint("volume-store v", i))
		for j := range 2 * maxAlarms {
			in.Followed = append(in.Followed, fmt.Sprint(i, "/", j))
		}
		o.incidents = append(o.incidents, in)
	}
	var tr tracker
	first, second := tr.see(&o), tr.see(&o)
	isLarge := func(n *notice) bool { return len(n.Alarms) > maxAlarms }
	if len(first) != maxNotices || len(second) > 0 || slices.ContainsFunc(tr.notices, isLarge) {
		t.Errorf("%d and %d messages, of %d notices", len(first), len(second), len(tr.notices))
	}
}

func TestNoNoticeEndsWhileItsKindIsUndecided(t *testing.T) {
	t.Parallel()
	s := story{0: "host-manager m; daemon-down d", 10: ""}
	got := s.play(outlook{
		now: time.Unix(1e9, 0), delay: time.Minute, undecided: []openapi.AlarmKind{openapi.AlarmHostManager},
	})
	if want := []string{"1 begin host-manager", "1 begin daemon-down", "11 end daemon-down"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
