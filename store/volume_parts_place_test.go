package store

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/gravenio/graven/store/internal/copies"
	"github.com/gravenio/graven/store/internal/scatter"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/placement"
)

// placedCluster has disks of 4, 8 and 16 TiB in 20 racks, and 100 parts of 8 to 32 GiB for each disk. Without copysets, it
// places them like the replicas of logs.
func placedCluster(tb testing.TB, disks, wanted int, copysets bool) *tables {
	t, random := newTables(), rand.New(rand.NewPCG(1, 0))
	for i := range disks {
		t.addHost(fmt.Sprint("d", i), 4<<40<<(i%3), map[string]string{"rack": fmt.Sprint(i % 20)})
	}
	for i := range 100 * disks {
		id, set, bytes := fmt.Sprint(i), &schema.CopySetRecord{FailureDomain: "rack", WantedCopies: wanted},
			(8+random.Int64N(25))<<30
		r := t.copies.RequestExcluding(set, wanted, copies.PlacementHints{})
		holders, _ := t.copies.NotFullIndex.Place(r, random.Uint64())
		if copysets {
			holders = t.copies.ChooseDisks(t.copies.NotFullIndex, r, wanted, nil, wanted, nil)
		}
		if len(holders) != wanted {
			tb.Fatalf("part %d has no disks", i)
		}
		for _, on := range holders {
			set.Copies = append(set.Copies, schema.CopyRecord{CopyID: id + on, DaemonID: on, DiskID: on, Complete: true})
			disk := t.copies.Disks[on].Rec
			disk.Copies, disk.UsedBytes, disk.FreeBytes = append(disk.Copies, StoredCopy{CopyID: id + on, VolumeID: id, Bytes: bytes}), disk.UsedBytes+bytes, disk.FreeBytes-bytes
			t.copies.SetDisk(on, disk, 2)
		}
		t.copies.SetCopies(id, set, 1)
	}
	return t
}

// spreadOf returns the largest distance of a disk's fill from the mean in points, and the mean and the largest scatter width.
func spreadOf(t *tables, copies int) (points, mean float64, widest int) {
	all := t.copies.Space(copies)
	for _, bin := range t.copies.DiskBins() {
		points = max(points, 100*math.Abs(float64(bin.Used)/float64(bin.Capacity)-float64(all.UsedBytes)/float64(all.SizeBytes)))
		width := t.copies.Scatter.Width(copies, bin.ID)
		mean, widest = mean+float64(width)/float64(len(t.copies.Disks)), max(widest, width)
	}
	return points, mean, widest
}

// lossChance returns how often a part loses all of its copies when 1% of the disks fail at once, in percent.
func lossChance(t *tables) float64 {
	const trials = 20_000
	random, lost := rand.New(rand.NewPCG(2, 0)), 0
	for range trials {
		hits, loses := map[string]int{}, false
		for _, i := range random.Perm(len(t.copies.Disks))[:len(t.copies.Disks)/100] {
			for id := range t.copies.OnDisk[fmt.Sprint("d", i)] {
				hits[id]++
				loses = loses || hits[id] > 1 && hits[id] == len(t.copies.Sets[id].Copies)
			}
		}
		if loses {
			lost++
		}
	}
	return 100 * float64(lost) / trials
}

func TestPartsShareFewCopysets(t *testing.T) {
	t.Parallel()
	for _, copies := range []int{2, 3} {
		if points, mean, _ := spreadOf(placedCluster(t, 30, copies, true), copies); points > 5 || mean > 1.25*float64(scatter.Target(copies)) {
			t.Errorf("%d copies: a disk is %.1f points from the mean fill, and the mean scatter width is %.1f", copies, points, mean)
		}
	}
}

func BenchmarkCopysets(b *testing.B) {
	for _, copies := range []int{2, 3} {
		for _, copysets := range []bool{true, false} {
			b.Run(fmt.Sprintf("copies=%d/copysets=%v", copies, copysets), func(b *testing.B) {
				var t *tables
				for b.Loop() {
					t = placedCluster(b, 1000, copies, copysets)
				}
				points, mean, widest := spreadOf(t, copies)
				b.ReportMetric(points, "points-from-mean")
				b.ReportMetric(mean, "mean-width")
				b.ReportMetric(float64(widest), "widest")
				b.ReportMetric(lossChance(t), "%-loss")
			})
		}
	}
}

// The partner with the most parts limits the rebuild of a disk. Equal disks tend to stay the emptiest in pairs.
func TestPartnersShareADiskEvenly(t *testing.T) {
	t.Parallel()
	const disks, partsEach = 8, 32
	c, shared := newTables(), map[[2]string]int{}
	for i := range disks {
		c.addHost(fmt.Sprint(i), 1<<40+int64(i)<<30, nil)
	}
	for i := range disks * partsEach / 2 {
		pair := c.copies.ChooseDisks(c.copies.NotFullIndex, placement.Request{}, 2, nil, 2, nil)
		for _, on := range pair {
			d := c.copies.Disks[on].Rec
			d.UsedBytes, d.FreeBytes = d.UsedBytes+16<<30, d.FreeBytes-16<<30
		}
		c.copies.SetCopies(fmt.Sprint(i), &schema.CopySetRecord{Copies: c.copies.NewCopies("", pair)}, 1)
		shared[[2]string{slices.Min(pair), slices.Max(pair)}]++
	}
	if most := slices.Max(slices.Collect(maps.Values(shared))); most > partsEach/2 {
		t.Errorf("two disks share %d of their %d parts: %v", most, partsEach, shared)
	}
}
