package store

import (
	"strconv"
	"testing"

	"github.com/gravenio/graven/store/internal/copies"
	"github.com/gravenio/graven/store/internal/planner"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
)

// addHost adds a daemon with a pool of 1 GiB and an empty disk.
func (t *tables) addHost(id string, diskBytes int64, labels map[string]string) {
	d := t.row(id)
	d.Rec, d.Live = &schema.DaemonRecord{CapacityBytes: 1 << 30, Media: "file", Labels: labels}, &view.LiveRow{
		Rec: &schema.LiveRecord{FreeBytes: 1 << 30},
	}
	t.copies.SetDisk(id, &schema.DiskRecord{Disk: Disk{DiskID: id, SizeBytes: diskBytes, FreeBytes: diskBytes}}, 1)
}

// unevenCluster has four volumes with their copies and replicas on a and b, and none on c.
func unevenCluster() *tables {
	t := newTables()
	for _, id := range []string{"a", "b", "c"} {
		t.addHost(id, 100<<30, map[string]string{"host": id})
	}
	for i := range 4 {
		id := strconv.Itoa(i)
		set, log := &schema.CopySetRecord{}, &schema.LogRecord{Name: id, AckQuorum: 2, ReplicaBytes: 100 << 20}
		for _, on := range []string{"a", "b"} {
			set.Copies = append(set.Copies, schema.CopyRecord{CopyID: on + id, DaemonID: on, DiskID: on, Complete: true})
			log.Replicas = append(log.Replicas, schema.ReplicaRecord{ReplicaID: on + id, DaemonID: on})
			disk := t.copies.Disks[on].Rec
			disk.Copies = append(disk.Copies, StoredCopy{CopyID: on + id, VolumeID: id, Bytes: 10 << 30})
			disk.UsedBytes, disk.FreeBytes = disk.UsedBytes+10<<30, disk.FreeBytes-10<<30
			t.Daemons[on].Reserved += log.ReplicaBytes
			t.copies.SetDisk(on, disk, 1)
		}
		t.setLog(id, log, 1)
		t.setVolume(id, &schema.VolumeRecord{Name: id, LogID: id, Stores: []VolumeStore{{URL: ClusterStore}}}, 1)
		t.copies.SetCopies(id, set, 1)
	}
	return t
}

func TestWhatTheBalancerMoves(t *testing.T) {
	t.Parallel()
	task := func(o Operator) func(*tables) {
		return func(t *tables) { t.setTask(o.OperatorID, &schema.TaskRecord{Operator: o}, 2) }
	}
	for name, c := range map[string]struct {
		change           func(*tables)
		copies, replicas string
	}{
		"all is well":      {func(*tables) {}, "a0", "a0"},
		"paused":           {func(t *tables) { t.Planner.Paused = true }, "", ""},
		"a wide tolerance": {func(t *tables) { t.Planner.Limits.MaxImbalancePercent = 30 }, "", ""},
		"a host is down":   {func(t *tables) { t.Daemons["b"].Live = nil }, "", ""},
		"a drained target": {func(t *tables) { t.Daemons["c"].Rec.Draining = true }, "", ""},
		"weight 0":         {func(t *tables) { t.copies.Disks["c"].Rec.ZeroWeight = true }, "", "a0"},
		"a low weight":     {func(t *tables) { t.copies.Disks["c"].Rec.Weight = 0.1 }, "", "a0"},
		"a slow disk":      {func(t *tables) { t.copies.Disks["c"].Rec.SlowRate = 1 }, "", "a0"},
		"a rebuild":        {func(t *tables) { t.copies.Sets["3"].Copies[1].Complete = false }, "", "a0"},
		"a waiting repair": {func(t *tables) { t.copies.Sets["3"].Copies[1].DiskID = "lost" }, "", "a0"},
		"another medium":   {func(t *tables) { t.Daemons["c"].Rec.Media = "pmem" }, "a0", ""},
		"a thin pool":      {func(t *tables) { t.Daemons["c"].Rec.CapacityBytes = 2 << 40 }, "a0", ""},
		"a damaged copy":   {func(t *tables) { t.copies.Disks["b"].Copies["b0"].Damaged = 1 }, "a1", "a0"},
		"labels": {func(t *tables) {
			t.copies.Sets["0"].Labels = map[string]string{"ssd": "yes"}
		}, "a1", "a0"},
		"a lost lease": {func(t *tables) { t.Logs["0"].Rec.Epoch = 1 }, "a1", "a1"},
		"a local gateway": {func(t *tables) {
			t.Logs["0"].Writer = &view.WriterRow{Rec: &schema.WriterRecord{Writer: Writer{Host: "a"}}}
		}, "a1", "a0"},
		"a cancelled move": {task(Operator{OperatorID: copies.CopyMoveID("a0"), State: planner.Cancelled}), "a1", "a0"},
		"a running move":   {task(Operator{OperatorID: "m", Kind: planner.MoveCopy, State: planner.Running, VolumeID: "3", CopyID: "b3", DaemonID: "b", To: "c"}), "", "a0"},
		"a log's repair":   {task(Operator{OperatorID: "r", Kind: planner.Recover, State: planner.Running, LogID: "3", DaemonID: "b"}), "a0", ""},
	} {
		all, b := unevenCluster(), balancer{}
		c.change(all)
		for _, now := range []planner.Duration{0, 10 * planner.Minute} {
			var got, want [2]string
			copies, replicas := b.plan(all, false, now)
			for _, m := range copies {
				got[0] += m.Item
			}
			for _, m := range replicas {
				got[1] += m.Item
			}
			if now > 0 {
				want = [2]string{c.copies, c.replicas}
			}
			if got != want {
				t.Errorf("%s, at %v: %q move, want %q", name, now, got, want)
			}
		}
	}
}

