package figures

import (
	"fmt"
	"testing"
	"time"
)

func BenchmarkGarbageCollection(b *testing.B) {
	r, c := begin(b), newCluster(b)
	for range rounds {
		for _, depth := range []string{"4", "32"} {
			// On the large volume, few writes overwrite a block, so there is nothing to collect.
			for _, size := range []string{"256MiB", "16GiB"} {
				c.graven("volume create v --size %s", size)
				g, largest := c.serve("v"), 0.0
				g.fio(fill, "--size=256m")
				at := c.Volume("v").Copies[0]
				dir := fmt.Sprint(at.Dir, "/copies/", at.CopyID)
				l := g.fioDuring(randomWrites+" --iodepth="+depth, func() {
					for range 30 {
						time.Sleep(time.Second)
						largest = max(largest, allocated(b, dir))
					}
				})
				name := "depth " + depth + " over " + size
				r.add(name+": MiB/s", l.Write.Rate/mib)
				r.add(name+": p99, ms", l.Write.p99())
				r.add(name+": largest size of a copy, MiB", largest/mib)
				g.stop()
				c.graven("volume rm v --yes")
			}
		}
	}
}

func BenchmarkFlatten(b *testing.B) {
	r, c := begin(b), newCluster(b)
	c.template("template", "512MiB")
	for range rounds {
		for _, v := range []struct{ load, rate string }{{"--iodepth=16", "64MiB"}, {"--rate_iops=500", "64MiB"}, {"--rate_iops=500", "16MiB"}} {
			c.graven("volume create v --from template@s")
			g, load, name := c.serve("v"), "--rw=randrw --bs=4k "+v.load, v.load+", flatten at "+v.rate
			c.run("sync --file-system %s", c.Data) // the deletion of the previous clone must not count as "before"
			r.tails(name+", before", g.fio(load, "--time_based --ramp_time=5 --runtime=5"))
			r.tails(name+", during", g.fioDuring(load, func() { c.graven("volume flatten v --rate %s", v.rate) }))
			g.stop()
			c.graven("volume rm v --yes")
		}
	}
}
