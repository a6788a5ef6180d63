package store

import (
	"testing"
	"time"

	"github.com/gravenio/graven/internal/volumes/headroom"
	"github.com/gravenio/graven/store/internal/planner"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
)

func TestUsableBytes(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		rooms      []int64
		two, three int64
	}{{nil, 0, 0}, {[]int64{90}, 0, 0}, {[]int64{90, 10}, 10, 0}, {[]int64{10, 10, 10}, 15, 10}, {[]int64{10, 90, 20}, 30, 10}, {[]int64{90, 10, 90, 10}, 100, 20}} {
		if two, three := headroom.Usable(c.rooms, 2), headroom.Usable(c.rooms, 3); two != c.two || three != c.three {
			t.Errorf("%+v: %d and %d", c, two, three)
		}
	}
}

func TestHostLoss(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		host string
		size int64
		want HostLoss
	}{
		{"c", 50 << 30, HostLoss{Host: "a"}},
		{"c", 25 << 30, HostLoss{Host: "a", NoRoom: 2, NoRoomBytes: 20 << 30}},
		{"b", 50 << 30, HostLoss{Host: "b", NoDomain: 4}},
	} {
		all := unevenCluster()
		if all.addHost("c", c.size, map[string]string{"host": c.host}); all.copies.Space(2).HostLoss != c.want {
			t.Errorf("%+v: %+v", c, all.copies.Space(2).HostLoss)
		}
	}
}

func TestBacklogs(t *testing.T) {
	t.Parallel()
	all := unevenCluster()
	if s := all.copies.Space(2); s.Rebuild != (Backlog{}) || s.Balance != (Backlog{}) || s.StoredBytes != 40<<30 ||
		s.UsedBytes != 80<<30 {
		t.Errorf("at rest: %+v", s)
	}
	all.setTask("m", &schema.TaskRecord{Operator: Operator{
		Kind: planner.MoveCopy, Reason: planner.Balance, State: planner.Running, VolumeID: "0", CopyID: "a0", DaemonID: "a", To: "c",
	}}, 2)
	if s := all.copies.Space(2); s.Rebuild.Volumes != 0 || s.Balance.Volumes != 1 || s.Balance.Bytes>>30 != 21 {
		// the mean is 26.7 GiB
		t.Errorf("during a move: %+v", s)
	}
	all.removeTask("m")
	all.Daemons["b"].Live, all.Logs["0"].Writer = nil, &view.WriterRow{}
	all.Volumes["0"].Report = &VolumeReport{UncopiedBytes: 2 << 30, UncopiedSeconds: 4}
	if s := all.copies.Space(2); s.Rebuild.Volumes != 4 || s.Rebuild.Bytes != 32<<30 ||
		s.Rebuild.Left() != 64*time.Second || s.SizeBytes != 200<<30 {
		t.Errorf("during a rebuild: %+v", s)
	}
}
