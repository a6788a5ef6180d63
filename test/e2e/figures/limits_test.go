package figures

import (
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"
)

var (
	lasts = flag.Duration("fio-time", 10*time.Second, "time of each run of fio in the benchmarks of limits")
	other = flag.String("other", "", "another build of graven, whose gateway BenchmarkUnlimited measures, too")
)

const randomReads = "--rw=randread --bs=4k --norandommap"

func timed() string {
	return fmt.Sprintf("--time_based --ramp_time=1s --runtime=%dms", lasts.Milliseconds())
}

// A noisy guest gets several limits while it is served, and its neighbour has none.
func BenchmarkLimits(b *testing.B) {
	r, c := begin(b), newCluster(b)
	c.template("noisy", "256MiB")
	c.template("neighbour", "256MiB")
	noisy, neighbour := c.serve("noisy"), c.serve("neighbour")
	for _, run := range []struct{ name, iops, bandwidth, load string }{
		{"no limit, 4 KiB writes", "none", "none", randomWrites + " --iodepth=32"},
		{"500 IOPS, 4 KiB writes", "500", "none", randomWrites + " --iodepth=32"},
		{"2000 IOPS, 4 KiB reads, one at a time", "2000", "none", randomReads},
		{"20 MiB/s, 1 MiB writes", "none", "20MiB", fill},
	} {
		c.graven("volume set noisy --iops %s --bandwidth %s", run.iops, run.bandwidth)
		for range rounds {
			p := noisy.startFio(run.load, timed())
			quiet := neighbour.fio(randomWrites, timed()).Write
			loud := noisy.result(finish(b, p))
			r.add(run.name+": IOPS", loud.Read.IOPS+loud.Write.IOPS)
			r.add(run.name+": MiB/s", (loud.Read.Rate+loud.Write.Rate)/mib)
			r.add(run.name+": the neighbour's IOPS", quiet.IOPS)
			r.add(run.name+": the neighbour's p99, ms", quiet.p99())
		}
	}
}

// The gateways of two builds take turns, each time on a new volume without limits.
func BenchmarkUnlimited(b *testing.B) {
	r, c := begin(b), newCluster(b)
	programs := []string{"graven"}
	if *other != "" {
		programs = append(programs, *other)
	}
	for range 2 * rounds {
		for _, program := range programs {
			c.template("v", "256MiB")
			h := c.host
			h.program = program
			g := h.serve("v")
			g.fio("--rw=read --bs=1m --loops=2") // into the page cache
			r.add("cached reads at depth 32, IOPS: "+program, g.fio(randomReads, "--iodepth=32", timed()).Read.IOPS)
			r.add("writes at depth 32, IOPS: "+program, g.fio(randomWrites, "--iodepth=32", timed()).Write.IOPS)
			g.stop()
			c.graven("volume rm v --snapshots --yes")
		}
		slices.Reverse(programs)
	}
}
