package store

import (
	"errors"
	"fmt"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/internal/published/roster"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

func TestWhenAGatewayMoves(t *testing.T) {
	t.Parallel()
	for cause, want := range map[moveCause]time.Duration{
		moveEnded: 0, moveCutOff: 0, moveMissed: missedPatience, moveRestarting: gatewayPatience, moveSilent: silentPatience,
	} {
		var timer gatewayTimer
		m, begun, waited := &gatewayMove{cause: cause}, time.Unix(3600, 0), time.Duration(0)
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
		m := gatewayMove{to: "d2", cause: c.cause, target: c.target, witnesses: c.witnesses, quorum: 2}
		if got := m.isWitnessed(ageOf); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

func TestComplaintCountsOnlyForThePresentGateway(t *testing.T) {
	t.Parallel()
	_, s := jobPair(t)
	ctx, v := t.Context(), makeVolume(t, s)
	former, present := hostGateway(t, s, v), hostGateway(t, s, v)
	check(t, reportHosted(ctx, s, v, present))
	isTroubled := func(r PublicationReport, unreachable bool) bool {
		if r.Unreachable = unreachable; unreachable {
			r.DaemonID, r.Error = v.Log.Replicas[1].DaemonID, "no proxy reaches it"
		}
		check(t, reportHosted(ctx, s, v, r))
		rec, _ := recordIn[schema.HostsRecord](t, s, schema.PrefixHosts+v.VolumeID)
		return rec.Publication.Trouble != ""
	}
	check(t, equal("trouble", fmt.Sprint(isTroubled(former, true), isTroubled(present, true), isTroubled(present, false)), "false true false"))
}

func TestOlderGatewayKeepsNoClientDormant(t *testing.T) {
	t.Parallel()
	_, s := jobPair(t)
	v := makeVolume(t, s)
	r := hostGateway(t, s, v)
	report := func(change *ClientChange, confirmed *Clients) roster.Roster {
		r.Change, r.Clients = change, confirmed
		orders, err := s.ReportPublication(t.Context(), v.Name, r, nil)
		check(t, err)
		r.Known = orders.Roster.Number
		return orders.Roster
	}
	report(&ClientChange{roster.Enter, "h1"}, nil)
	now := report(nil, &Clients{Roster: report(&ClientChange{roster.Suspend, "h1"}, nil)})
	check(t, equal("dormant", now.IsDormant("h1"), true))
	now.Dormant = nil
	check(t, equal("state", report(nil, &Clients{Roster: now}).StateOf("h1"), roster.Replaced))
}

func TestOldestNameForgetsItsClients(t *testing.T) {
	t.Parallel()
	_, s := jobPair(t)
	ctx, v := t.Context(), makeVolume(t, s)
	for batch := range maxFormerNames / 64 {
		var ops []clientv3.Op
		for i := range 64 {
			ops = append(ops, txn.Put(fmt.Sprint(schema.PrefixFormerClients, "n", batch*64+i), schema.FormerClientsRecord{Header: schema.NewHeader()}))
		}
		_, err := s.client.Txn(ctx).Then(ops...).Commit()
		check(t, err)
	}
	r := hostGateway(t, s, v)
	_, err := s.ChangeClient(ctx, v.Name, ClientChange{roster.Evict, "h1"}, noWait())
	r.Exited = true
	check(t, errors.Join(answered(err, ErrGatewaySilent), answered(s.Unpublish(ctx, v.Name, false, noWait()), ErrGatewaySilent), reportHosted(ctx, s, v, r)))
	expire(t, s, schema.PrefixWriters+v.Log.LogID)
	check(t, s.RenameVolume(ctx, v.Name, "other"))
	all, err := s.client.Get(ctx, schema.PrefixFormerClients, clientv3.WithPrefix(), clientv3.WithCountOnly())
	check(t, err)
	left, _ := recordIn[schema.FormerClientsRecord](t, s, schema.PrefixFormerClients+v.Name)
	check(t, errors.Join(equal("names", all.Count, maxFormerNames), equal("state", left.Roster.StateOf("h1"), roster.Evicted)))
}
