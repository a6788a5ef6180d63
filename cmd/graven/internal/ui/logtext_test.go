package ui

import (
	"strings"
	"testing"

	"github.com/gravenio/graven/openapi"
)

func TestALearnerIsShown(t *testing.T) {
	t.Parallel()
	l := logWith(nil, "d1", "d2", "d3", "d5=d2")
	if got := ReplicaText(l.Replicas); got != "d1,d2,d3,d5(learner)" {
		t.Errorf("in a list: %s", got)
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
