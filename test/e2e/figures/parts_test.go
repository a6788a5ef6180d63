package figures

import (
	"errors"
	"fmt"
	"os"
	"testing"
)

// Volumes with one part and with about 64 parts take turns, each in a new cluster of six hosts.
func BenchmarkManyParts(b *testing.B) {
	r := begin(b)
	for range rounds {
		measureParts(b, r, "16TiB", 0)
		measureParts(b, r, "14MiB", 60)
	}
}

func measureParts(b *testing.B, r *report, partSize string, leastParts int) {
	const checked = "--rw=write --bs=256k --iodepth=4 --verify=crc32c --verify_state_save=0"
	c, name := newCluster(b, "--daemons", "6", "--part-size", partSize), "parts of "+partSize
	c.graven("operator limits --max-imbalance 100")
	c.graven("volume create v --size 1GiB --capacity 128MiB")
	h := c.remote()
	g := h.serve("v")
	g.fio(checked, "--do_verify=0 --rate=48m")
	g.stop()
	parts := len(c.Volume("v").Parts)
	if parts < leastParts {
		b.Errorf("only %d parts", parts)
	}
	r.add(name, float64(max(1, parts)))
	r.time(name+": first read", func() {
		g = h.serve("v")
		g.fio(checked, "--verify_only --size=256k")
	})
	for _, p := range []pattern{
		{"randread", "4k", 1}, {"randread", "4k", 16}, {"read", "1m", 4}, {"randwrite", "4k", 16}, {"write", "1m", 4},
	} {
		r.add(fmt.Sprintf("%s: %v, IOPS", name, p), g.iops(p))
	}
	g.stop()
	must(b, errors.Join(c.Stop(), os.RemoveAll(c.Data)))
}