func TestCopyFollowsItsGateway(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change func(*tables)
		want   string
	}{
		"the fuller disk gives its copy": {func(t *tables) { t.copies.Disks["b"].Stored++ }, "b0 to c"},
		"locality is off":                {func(t *tables) { t.copies.Sets["0"].NoLocality = true }, ""},
		"a command has the volume":       {func(t *tables) { t.Logs["0"].Writer.Rec.Name = view.CommandName }, ""},
		"the host has a copy":            {func(t *tables) { t.Logs["0"].Writer.Rec.Host = "a" }, ""},
		"the target would be too full": {func(t *tables) {
			t.copies.Disks["c"].Stored = 65 << 30
			t.copies.Disks["b"].Stored = 50 << 30
		}, ""},
		"the source would be too empty": {func(t *tables) {
			t.addHost("d", 10000<<30, nil)
			t.copies.Disks["d"].Stored = 5500 << 30
		}, ""},
		"a copy is damaged": {func(t *tables) { t.copies.Disks["b"].Copies["b0"].Damaged = 1 }, ""},
	} {
		all, b := unevenCluster(), balancer{}
		all.Planner.Limits.MaxImbalancePercent, all.copies.Disks["c"].Stored = 20, 40<<30
		all.Logs["0"].Writer = &view.WriterRow{
			Rec: &schema.WriterRecord{Writer: Writer{Name: view.GatewayName, Host: "c"}},
		}
		c.change(all)
		var got [3]string
		for i, now := range []planner.Duration{0, 59 * planner.Minute, planner.Hour} {
			moves, _ := b.plan(all, false, now)
			for _, m := range moves {
				got[i] += m.Item + " to " + m.To
			}
		}
		if got != [3]string{2: c.want} {
			t.Errorf("%s: %q, want %q after an hour", name, got, c.want)
		}
	}
}

func TestShorterGraceAppliesToLocalityAtOnce(t *testing.T) {
	t.Parallel()
	all, b := unevenCluster(), balancer{}
	all.Planner.Limits.MaxImbalancePercent, all.copies.Disks["c"].Stored = 20, 40<<30
	all.Logs["0"].Writer = &view.WriterRow{Rec: &schema.WriterRecord{Writer: Writer{Name: view.GatewayName, Host: "c"}}}
	if moves, _ := b.plan(all, false, 0); len(moves) > 0 {
		t.Fatalf("moves as soon as the volume is served: %v", moves)
	}
	all.Planner.Limits.GraceSeconds = 2
	if moves, _ := b.plan(all, false, copies.StayGraces*2*planner.Second); len(moves) != 1 ||
		moves[0].Reason != planner.Locality {
		t.Errorf("moves after %d of the new grace times: %v", copies.StayGraces, moves)
	}
}

func TestMoveYieldsItsAgentToARepair(t *testing.T) {
	t.Parallel()
	all := unevenCluster()
	move := &schema.TaskRecord{Operator: Operator{Kind: planner.MoveCopy, Reason: planner.Balance, State: planner.Running, VolumeID: "0", CopyID: "b0", DaemonID: "b", To: "c"}}
	all.setTask("m", move, 2)
	before, _ := all.copies.EndOfMove(move)
	all.copies.Sets["3"].Copies[1].DiskID = "lost"
	if after, why := all.copies.EndOfMove(move); before != "" || after != planner.Cancelled {
		t.Errorf("%q, then %q: %s", before, after, why)
	}
}
