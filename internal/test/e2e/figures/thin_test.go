package figures

import (
	"fmt"
	"testing"
	"time"
)

func BenchmarkThinPools(b *testing.B) {
	r := begin(b)
	for range rounds {
		for _, thin := range []bool{false, true} {
			flag := fmt.Sprint("--thin=", thin)
			c := newCluster(b, flag)
			c.measurePools(r, flag+": ")
			must(b, c.Stop())
		}
	}
}

func BenchmarkThinPoolsSpace(b *testing.B) {
	r := begin(b)
	var pools [2][]string
	var empty [2]float64
	flags := []string{"--thin=false", "--thin=true"}
	for i, flag := range flags {
		c := newCluster(b, flag)
		pools[i] = c.paths("d?/pool")
		empty[i] = allocated(b, pools[i]...)
		c.template("v", "16MiB")
	}
	time.Sleep(90 * time.Second) // a closed log keeps its space for a minute
	for i, flag := range flags {
		r.add(flag+": the log of an idle volume, KiB", (allocated(b, pools[i]...)-empty[i])/1024)
	}
}

func (c cluster) measurePools(r *report, kind string) {
	var g gateway
	r.time(kind+"create a volume", func() { c.graven("volume create v --size 1GiB") })
	r.time(kind+"serve it at once", func() { g = c.serve("v") })
	for _, size := range []string{"4k", "64k", "128k", "1m"} { // together less than one lap of the log
		w := g.fio("--rw=write --number_ios=150 --bs=" + size).Write
		r.add(kind+"write "+size+": p50, ms", w.p50())
		r.add(kind+"write "+size+": mean, ms", w.mean())
	}
	g.stop()
	r.time(kind+"serve it again", func() { g = c.serve("v") })
	c.graven("volume snapshot create v@s")
	g.stop()
	r.time(kind+"clone", func() { c.graven("volume create clone --from v@s") })
}
