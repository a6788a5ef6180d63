package agent

import (
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/gravenio/graven/rdmaio"
)

// metrics are the agent's Prometheus metrics. What is counted for each write or flush is an
// atomic integer, which a scrape reads.
type metrics struct {
	sessions atomic.Int64
	written  atomic.Uint64 // bytes
	flushes  atomic.Uint64
	lease    atomic.Bool

	lanes       atomic.Int64
	lanePosts   atomic.Uint64
	laneBytes   atomic.Uint64
	laneFlushes atomic.Uint64

	badBlocks uint64 // bytes; never changes

	syncs            prometheus.Histogram
	fences           prometheus.Counter
	renewals         prometheus.Counter
	renewalFailures  prometheus.Counter
	registerFailures prometheus.Counter
	refusals         *prometheus.CounterVec
	lanesRefused     prometheus.Counter
	recoveries       prometheus.Counter
	recovered        *prometheus.CounterVec
}

// The outcomes of a recovery.
const (
	recoveryDone    = "done"    // or there was nothing left to do
	recoveryYielded = "yielded" // to a writer, or because the agent was stopped
	recoveryFailed  = "failed"
)

// reasons maps kinds of errors to the label of refused Hellos; read-only.
var reasons = []struct {
	kind   error
	reason string
}{
	{rdmaio.ErrGrant, "grant"},
	{rdmaio.ErrFenced, "fenced"},
	{rdmaio.ErrUnknownLog, "unknown-log"},
	{rdmaio.ErrReplicaMissing, "replica-missing"},
	{rdmaio.ErrNoSpace, "no-space"},
	{rdmaio.ErrMedium, "medium"},
	{rdmaio.ErrLost, "leaving"},
}

func (m *metrics) refused(err error) {
	for _, row := range reasons {
		if errors.Is(err, row.kind) {
			m.refusals.WithLabelValues(row.reason).Inc()
			return
		}
	}
	m.refusals.WithLabelValues("other").Inc()
}

func counter(name, help string) prometheus.Counter {
	return prometheus.NewCounter(prometheus.CounterOpts{Name: "graven_agent_" + name, Help: help})
}

func newMetrics() *metrics {
	return &metrics{
		syncs: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "graven_agent_sync_seconds", Help: "Duration of syncs of the medium.",
			Buckets: prometheus.ExponentialBuckets(10e-6, 2, 20), // 10 us to 5 s
		}),
		fences:           counter("fences_total", "Replicas fenced."),
		renewals:         counter("renewals_total", "Successful heartbeats."),
		renewalFailures:  counter("renewal_failures_total", "Failed heartbeats."),
		registerFailures: counter("register_failures_total", "Failed registrations."),
		refusals: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "graven_agent_refused_hellos_total", Help: "Sessions refused, by reason.",
		}, []string{"reason"}),
		lanesRefused: counter("refused_lanes_total", "Requests for an RDMA lane that were refused; the writer then uses TCP, unless it requires RDMA."),
		recoveries:   counter("recoveries_started_total", "Recoveries started of logs without a writer."),
		recovered: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "graven_agent_recoveries_ended_total", Help: "Recoveries ended, by outcome: done, yielded (to a writer, or because the agent was stopped) or failed.",
		}, []string{"outcome"}),
	}
}

// register registers the metrics. The pool must be open.
func (m *metrics) register(a *Agent) error {
	number := func(name, help string, f func() float64) prometheus.Collector {
		return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "graven_agent_" + name, Help: help}, f)
	}
	total := func(name, help string, v *atomic.Uint64) prometheus.Collector {
		return prometheus.NewCounterFunc(prometheus.CounterOpts{Name: "graven_agent_" + name, Help: help},
			func() float64 { return float64(v.Load()) })
	}
	all := []prometheus.Collector{
		m.syncs, m.fences, m.renewals, m.renewalFailures, m.registerFailures, m.refusals, m.lanesRefused, m.recoveries, m.recovered,
		total("written_bytes_total", "Bytes written into replicas.", &m.written),
		total("flushes_total", "Flushes acknowledged.", &m.flushes),
		number("lanes", "Open sessions whose writer uses RDMA.", func() float64 { return float64(m.lanes.Load()) }),
		total("lane_posts_total", "Writes received by RDMA and persisted.", &m.lanePosts),
		total("lane_bytes_total", "Bytes written into replicas by RDMA.", &m.laneBytes),
		total("lane_flushes_total", "Flushes of writes received by RDMA; one flush may cover several writes.", &m.laneFlushes),
		number("sessions", "Open sessions.", func() float64 { return float64(m.sessions.Load()) }),
		number("lease", "1 while the daemon is registered.", func() float64 { return truth(m.lease.Load()) }),
		number("recovering", "1 while a log without a writer is being recovered.", func() float64 { return truth(a.recoveries.busy()) }),
		number("free_bytes", "Free space for new replicas, in the pool and on its file system.", func() float64 { return float64(a.free()) }),
		number("capacity_bytes", "Space in the pool for replicas, used and free.", func() float64 { return float64(a.pool.Free().Total) }),
		number("thin_used_bytes", "Space that the open logs and the untrimmed records of a thin pool need; 0 for another pool.", func() float64 {
			return float64(thinner{a}.usage().Used)
		}),
		number("thin_limit_bytes", "Space that a thin pool can take, within its size and on its file system; 0 for another pool.", func() float64 {
			return float64(thinner{a}.usage().Limit)
		}),
		number("replicas", "Replicas in the pool.", func() float64 { return float64(len(a.pool.Replicas())) }),
		number("unwritten_bytes", "Bytes still to be written of replicas that are being created.", func() float64 { return float64(a.catalog.unwritten()) }),
		number("damaged_replicas", "Replicas known to be damaged.", func() float64 { return float64(a.damaged()) }),
		number("bad_block_bytes", "Bad blocks of the pool's device, as the kernel reported them when the agent started.", func() float64 { return float64(m.badBlocks) }),
		total("scrub_read_bytes_total", "Bytes read by scrubs.", &a.scrubs.bytes),
		total("scrub_records_total", "Intact records read by scrubs.", &a.scrubs.records),
		total("scrub_runs_total", "Complete scrubs of the pool.", &a.scrubs.runs),
		total("scrub_damage_total", "Damage found by scrubs: replicas, headers, and copies of the pool's metadata; counted again by each scrub.", &a.scrubs.damage),
		total("scrub_healed_total", "Headers and copies of the pool's metadata that scrubs have repaired.", &a.scrubs.healed),
		number("scrub_age_seconds", "Time since the last complete scrub, or since the agent started.", func() float64 { return a.scrubs.age().Seconds() }),
		number("read_only", "1 when the medium has failed.", func() float64 { return truth(a.pool.Failure() != nil) }),
	}
	if expires := a.opts.CertificateExpires; expires != nil {
		all = append(all, number("certificate_expires_timestamp_seconds", "When this daemon's certificate expires, in seconds since 1970.",
			func() float64 { return float64(expires().Unix()) }))
	}
	if a.store != nil {
		all = append(all, a.store.metrics(number)...)
	}
	if a.opts.PublishMetrics != nil {
		all = append(all, a.opts.PublishMetrics)
	}
	for _, c := range all {
		if err := a.opts.Registry.Register(c); err != nil {
			return fmt.Errorf("agent: Registry: %w", err)
		}
	}
	return nil
}

func truth(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
