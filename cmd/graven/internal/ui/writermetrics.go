package ui

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"os/user"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/spf13/pflag"

	"github.com/gravenio/graven/agent"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/network/localuser"
	"github.com/gravenio/graven/rdmaio/verbs"
	"github.com/gravenio/graven/replog"
)

// writerMetrics are the metrics of a log's writer in this process.
type writerMetrics struct {
	w                       *replog.Writer
	commit, free, lag, rdma *prometheus.Desc
	phases, slowest         *prometheus.Desc
}

// NewWriterMetrics returns a collector for the writer.
func NewWriterMetrics(w *replog.Writer) *writerMetrics {
	log := prometheus.Labels{"log": w.Grant().Name}
	desc := func(name, help string, labels ...string) *prometheus.Desc {
		return prometheus.NewDesc("graven_writer_"+name, help, labels, log)
	}
	return &writerMetrics{
		w:       w,
		commit:  desc("commit_lsn", "Commit LSN of the log."),
		free:    desc("free_bytes", "Free space in the log."),
		lag:     desc("replica_lag_bytes", "Records that a replica has not acknowledged, in bytes.", "daemon", "replica"),
		phases:  desc("append_phase_seconds", "Time of the committed appends, by phase: queue (until a replica is sent the record), send, persist (until the first replica has it) and quorum (until the ack quorum has it).", "phase"),
		slowest: desc("slowest_append_seconds", "Time of the slowest appends so far, by phase; rank 1 is the slowest.", "rank", "phase"),
		rdma:    desc("replica_rdma", "1 if the replica is written by RDMA, 0 if by TCP; absent if it was never reached.", "daemon", "replica"),
	}
}

// Describe implements [prometheus.Collector].
func (m *writerMetrics) Describe(c chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{m.commit, m.free, m.lag, m.rdma, m.phases, m.slowest} {
		c <- d
	}
}

// Collect implements [prometheus.Collector].
func (m *writerMetrics) Collect(c chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, v float64, labels ...string) {
		c <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, labels...)
	}
	gauge(m.commit, float64(m.w.Commit()))
	gauge(m.free, float64(m.w.Free()))
	l := m.w.Latency()
	for _, p := range replog.Phases() {
		d := &l.Phases[p]
		c <- prometheus.MustNewConstHistogram(m.phases, d.Count, d.Sum.Seconds(), d.UpTo(), p.String())
		for i, s := range l.Slowest {
			gauge(m.slowest, s.Phases[p].Seconds(), strconv.Itoa(i+1), p.String())
		}
	}
	status := m.w.Status()
	for i, r := range m.w.Routes() { // in the order of status
		id := r.Replica.String()
		if i < len(status) && status[i].ID == r.Replica {
			gauge(m.lag, float64(status[i].Lag), r.Daemon, id)
		}
		switch r.Transport {
		case "":
		case string(verbs.Verbs):
			gauge(m.rdma, 1, r.Daemon, id)
		default:
			gauge(m.rdma, 0, r.Daemon, id)
		}
	}
}

// CheckMetricsAddress refuses an address that other machines can reach: these metrics have neither TLS
// nor authentication.
func CheckMetricsAddress(address string) error {
	if address == "" {
		return nil
	}
	host, _, err := net.SplitHostPort(address)
	if err != nil || !Loopback(host) {
		return fault.Invalidf("--metrics-listen is %q: must be HOST:PORT on this machine, such as 127.0.0.1:0", address)
	}
	return nil
}

// MetricsUserFlag adds --metrics-user. The process's group would give Prometheus far more than the metrics.
func (a *App) MetricsUserFlag(f *pflag.FlagSet) {
	f.StringVar(&a.metricsUser, "metrics-user", "",
		"another `USER` who may read the metrics, by name or number, such as prometheus")
}

// metricsReader returns the user of --metrics-user, or nil. An unknown user must not cost a guest its gateway.
func (a *App) metricsReader() *user.User {
	if a.metricsUser == "" {
		return nil
	}
	if uid, err := strconv.ParseUint(a.metricsUser, 10, 32); err == nil {
		return &user.User{Uid: fmt.Sprint(uid)}
	}
	u, err := user.Lookup(a.metricsUser)
	if err != nil {
		Note(a.Err, "warning: --metrics-user is %q, and this host has no such user; give the user's number",
			a.metricsUser)
	}
	return u
}

// ServeMetrics serves the metrics on /metrics until stop is called.
func (a *App) ServeMetrics(address string, metrics ...prometheus.Collector) (stop func(), err error) {
	if address == "" {
		return func() {}, nil
	}
	guard := localuser.Guard{Tell: localuser.TellHTTP, Advice: "name another user with --metrics-user"}
	guard.Also = a.metricsReader()
	registry := prometheus.NewRegistry()
	for _, m := range metrics {
		if err := registry.Register(m); err != nil {
			return nil, err
		}
	}
	ln, err := net.Listen("tcp", address)
	if err != nil {
		return nil, fmt.Errorf("serve metrics: %w; choose another address, or port 0 for a free one", err)
	}
	Note(a.Err, "metrics: http://%s/metrics", ln.Addr())
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{}))
	srv := &http.Server{Handler: agent.LocalOnly(mux), ReadTimeout: 5 * time.Second, WriteTimeout: time.Minute}
	done := make(chan error, 1)
	go func() { done <- srv.Serve(guard.Listener(ln)) }()
	return func() {
		_ = srv.Close()
		if err := <-done; !errors.Is(err, http.ErrServerClosed) {
			Note(a.Err, "metrics were not served any more: %v", err)
		}
	}, nil
}
