package store

import (
	"errors"
	"fmt"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/internal/volumes/roster"
	"github.com/gravenio/graven/store/internal/publications"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/test/await"
)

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

func TestOldestNameForgetsItsClients(t *testing.T) {
	t.Parallel()
	_, s := jobPair(t)
	ctx, v := t.Context(), makeVolume(t, s)
	for batch := range publications.MaxFormerNames / 64 {
		var ops []clientv3.Op
		for i := range 64 {
			ops = append(ops, txn.Put(fmt.Sprint(schema.PrefixFormerClients, "n", batch*64+i),
				schema.FormerClientsRecord{Header: schema.NewHeader()}))
		}
		_, err := s.client.Txn(ctx).Then(ops...).Commit()
		check(t, err)
	}
	r := hostGateway(t, s, v)
	_, err := s.ChangeClient(ctx, v.Name, ClientChange{Action: roster.Evict, Client: "h1"}, noWait())
	r.Exited = true
	check(t, errors.Join(answered(err, ErrGatewaySilent), answered(s.Unpublish(ctx, v.Name, false, noWait()), ErrGatewaySilent), reportHosted(ctx, s, v, r)))
	expire(t, s, schema.PrefixWriters+v.Log.LogID)
	check(t, s.RenameVolume(ctx, v.Name, "other"))
	all, err := s.client.Get(ctx, schema.PrefixFormerClients, clientv3.WithPrefix(), clientv3.WithCountOnly())
	check(t, err)
	left, _ := recordIn[schema.FormerClientsRecord](t, s, schema.PrefixFormerClients+v.Name)
	check(t, errors.Join(equal("names", all.Count, publications.MaxFormerNames),
		equal("state", left.Roster.StateOf("h1"), roster.Evicted)))
}

// The gateway's agent has lost only the control plane, so that gateway may go on serving an evicted client.
func TestSilentGatewayIsFencedBeforeItsPublicationEnds(t *testing.T) {
	t.Parallel()
	s, _ := leading(t, own(t, t.TempDir()), time.Millisecond)
	ctx, v := t.Context(), makeVolume(t, s)
	silent := hostGateway(t, s, v)
	check(t, reportHosted(ctx, s, v, silent))
	successor := v.Log.Replicas[1].DaemonID
	proxy := Proxy{Address: "127.0.0.1:10810", Gateways: 64, Stores: []string{v.Stores[0].URL}}
	_, _, err := s.AnnounceProxy(ctx, ctx, successor, proxy, "")
	check(t, err, answered(s.Unpublish(ctx, v.Name, true, noWait()), ErrGatewaySilent))
	expire(t, s, schema.PrefixLive+silent.DaemonID)

	var r PublicationReport
	await.Until(t, "the silent gateway has lost the volume", func() bool {
		route := s.view.publications.Route(v.VolumeID)
		r.DaemonID, r.EntryID = route.DaemonID, route.EntryID
		return route.DaemonID != silent.DaemonID
	})
	if r.DaemonID != successor {
		t.Fatalf("agent %q has the gateway, want %s", r.DaemonID, successor)
	}
	stops := func() bool {
		orders, err := s.ReportPublication(ctx, v.Name, r, nil)
		check(t, err)
		return orders.Stop
	}
	check(t, equal("it stops before its open", stops(), false))

	hosting, err := s.EnterHosting(ctx, Hosting{VolumeID: v.VolumeID, EntryID: r.EntryID})
	check(t, err)
	opening := OpenLogRequest{Log: v.Log.LogID, Takeover: true}
	onHost(publications.HostOfAgent(successor), r.EntryID, false)(&opening)
	opened, err := s.OpenLog(hosting, opening)
	check(t, err)
	r.Gateway = HostedGateway{Epoch: opened.Epoch, Address: "127.0.0.1:2"}
	check(t, equal("it stops after its open", stops(), true))
	r.Exited = true
	check(t, reportHosted(ctx, s, v, r), s.Unpublish(ctx, v.Name, true, noWait()))
}
