package manager

import (
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/gravenio/graven/cmd/graven/internal/hosts/machine"
	"github.com/gravenio/graven/internal/test/await"
)

// It follows the troubleshooting guide.
func TestEtcdTakesWritesAfterTheCorruptMemberIsRebuilt(t *testing.T) {
	skipShort(t)
	h := newSite(t).cluster(3, Policy{})
	alarms, former := pb.NewMaintenanceClient(h[0].etcdClient().ActiveConnection()), h[2].state().Seat.ID
	await.Until(t, "the alarm is raised", func() bool {
		_, err := alarms.Alarm(t.Context(), &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, Alarm: pb.AlarmType_CORRUPT, MemberID: former})
		return err == nil
	})
	await.Until(t, "the list names the member", func() bool {
		c, _ := h[1].List(t.Context())
		return slices.ContainsFunc(c.Hosts, func(l Listed) bool { return strings.Contains(l.Problem, "member on h3 differs") })
	})
	must(t, h[2].Stop(t.Context(), machine.EtcdUnit))
	must(t, h[2].Machine.Remove(machine.EtcdData))
	h[0].put("k", "v")
	await.Until(t, "the host has a new member", func() bool { return h[2].state().Seat.Serving && h[2].state().Seat.ID != former })
	if got := h[2].get("k"); got != "v" {
		t.Errorf("the rebuilt member has %q", got)
	}
}
