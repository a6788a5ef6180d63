package notify

import (
	"fmt"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// guide is the troubleshooting guide, which has an anchor for each kind of alarm.
const guide = "https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#"

// The limits of a message's texts, in bytes. ntfy takes 4096 in all.
const (
	maxText    = 1000
	maxSubject = 200
)

type event string

const (
	begun    event = "begin"
	updated  event = "update"
	ended    event = "end"
	testOnly event = "test"
)

// message is what a destination gets. Its JSON is a part of a webhook's body, and of the record in etcd.
type message struct {
	Event event `json:"event"`
	// ID is the same in all messages about one incident.
	ID       string                 `json:"id"`
	Kind     openapi.AlarmKind      `json:"kind"`
	Severity openapi.Severity       `json:"severity"`
	Summary  string                 `json:"summary"`
	Detail   string                 `json:"detail,omitempty"`
	Steps    []openapi.IncidentStep `json:"steps,omitempty"`
	Began    time.Time              `json:"began"`
	Ended    time.Time              `json:"ended,omitzero"`
	// An update has the kind and the severity of the message before it.
	FormerKind     openapi.AlarmKind `json:"former_kind,omitempty"`
	FormerSeverity openapi.Severity  `json:"former_severity,omitempty"`
	// Update counts the incident's updates. Two of them may differ in nothing else, and so would have one Message-ID.
	Update int `json:"update,omitempty"`
}

// Origin says who sends a message.
type Origin struct {
	ClusterID string `json:"cluster_id"`
	Server    string `json:"server"`
}

func testMessage(id string, now time.Time) message {
	return message{
		Event: testOnly, ID: id, Kind: "test", Severity: openapi.SeverityInfo, Began: now,
		Summary: "this destination works",
	}
}

// subject returns one line, which begins with the cluster so that mail programs can sort by it.
func (m *message) subject(from Origin) string {
	state := string(m.Severity)
	switch m.Event {
	case ended:
		state = "resolved"
	case updated:
		state += ", update"
	case testOnly:
		state = "test"
	case begun:
	}
	text := fmt.Sprintf("[Graven %.8s] %s: %s", from.ClusterID, state, m.Summary)
	return words.Abridge(words.OneLine(text), maxSubject)
}

// body returns plain text.
func (m *message) body(from Origin) string {
	var b strings.Builder
	if m.Event == ended {
		fmt.Fprintf(&b, "Resolved at %s, after %v:\n", m.Ended.UTC().Format("2006-01-02 15:04 MST"),
			max(m.Ended.Sub(m.Began), 0).Round(time.Second))
	}
	fmt.Fprintln(&b, m.Summary)
	if m.Detail != "" {
		fmt.Fprintln(&b, m.Detail)
	}
	if remedy := m.remedy(); remedy != "" {
		fmt.Fprintf(&b, "\nWhat to do:\n%s", remedy)
	}
	if m.Event == begun || m.Event == updated {
		fmt.Fprintf(&b, "\nGuide: %s%s\n", guide, m.Kind)
	}
	fmt.Fprintf(&b, "\nCluster %s, API server %s\n", from.ClusterID, from.Server)
	return b.String()
}

func (m *message) remedy() string {
	var b strings.Builder
	for _, s := range m.Steps {
		fmt.Fprintf(&b, "  %s  # %s\n", words.OneLine(s.Command), words.OneLine(s.Purpose))
	}
	return words.Clip(b.String(), maxText)
}
