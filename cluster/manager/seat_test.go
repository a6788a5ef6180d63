package manager

import (
	"context"
	"testing"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/test/await"
)

func TestAnotherHostTakesTheSeatOfALostHost(t *testing.T) {
	skipShort(t)
	s := newSite(t)
	h := s.cluster(4, Policy{})
	h[0].put("k", "v")
	h[0].PowerOff()
	h[3].dismiss(h[0], true)
	h[3].awaitVoters(h[1:]...)
	if got := h[3].get("k"); got != "v" {
		t.Errorf("the new member has %q", got)
	}
	h[0].PowerOn()
	h[0].awaitLeft()

	must(t, h[0].join(h[3].token("h1")))
	if id := h[0].state().Self.Daemon; id != "h1-2" {
		t.Errorf("the second daemon on h1 is %s", id)
	}
}

func TestTheOnlyMemberHandsItsSeatOver(t *testing.T) {
	skipShort(t)
	h := newSite(t).cluster(2, Policy{})
	h[0].put("k", "v")
	h[1].dismiss(h[0], false)
	h[0].awaitLeft()
	h[1].awaitVoters(h[1])
	if got := h[1].get("k"); got != "v" {
		t.Errorf("the new member has %q", got)
	}
	wantError(t, h[1].Dismiss(t.Context(), "h2", false, func() {}), "last host")
}

func TestFiveMembersOnRequestAndBack(t *testing.T) {
	skipShort(t)
	h := newSite(t).cluster(5, Policy{})
	_, err := h[4].SetPolicy(t.Context(), Policy{Members: 5})
	must(t, err)
	h[0].awaitVoters(h...)
	_, err = h[4].SetPolicy(t.Context(), Policy{Members: 3})
	must(t, err)
	h[0].awaitVoters(h[:3]...)
	for _, former := range h[3:] {
		await.Until(t, "a former member stops, and has no authority", func() bool {
			return !former.Machine.Has(machine.AuthorityDir) && !former.IsEnabled(machine.EtcdUnit) && !former.IsEnabled(machine.ServerUnit)
		})
	}
}

func TestSeatMovesToAnotherRack(t *testing.T) {
	skipShort(t)
	s := newSite(t)
	var h []*testHost
	for i, rack := range []string{"a", "a", "b", "c"} {
		one := s.machine(string(rune('w' + i)))
		one.agent.Labels = map[string]string{"rack": rack}
		if h = append(h, one); i == 0 {
			must(t, one.Init(t.Context(), one.setup(), Policy{}))
		} else {
			must(t, one.join(h[0].token(one.name)))
		}
	}
	h[0].awaitVoters(h[0], h[2], h[3])
}

// The first member, too, must not begin a cluster of its own.
func TestMemberThatHasLostItsDataIsRebuilt(t *testing.T) {
	skipShort(t)
	h := newSite(t).cluster(3, Policy{})
	h[0].put("k", "v")
	former := h[0].state().Seat.ID
	h[0].PowerOff()
	must(t, h[0].Machine.Remove(machine.EtcdHome))
	h[0].PowerOn()
	await.Until(t, "the host has a new member", func() bool { return h[0].state().Seat.Serving && h[0].state().Seat.ID != former })
	h[1].awaitVoters(h...)
	if got := h[0].get("k"); got != "v" {
		t.Errorf("the rebuilt member has %q", got)
	}
}

// Such a member has forgotten its votes and writes. With it, a member that is behind could win an election.
func TestMemberDoesNotStartWithoutItsData(t *testing.T) {
	h := newSite(t).cluster(3, Policy{})
	for _, wiped := range h[:2] {
		wiped.PowerOff()
		must(t, wiped.Machine.Remove(machine.EtcdHome))
	}
	for _, wiped := range h[:2] {
		ctx, cancel := context.WithCancel(t.Context())
		if err := RunEtcd(ctx, wiped.Machine.Path(machine.EtcdFile), cancel); err == nil {
			t.Errorf("the member on %s has started", wiped.name)
		}
		cancel()
	}
}
