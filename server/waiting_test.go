package server

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
)

func TestWaitingServerDoesNotBlameEtcd(t *testing.T) {
	t.Parallel()
	err := fmt.Errorf("first upgrade server h1: %w", store.ErrOldPrograms)
	if p := problemOf(err); p.Type != openapi.ProblemUnavailable || !strings.Contains(p.Detail, "server h1") {
		t.Errorf("got %+v, want unavailable, with the cause", p)
	}
	var got openapi.Incident
	found := serverAlarms(err, store.EtcdHealth{})
	(&incident{own: []*alarm{&found[0]}, rules: rulesOf(openapi.AlarmNotReady)}).describe(&got)
	if !strings.Contains(got.Cause, "server h1") || len(got.Steps) > 0 {
		t.Errorf("got %+v, want the cause, and no steps for etcd", got)
	}
}
