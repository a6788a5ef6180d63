package ui

import (
	"strings"
	"testing"

	"github.com/gravenio/graven/openapi"
)

func TestALearnerIsShownAndNotCounted(t *testing.T) {
	t.Parallel()
	l := logWith(nil, "d1", "d2", "d3", "d5=d2")
	if got := ReplicaText(l.Replicas); got != "d1,d2,d3,d5(learner)" {
		t.Errorf("in a list: %s", got)
	}
	for i := 1; i < 4; i++ {
		l.Replicas[i].DaemonState = openapi.DaemonDown
	}
	if got := missingText(&l); !strings.Contains(got, "needs 2 of its 3 replicas, but those on d2, d3 are unavailable") {
		t.Errorf("what is missing: %s", got)
	}
	l.Replicas[1].DaemonState, l.Replicas[1].Lacks = openapi.DaemonUp, openapi.LacksReach
	if got := missingText(&l); !strings.Contains(got, "those on d2, d3 are unavailable") {
		t.Errorf("with one that can't be dialled: %s", got)
	}
	l.Replicas[1].Lacks = openapi.LacksAll // it answers, and an open fills it
	if got := missingText(&l); got != "" {
		t.Errorf("with 2 of 3 there: %s", got)
	}
}

func logWith(writer *openapi.Writer, replicas ...string) openapi.Log {
	l := openapi.Log{Name: "l1", AckQuorum: 2, State: openapi.LogOpen, Writer: writer}
	for _, text := range replicas {
		daemon, replaces, learner := strings.Cut(text, "=")
		r := openapi.Replica{
			DaemonID: daemon, ReplicaID: "r-" + daemon, State: openapi.ReplicaPresent, DaemonState: openapi.DaemonUp,
			Reported: &openapi.ReplicaSummary{TrimLSN: 1 << 20, DurableLSN: 9 << 20},
		}
		if learner {
			r.State, r.Replaces, r.Reported = openapi.ReplicaLearner, "r-"+replaces, nil
		}
		l.Replicas = append(l.Replicas, r)
	}
	return l
}
