package figures

import "testing"

func BenchmarkNetworkTraffic(b *testing.B) {
	b.Run("local", func(b *testing.B) { measureTraffic(b, "8GiB", "8GiB", "") })
	b.Run("remote", func(b *testing.B) { measureTraffic(b, "", "8GiB", "8GiB") })
}

// measureTraffic runs the gateway on the first host. The volume is too large for garbage collection to begin.
func measureTraffic(b *testing.B, disks ...string) {
	r, n := begin(b), newNetwork(b)
	var agents []int
	for _, size := range disks {
		agents = append(agents, n.add(size).agent.PID())
	}
	h := n.nodes[0]
	for range rounds {
		for _, v := range []struct{ rate, size string }{{"250mbit", "4k"}, {"250mbit", "64k"}, {"1gbit", "64k"}} {
			n.limit(v.rate)
			g, load := h.volume(16<<10), "--rw=randwrite --iodepth=32 --time_based --bs="+v.size
			pids := append([]int{g.PID()}, agents...)
			g.fio(load, "--runtime=8")
			sent, cpu := h.sentBytes(), cpuSeconds(b, pids...)
			w, name := g.fio(load, "--runtime=14").Write, v.rate+", "+v.size
			r.add(name+": MB/s", w.Rate/1e6)
			r.add(name+": bytes sent for a byte written", (h.sentBytes()-sent)/w.Bytes)
			r.add(name+": CPU for 1 MB, ms", 1000*(cpuSeconds(b, pids...)-cpu)/(w.Bytes/1e6))
			g.stop()
			h.graven("volume rm %s --yes", h.id)
		}
	}
}
