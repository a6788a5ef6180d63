package manager

import (
	"bytes"
	"context"
	"os"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/test/await"
)

func TestEtcdTakesWritesAfterTheCorruptMemberIsRebuilt(t *testing.T) {
	skipShort(t)
	h := newSite(t).cluster(3, Policy{})
	alarms, former := pb.NewMaintenanceClient(h[0].etcdClient().ActiveConnection()), h[2].state().Seat.ID
	await.Until(t, "the alarm is raised", func() bool {
		_, err := alarms.Alarm(t.Context(), &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, Alarm: pb.AlarmType_CORRUPT, MemberID: former})
		return err == nil
	})
	h[2].awaitNewMember(former)
	h[0].put("k", "v")
	if got := h[2].get("k"); got != "v" {
		t.Errorf("the rebuilt member has %q", got)
	}
}

func (h *testHost) awaitNewMember(former uint64) {
	h.t.Helper()
	await.Until(h.t, h.name+" has a new member", func() bool {
		seat := h.state().Seat
		return seat.Serving && seat.ID != former
	})
}

// These values differ in one bit.
const rightValue, wrongValue = "the value is 0", "the value is 1"

// damage restarts the host with a changed file of its member, and returns that member's ID.
func (h *testHost) damage(change func([]byte) []byte) uint64 {
	h.t.Helper()
	const file = machine.EtcdData + "/member/snap/db"
	h.get("k") // the member has applied all writes
	h.PowerOff()
	defer h.PowerOn()
	must(h.t, h.Machine.Write(file, machine.EtcdUser, change([]byte(h.read(file)))))
	return h.state().Seat.ID
}

func flipBit(b []byte) []byte { return bytes.ReplaceAll(b, []byte(rightValue), []byte(wrongValue)) }

func TestMemberWithADamagedFileIsRebuilt(t *testing.T) {
	skipShort(t)
	t.Parallel()
	for name, change := range map[string]func([]byte) []byte{
		"a value":    flipBit,
		"the header": func(b []byte) []byte { return bytes.Repeat([]byte{1}, len(b)) },
	} {
		t.Run(name, func(t *testing.T) {
			h := newSite(t).cluster(3, Policy{})
			h[0].put("k", rightValue)
			h[2].awaitNewMember(h[2].damage(change))
			if got := h[2].get("k"); got != rightValue || !h[2].Machine.Has(machine.EtcdFormer) {
				t.Errorf("the rebuilt member has %q, or has not kept its former data", got)
			}
		})
	}
}

// With one member down, nothing shows which of the others is right. The wrong one is the leader.
func TestDifferingMembersWaitForAMajority(t *testing.T) {
	skipShort(t)
	h := newSite(t).cluster(3, Policy{})
	h[0].put("k", rightValue)
	h[1].PowerOff()
	right, wrong := h[0].state().Seat.ID, h[2].damage(flipBit)
	etcd := h[0].etcdClient()
	await.Until(t, "the leader's manager names the problem", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), helloTimeout) // etcd never answers if Raft gives the move up
		defer cancel()
		_, _ = etcd.MoveLeader(ctx, wrong) // it fails once the lead has moved
		c, _ := h[0].List(t.Context())
		l, _ := c.Find("h3")
		return strings.Contains(l.Problem, "keep etcd's members equal: "+errUndecided.Error())
	})
	if b, err := h[2].SaveBackup(t.Context()); err == nil {
		t.Errorf("%s was saved", b.File)
	}
	h[1].PowerOn()
	var b Backup
	await.NoError(t, func() (err error) {
		b, err = h[2].SaveBackup(t.Context())
		return err
	})
	if saved, err := os.ReadFile(b.File); err != nil || bytes.Contains(saved, []byte(wrongValue)) {
		t.Errorf("the backup has the wrong value: %v", err)
	}
	h[2].awaitNewMember(wrong)
	if got := h[2].get("k"); got != rightValue || h[0].state().Seat.ID != right {
		t.Errorf("etcd has %q, or the right member was replaced", got)
	}
}
