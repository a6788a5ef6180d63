package figures

import (
	"fmt"
	"strings"
	"syscall"

	"github.com/gravenio/graven/test/e2e"
)

const (
	fill         = "--rw=write --bs=1m --iodepth=4"
	randomWrites = "--rw=randwrite --bs=4k --norandommap --random_generator=tausworthe64"
)

// load is the result of a run of fio.
type load struct {
	Error       int
	Read, Write requests
}

type requests struct {
	IOPS    float64
	Bytes   float64 `json:"io_bytes"`
	Rate    float64 `json:"bw_bytes"`
	Latency struct {
		Max, Mean  float64
		Percentile map[string]float64
	} `json:"lat_ns"`
}

// The latencies are in milliseconds.
func (r requests) p50() float64     { return r.Latency.Percentile["50.000000"] / 1e6 }
func (r requests) p99() float64     { return r.Latency.Percentile["99.000000"] / 1e6 }
func (r requests) mean() float64    { return r.Latency.Mean / 1e6 }
func (r requests) longest() float64 { return r.Latency.Max / 1e6 }

func (g gateway) startFio(options ...string) *e2e.Process {
	g.b.Helper()
	return host{b: g.b}.exec("fio --name=load --thread --ioengine=nbd --uri=%s --randrepeat=0 --lat_percentiles=1 --output-format=json %s", g.uri, strings.Join(options, " "))
}

func (g gateway) fio(options ...string) load {
	g.b.Helper()
	return g.result(finish(g.b, g.startFio(options...)))
}

// fioDuring runs fio until f returns.
func (g gateway) fioDuring(options string, f func()) load {
	g.b.Helper()
	p := g.startFio(options, "--time_based --runtime=1h")
	f()
	p.Send(g.b, syscall.SIGINT)
	p.Exit(g.b) // the signal sets the status, so only the result can show an error
	return g.result(p.Stdout())
}

func (g gateway) result(out string) load {
	g.b.Helper()
	jobs := e2e.Decoded[struct{ Jobs []load }](g.b, out[max(0, strings.Index(out, "{")):]).Jobs
	if len(jobs) != 1 || jobs[0].Error != 0 || jobs[0].Read.Bytes+jobs[0].Write.Bytes == 0 {
		g.b.Fatalf("fio has failed, or has sent no request:\n%s\n%s", out, g.Stderr())
	}
	return jobs[0]
}

// pattern is a kind of requests, in fio's words.
type pattern struct {
	rw, size string
	depth    int
}

func (p pattern) String() string { return fmt.Sprintf("%s %s at depth %d", p.rw, p.size, p.depth) }

// iops measures a pattern for 2 s.
func (g gateway) iops(p pattern) float64 {
	g.b.Helper()
	l := g.fio(fmt.Sprintf("--rw=%s --bs=%s --iodepth=%d --time_based --runtime=2", p.rw, p.size, p.depth))
	return l.Read.IOPS + l.Write.IOPS
}
