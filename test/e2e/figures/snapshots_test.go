package figures

import (
	"fmt"
	"os"
	"testing"
	"time"
)

func BenchmarkSnapshots(b *testing.B) {
	r, c := begin(b), newCluster(b)
	for range rounds {
		c.graven("volume create v --size 1TiB")
		g := c.serve("v")
		c.graven("volume snapshot create v@empty")
		g.fio("--rw=randwrite --bs=1m --iodepth=4 --io_size=1g")
		r.time("take a snapshot right after the writes", func() { c.graven("volume snapshot create v@written") })
		r.time("take another snapshot", func() { c.graven("volume snapshot create v@again") })
		r.time("list the changes", func() {
			c.run("curl -sS --fail-with-body %s/v1/volumes/v/snapshots/written/changes?since=empty", c.API)
		})

		const load, seconds = randomWrites + " --iodepth=4 --size=1g", 6
		r.add("longest write without snapshots, ms", g.fioDuring(load, func() { time.Sleep(seconds * time.Second) }).Write.longest())
		r.add("longest write with a snapshot each second, ms", g.fioDuring(load, func() {
			for i := range seconds {
				next := time.After(time.Second)
				c.graven("volume snapshot create v@s%d", i)
				<-next
			}
		}).Write.longest())
		g.stop()
		r.time("delete the volume", func() { c.graven("volume rm v --snapshots --yes") })
	}
}

// BenchmarkDeletion gives a volume as many objects as a full volume of 1 TiB has. They are empty.
func BenchmarkDeletion(b *testing.B) {
	r, c, store := begin(b), newCluster(b), b.TempDir()
	addObjects := func(dir string) {
		must(b, os.MkdirAll(dir, 0o700))
		for i := range 128 << 10 {
			must(b, os.WriteFile(fmt.Sprintf("%s/%016x-%016x-%016x", dir, 1, i+1, i), nil, 0o600))
		}
		c.run("sync --file-system %s", dir)
	}
	c.graven("volume create v --size 1TiB --store %s", store)
	c.serve("v").stop()
	dir := fmt.Sprint(store, "/", c.Volume("v").VolumeID, "/s")
	addObjects(dir)
	r.time("graven volume rm", func() { c.graven("volume rm v --yes") })
	if left, _ := os.ReadDir(dir); len(left) > 0 {
		b.Fatalf("%d objects are left", len(left))
	}
	addObjects(dir)
	r.time("rm -r", func() { c.run("rm -r %s", dir) })
}
