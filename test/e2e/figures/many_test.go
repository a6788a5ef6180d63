package figures

import (
	"fmt"
	"testing"
	"time"

	"github.com/gravenio/graven/test/e2e"
)

func BenchmarkIdleGateways(b *testing.B) {
	r, c := begin(b), newCluster(b, "--thin", "--pool-size", "8GiB")
	var pids []int
	for i := range 100 {
		c.graven("volume create v%d --size 1GiB --capacity 64MiB", i)
		pids = append(pids, c.serve(fmt.Sprint("v", i)).PID())
	}
	c.measureCPU(r, pids...)
}

func BenchmarkThousandsOfVolumes(b *testing.B) {
	const volumes, batch, clients = 4000, 500, 3
	r, c := begin(b), newCluster(b, "--thin")
	for first := 0; first < volumes; first += batch {
		r.time(fmt.Sprintf("create volumes %d to %d", first+1, first+batch), func() {
			var running []*e2e.Process
			for i := range batch + clients {
				if i >= clients {
					finish(b, running[i-clients])
				}
				if i < batch {
					running = append(running, c.start("volume create v%d --size 1GiB", first+i))
				}
			}
		})
	}
	r.add("etcd's file, MiB", allocated(b, c.paths("etcd/data/member/snap/db")...)/mib)
	g := c.serve("v0")
	g.fioDuring(randomWrites+" --rate_iops=2", func() { c.measureCPU(r, g.PID()) })
}

// measureCPU lets the cluster settle, and then counts the CPU time of its processes.
func (c cluster) measureCPU(r *report, gateways ...int) {
	const period = 20 * time.Second
	time.Sleep(period)
	sample := func() []float64 {
		return []float64{cpuSeconds(c.b, gateways...), cpuSeconds(c.b, c.Process.PID()), cpuSeconds(c.b, c.agents()...)}
	}
	before := sample()
	time.Sleep(period)
	after := sample()
	for i, name := range []string{"gateways", "server and etcd", "agents"} {
		r.add(name+", % of a core", 100*(after[i]-before[i])/period.Seconds())
	}
}
