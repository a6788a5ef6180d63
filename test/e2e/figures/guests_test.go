package figures

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

const (
	anywhere  = "--norandommap --random_generator=tausworthe64 --time_based"
	lightLoad = "--rw=randrw --bs=8k --iodepth=1 --rate_process=poisson " + anywhere
)

// BenchmarkGuests is a hypervisor's day: guests that each do a little, then all at once, and a little again.
func BenchmarkGuests(b *testing.B) {
	const light = lightLoad + " --rate_iops=10,10 --runtime=60"
	r, f := begin(b), newGuests(b, "8GiB")
	f.grow(24, "--size 48MiB")
	f.measure(r, "light", light)
	f.measure(r, "storm of writes", "--rw=randwrite --bs=64k --iodepth=4 --runtime=30 "+anywhere)
	f.measure(r, "storm of reads", "--rw=randread --bs=4k --iodepth=4 --runtime=6")
	f.measure(r, "light again", light)
}

// BenchmarkLightGuests shows how the cost grows with the number of guests. Their load is so light that two CPUs carry
// the largest number.
func BenchmarkLightGuests(b *testing.B) {
	r, f := begin(b), newGuests(b, "16GiB", "--thin")
	for _, n := range []int{25, 50, 100, 200} {
		f.grow(n, "--size 4MiB --capacity 64MiB")
		f.measure(r, fmt.Sprint(n, " guests"), lightLoad+" --rate_iops=1,1 --runtime=40")
	}
}

// guests is a cluster with a gateway for each guest.
type guests struct {
	cluster
	gateways []gateway
}

func newGuests(b *testing.B, pool string, flags ...string) *guests {
	b.Helper()
	return &guests{cluster: newCluster(b, append(flags, "--pool-size", pool)...)}
}

// grow adds full volumes until there are n, and waits until their gateways have stored and released that data.
func (f *guests) grow(n int, flags string) {
	f.b.Helper()
	first := len(f.gateways)
	for i := first; i < n; i++ {
		f.graven("volume create g%d %s", i, flags)
		f.gateways = append(f.gateways, f.serve(fmt.Sprint("g", i)))
	}
	f.runAll(f.gateways[first:], "--rw=write --bs=1m", func() {})
	time.Sleep(45 * time.Second)
}

// runAll runs a job of fio on each gateway, and calls sample each second meanwhile.
func (f *guests) runAll(on []gateway, options string, sample func()) load {
	f.b.Helper()
	var jobs []string
	for _, g := range on {
		jobs = append(jobs, "--name=load --uri="+g.uri)
	}
	p := f.exec("fio --thread --ioengine=nbd --randrepeat=0 --lat_percentiles=1 --group_reporting "+
		"--output-format=json %s %s", options, strings.Join(jobs, " "))
	for begun := time.Now(); time.Since(begun) < patience; sample() {
		select {
		case <-p.Done():
			return on[0].result(finish(f.b, p))
		case <-time.After(time.Second):
		}
	}
	f.b.Fatalf("fio does not end:\n%s", p.Stderr())
	return load{}
}

// measure reports a load, with the CPU time and the memory of all of Graven's processes.
func (f *guests) measure(r *report, name, options string) {
	f.b.Helper()
	pids := slices.Concat(f.agents(), []int{f.Process.PID()})
	for _, g := range f.gateways {
		pids = append(pids, g.PID())
	}
	begun, cpu, peak := time.Now(), cpuSeconds(f.b, pids...), 0.0
	l := f.runAll(f.gateways, options, func() {
		peak = max(peak, counter(f.b, "status", "RssAnon", pids...)+counter(f.b, "status", "RssShmem", pids...))
	})
	r.add(name+": IOPS", l.Read.IOPS+l.Write.IOPS)
	r.add(name+": p99, ms", max(l.Read.p99(), l.Write.p99()))
	r.add(name+": cores", (cpuSeconds(f.b, pids...)-cpu)/time.Since(begun).Seconds())
	r.add(name+": memory, MiB", peak/1024)
}
