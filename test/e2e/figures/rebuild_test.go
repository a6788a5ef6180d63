package figures

import (
	"fmt"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/e2e"
)

const lightGuest = "--rw=randrw --bs=4k --rate_iops=50"

func BenchmarkRebuild(b *testing.B) {
	for _, hosts := range []int{3, 8} {
		b.Run(fmt.Sprint(hosts, "-hosts"), func(b *testing.B) { measureRebuild(b, hosts, "20mbit") })
	}
	b.Run("fast-links", func(b *testing.B) { measureRebuild(b, 3, "10gbit") })
}

func measureRebuild(b *testing.B, hosts int, rate string) {
	r := begin(b)
	n, g := newFilledNetwork(b, hosts, hosts-1, 215*hosts/(hosts-1))
	lost := n.nodes[hosts-1]
	n.limit(rate)
	r.tails("before", g.fio(lightGuest, "--time_based --runtime=10"))
	bytes := lost.storedBytes()
	if n.settled(lost.id) {
		b.Fatalf("%s has no copy to lose", lost.id)
	}
	lost.agent.Send(b, syscall.SIGKILL)
	n.until(func() bool {
		return e2e.Decoded[openapi.Daemon](b, n.graven("daemon show %s -o json", lost.id)).State == openapi.DaemonDown
	})
	r.tails("during", g.fioDuring(lightGuest, func() {
		begun := time.Now()
		n.graven("daemon rm %s --lost", lost.id)
		n.until(func() bool { return n.settled(lost.id) })
		r.add("lost, MiB", bytes/mib)
		r.add("rebuild, MiB/s", bytes/mib/time.Since(begun).Seconds())
	}))
}

func BenchmarkBalance(b *testing.B) {
	r := begin(b)
	n, g := newFilledNetwork(b, 3, 3, 300)
	r.tails("before", g.fio(lightGuest, "--time_based --runtime=10"))
	added := n.add("1GiB")
	n.graven("operator limits --grace 10s")
	n.until(func() bool { return added.storedBytes() > mib })
	r.tails("during", g.fioDuring(lightGuest, func() {
		r.time("balance", func() { n.until(func() bool { return n.imbalance() <= 0.05*1024*mib && n.settled("") }) })
	}))
	r.add("on the new host, MiB", added.storedBytes()/mib)
}

// newFilledNetwork has disks of 1 GiB. Its first hosts serve one full volume each; it returns the first gateway.
func newFilledNetwork(b *testing.B, hosts, volumes, sizeMiB int) (*network, gateway) {
	b.Helper()
	n := newNetwork(b)
	for range hosts {
		n.add("1GiB")
	}
	var gateways []gateway
	for _, h := range n.nodes[:volumes] {
		g := h.volume(sizeMiB)
		g.fio(fill, "--rate=48m")
		gateways = append(gateways, g)
	}
	return n, gateways[0]
}

// settled reports whether each part has exactly two copies, which are complete and not on the lost daemon.
func (n *network) settled(lost string) bool {
	n.b.Helper()
	for _, listed := range e2e.Decoded[openapi.VolumeList](n.b, n.graven("volume ls -o json")).Items {
		v := e2e.Decoded[openapi.Volume](n.b, n.graven("volume show %s -o json", listed.Name))
		if len(v.Parts) == 0 {
			v.Parts = []openapi.VolumePart{{Copies: v.Copies}}
		}
		for _, p := range v.Parts {
			if len(p.Copies) != 2 || slices.ContainsFunc(p.Copies, func(c openapi.VolumeCopy) bool { return !c.Complete || c.DaemonID == lost }) {
				return false
			}
		}
	}
	return true
}

// imbalance returns the largest distance of a disk's bytes from the mean.
func (n *network) imbalance() float64 {
	stored, mean := make([]float64, len(n.nodes)), 0.0
	for i, h := range n.nodes {
		stored[i] = h.storedBytes()
		mean += stored[i] / float64(len(stored))
	}
	return max(slices.Max(stored)-mean, mean-slices.Min(stored))
}
