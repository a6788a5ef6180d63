package figures

import (
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/gravenio/graven/test/e2e"
)

func BenchmarkSlowCopy(b *testing.B) {
	r, c := begin(b), newCluster(b)
	c.template("v", "256MiB")
	remote := c.remote()
	for range rounds {
		for _, at := range c.Volume("v").Copies {
			g := remote.serve("v")
			pid, _ := c.Agent(at.DaemonID)
			l := g.fioDuring("--rw=randread --bs=4k --iodepth=4", func() {
				for begun := time.Now(); time.Since(begun) < 3*time.Second; {
					must(b, syscall.Kill(pid, syscall.SIGSTOP))
					time.Sleep(40 * time.Millisecond)
					must(b, syscall.Kill(pid, syscall.SIGCONT))
					time.Sleep(2 * time.Millisecond)
				}
			})
			r.add(at.DaemonID+" is slow: IOPS", l.Read.IOPS)
			r.add(at.DaemonID+" is slow: p99, ms", l.Read.p99())
			r.add(at.DaemonID+" is slow: longest read, ms", l.Read.longest())
			g.stop()
		}
	}
}

func BenchmarkReadCache(b *testing.B) {
	r, c := begin(b), newCluster(b, "--thin")
	c.template("template", "16MiB")
	remote, clones := c.remote(), make([]gateway, 20)
	for i := range clones {
		c.graven("volume create v%d --from template@s --capacity 64MiB", i)
	}
	for _, size := range []string{"4GiB", "0"} {
		newCache := func() string { return "--read-cache " + b.TempDir() + " --read-cache-size " + size }
		for _, load := range []struct {
			pattern string
			atOnce  int
		}{{"randread", 1}, {"randread", len(clones)}, {"read", len(clones)}} {
			for range rounds {
				cache := newCache()
				for i := range clones {
					clones[i] = remote.serve(fmt.Sprint("v", i), cache)
				}
				before := counter(b, "io", "wchar", c.agents()...)
				for i := 0; i < len(clones); i += load.atOnce {
					readTogether(b, clones[i:i+load.atOnce], load.pattern)
				}
				sent := counter(b, "io", "wchar", c.agents()...) - before
				r.add(fmt.Sprintf("cache of %s, %s, %d at once: sent, MiB", size, load.pattern, load.atOnce), sent/mib)
				for _, g := range clones {
					g.stop()
				}
			}
		}
		for range rounds {
			g := remote.serve("v0", newCache())
			for _, pass := range []string{"first", "second"} {
				r.add("cache of "+size+", "+pass+" read of a block: p50, µs", 1000*g.fio("--rw=randread --bs=4k").Read.p50())
			}
			g.stop()
		}
	}
}

// readTogether uses one fio, which starts its jobs at the same time.
func readTogether(b *testing.B, gateways []gateway, pattern string) {
	b.Helper()
	args := []string{"--thread", "--ioengine=nbd", "--randrepeat=0", "--bs=64k", "--rw=" + pattern}
	for _, g := range gateways {
		args = append(args, "--name=clone", "--uri="+g.uri)
	}
	e2e.Output(b, "fio", args...)
}
