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

// BenchmarkFirstLap compares what a thin pool saves at a new volume's first open with what it costs a guest that writes
// one lap of the log. The two kinds take turns, so that other work of the machine meets both.
func BenchmarkFirstLap(b *testing.B) {
	r := begin(b)
	kinds := []string{"--thin=false", "--thin=true"}
	clusters := []cluster{newCluster(b, kinds[0]), newCluster(b, kinds[1])}
	for round := range 5 {
		for _, size := range []string{"4k", "64k"} {
			var open, lap [2]float64
			for _, i := range []int{round % 2, 1 - round%2} {
				open[i], lap[i] = clusters[i].firstLap(fmt.Sprint("v", round, "-", size), size)
			}
			for i, kind := range kinds {
				r.add(kind+": serve a new volume, s", open[i])
				r.add(kind+": first lap in writes of "+size+", s", lap[i])
			}
			r.add("thin saves at the open, s", open[0]-open[1])
			r.add("thin costs in writes of "+size+", s", lap[1]-lap[0])
		}
	}
}

// firstLap returns the seconds until a new volume is served, and those that a guest takes to write its log's capacity.
func (c cluster) firstLap(name, size string) (open, lap float64) {
	c.graven("volume create %s --size 64MiB --capacity 64MiB", name)
	begun := time.Now()
	g := c.serve(name)
	open = time.Since(begun).Seconds()
	w := g.fio("--rw=write --size=64m --bs=" + size).Write
	g.stop()
	c.graven("volume rm --yes %s", name)
	return open, w.Bytes / w.Rate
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
