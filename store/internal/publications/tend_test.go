package publications

import (
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

func TestWhenAGatewayMoves(t *testing.T) {
	t.Parallel()
	for cause, want := range map[moveCause]time.Duration{
		moveEnded: 0, moveCutOff: 0, moveMissed: missedPatience, moveRestarting: gatewayPatience, moveSilent: silentPatience,
	} {
		var timer gatewayTimer
		m, begun, waited := &GatewayMove{cause: cause}, time.Unix(3600, 0), time.Duration(0)
		timer.isDue(m, true, time.Unix(1, 0))
		if timer.isDue(m, false, begun) { // the time begins again
			t.Errorf("cause %d: due without witnesses", cause)
		}
		for !timer.isDue(m, true, begun.Add(waited)) {
			waited += time.Second
		}
		if waited != want {
			t.Errorf("cause %d: due after %v, want %v", cause, waited, want)
		}
	}
}

func TestWhichDaemonsWitnessAMove(t *testing.T) {
	t.Parallel()
	ageOf := func(id clientv3.LeaseID) leaseAge { // a lease's ID is its age
		if id == clientv3.NoLease {
			return leaseAge{}
		}
		return leaseAge{time.Duration(id) * time.Second, 10 * time.Second}
	}
	for name, c := range map[string]struct {
		cause     moveCause
		target    clientv3.LeaseID
		witnesses []clientv3.LeaseID
		want      bool
	}{
		"one host has failed":                  {moveSilent, 1, []clientv3.LeaseID{0, 1, 5}, true},
		"the API has failed, and leases last":  {moveSilent, 7, []clientv3.LeaseID{0, 7, 9}, false},
		"the next host has failed, too":        {moveEnded, 7, []clientv3.LeaseID{0, 1, 2}, false},
		"the replicas are up":                  {moveCutOff, 1, []clientv3.LeaseID{1, 4}, true},
		"the replicas have died with a lease":  {moveCutOff, 1, []clientv3.LeaseID{1, 5}, false},
		"an operator needs no further opinion": {moveOrdered, 9, []clientv3.LeaseID{9, 9}, true},
	} {
		m := GatewayMove{To: "d2", cause: c.cause, target: c.target, witnesses: c.witnesses, quorum: 2}
		if got := m.isWitnessed(ageOf); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}
