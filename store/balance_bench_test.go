package store

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/planner"
)

// largeCluster places 100,000 copy sets of 8 to 32 GiB on 1,000 disks of 4, 8 and 16 TiB in 20 racks.
func largeCluster(b *testing.B) *tables {
	t, random := newTables(), rand.New(rand.NewPCG(1, 0))
	for i := range 1000 {
		t.addHost(fmt.Sprint("d", i), 4<<40<<(i%3), map[string]string{"rack": fmt.Sprint(i % 20)})
	}
	for i := range 100_000 {
		id, set, bytes := fmt.Sprint(i), &schema.CopySetRecord{FailureDomain: "rack"}, (8+random.Int64N(25))<<30
		holders, err := t.notFullIndex.Place(t.requestExcluding(set, 2, placementHints{}), random.Uint64())
		if err != nil {
			b.Fatal(err)
		}
		for _, on := range holders {
			set.Copies = append(set.Copies, schema.CopyRecord{CopyID: id + on, DaemonID: on, DiskID: on, Complete: true})
			disk := t.disks[on].rec
			disk.Copies, disk.UsedBytes, disk.FreeBytes = append(disk.Copies, StoredCopy{CopyID: id + on, VolumeID: id, Bytes: bytes}), disk.UsedBytes+bytes, disk.FreeBytes-bytes
			t.setDisk(on, disk, 2)
		}
		t.setCopies(id, set, 1)
	}
	return t
}

func BenchmarkThousandDisks(b *testing.B) {
	t := largeCluster(b)
	all, deviation := t.space(2), 0.0
	for _, bin := range t.diskBins() {
		deviation = max(deviation, math.Abs(float64(bin.Used)/float64(bin.Capacity)-float64(all.UsedBytes)/float64(all.SizeBytes)))
	}
	b.Run("space", func(b *testing.B) {
		for b.Loop() {
			t.space(2)
		}
		b.ReportMetric(100*deviation, "points-from-mean")
	})
	for name, labels := range map[string]map[string]string{"new disk": {"rack": "0"}, "new disk that fits no copy": nil} {
		b.Run(name, func(b *testing.B) {
			t.addHost("new", 8<<40, labels)
			var plan balancer
			plan.plan(t, false, 0)
			for b.Loop() {
				if moves, _ := plan.plan(t, false, planner.Hour); len(moves) != len(labels) {
					b.Fatalf("moves: %v", moves)
				}
			}
		})
	}
}
