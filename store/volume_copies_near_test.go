package store

import (
	"slices"
	"testing"
)

// Copies come to the daemons that have replicas of the volume's log, if these have room: the gateway need not send them what is written twice.
func TestCopiesAreNearTheLog(t *testing.T) {
	t.Parallel()
	s := shared.store
	var replicas []string
	for _, d := range withDisks(t, s, 3) {
		replicas = append(replicas, d.DaemonID)
	}
	r := onDisks(t, s)
	r.Log.Daemons = replicas
	v, err := s.CreateVolume(t.Context(), r)
	if err != nil {
		t.Fatal(err)
	}
	set := changed(t, s, v, ChangeCopiesRequest{Writer: ref(open(t, s, v.Log.LogID, asGateway)), Number: 1, Add: true})
	if len(set.Copies) != 3 {
		t.Fatalf("the copies are %+v", set.Copies)
	}
	for _, c := range set.Copies {
		if !slices.Contains(replicas, c.DaemonID) {
			t.Errorf("a copy is on %s, and the log on %s", c.DaemonID, replicas)
		}
	}
}
