package main

import (
	"strings"
	"testing"

	"github.com/gravenio/graven/openapi"
)

func TestALearnerIsShownAndNotCounted(t *testing.T) {
	t.Parallel()
	l := logWith(nil, "d1", "d2", "d3", "d5=d2")
	if got := replicaText(l.Replicas); got != "d1,d2,d3,d5(learner)" {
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
