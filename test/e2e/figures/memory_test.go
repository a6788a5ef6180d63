package figures

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"
)

var cgroup = flag.String("cgroup", "/sys/fs/cgroup", "the `folder` in which BenchmarkMemoryLimits creates a memory cgroup")

func BenchmarkGatewayMemory(b *testing.B) {
	r, c := begin(b), newCluster(b, "--pool-size", "8GiB", "--thin")
	for _, v := range []struct{ size, writes string }{{"1TiB", "2560m"}, {"16TiB", "500m"}} {
		c.graven("volume create v --size %s", v.size)
		g := c.serve("v")
		g.fio(randomWrites, "--iodepth=32 --io_size="+v.writes)
		r.add(v.size+": peak RSS, MiB", counter(b, "status", "VmHWM", g.PID())/1024)
		g.stop()
		c.graven("volume rm v --yes")
	}
	var pids []int
	for i := range 20 {
		c.graven("volume create v%d --size 100MiB", i)
		g := c.serve(fmt.Sprint("v", i))
		g.fio(fill, "--loops=4")
		pids = append(pids, g.PID())
	}
	time.Sleep(time.Minute)
	for _, key := range []string{"Pss", "Rss"} {
		r.add("20 gateways after a minute: "+key+", MiB", counter(b, "smaps_rollup", key, pids...)/1024)
	}
}

func BenchmarkMemoryLimits(b *testing.B) {
	r, c := begin(b), newCluster(b)
	c.template("v", "512MiB")
	for range rounds {
		for _, limit := range []int{1024, 224, 96} {
			g := c.limited(limit * mib).serve("v")
			r.add(fmt.Sprintf("limit of %d MiB: writes, MiB/s", limit), g.fio(fill).Write.Rate/mib)
			g.stop()
		}
	}
}

// limited returns a host whose processes run in a new memory cgroup.
func (h host) limited(bytes int) host {
	h.b.Helper()
	dir, err := os.MkdirTemp(*cgroup, "graven-")
	must(h.b, err)
	h.b.Cleanup(func() { must(h.b, os.Remove(dir)) })
	for _, name := range []string{"memory.max", "memory.limit_in_bytes"} {
		file := filepath.Join(dir, name)
		if _, err := os.Stat(file); err == nil {
			must(h.b, os.WriteFile(file, fmt.Append(nil, bytes), 0))
			h.enter = []string{"sh", "-c", `echo $$ >"$0"/cgroup.procs && exec "$@"`, dir}
			return h
		}
	}
	h.b.Fatalf("-cgroup %s has no memory controller: name another folder, such as /sys/fs/cgroup/memory", *cgroup)
	return h
}
