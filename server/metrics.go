package server

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
)

// metrics holds the server's metrics.
type metrics struct {
	registry *prometheus.Registry
	requests *prometheus.CounterVec
	seconds  *prometheus.HistogramVec
	streams  prometheus.Gauge

	audits    *prometheus.CounterVec
	unaudited prometheus.Counter
}

func newMetrics(reg *prometheus.Registry, cluster ...prometheus.Collector) (*metrics, error) {
	m := &metrics{
		registry: reg,
		requests: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "graven_http_requests_total",
			Help: "Answered requests, by path in the API contract, method and status.",
		}, []string{"route", "method", "status"}),
		seconds: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name:    "graven_http_request_seconds",
			Help:    "Time to answer a request, without event streams and gateways that wait for tasks.",
			Buckets: prometheus.ExponentialBuckets(0.0005, 2, 15),
		}, []string{"route", "method"}),
		streams: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "graven_event_streams",
			Help: "Open event streams.",
		}),
		audits: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "graven_audit_records_total",
			Help: "Records in the audit log, by operation in the API contract and outcome.",
		}, []string{"operation", "outcome"}),
		unaudited: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "graven_audit_refusals_left_out_total",
			Help: "Refused requests without an audit record, because their host had too many refusals.",
		}),
	}
	for _, c := range append(cluster, m.requests, m.seconds, m.streams, m.audits, m.unaudited, collectors.NewGoCollector()) {
		if err := reg.Register(c); err != nil && !is[prometheus.AlreadyRegisteredError](err) {
			return nil, fmt.Errorf("server: register metrics: %w", err)
		}
	}
	return m, nil
}

// watchCertificate registers the metric with the expiry time of the server's certificate.
func (s *Server) watchCertificate(reg *prometheus.Registry) error {
	if s.o.Identities == nil || s.o.Identities.TLS == nil {
		return nil
	}
	expires := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "graven_certificate_expires_timestamp_seconds",
		Help: "Expiry time of this server's certificate, in seconds since 1970.",
	}, func() float64 { return float64(s.o.Identities.TLS.Expiry().At.Unix()) })
	if err := reg.Register(expires); err != nil && !is[prometheus.AlreadyRegisteredError](err) {
		return fmt.Errorf("server: register metrics: %w", err)
	}
	return nil
}

func (m *metrics) handler() http.Handler {
	return promhttp.HandlerFor(m.registry, promhttp.HandlerOpts{})
}

// observe counts and times a request. All paths that are not in the contract share one
// label value, and so do all unusual methods, which limits the number of series.
func (m *metrics) observe(method, route string, status int, took time.Duration) {
	switch method {
	case http.MethodGet, http.MethodHead, http.MethodOptions, http.MethodPut, http.MethodPost, http.MethodDelete:
	default:
		method = "other"
	}
	if route == "" {
		route = "none"
	}
	m.requests.WithLabelValues(route, method, strconv.Itoa(status)).Inc()
	if !slices.Contains([]string{eventsPath, snapshotTasksPath, hostsPath, publicationReportPath, proxyPath}, route) {
		m.seconds.WithLabelValues(route, method).Observe(took.Seconds())
	}
}

// viewCollector computes metrics from the store's view whenever they are scraped.
type viewCollector struct {
	store                        *store.Store
	snapshots                    *snapshots
	lag, revision, daemons, logs *prometheus.Desc
	operators, paused, braked    *prometheus.Desc
	journal, coalesced, trimmed  *prometheus.Desc
	copies, disks, damaged       *prometheus.Desc
}

func newViewCollector(st *store.Store, p *snapshots) *viewCollector {
	return &viewCollector{
		store:     st,
		snapshots: p,
		lag:       prometheus.NewDesc("graven_view_lag_seconds", "Maximum age of the server's view of etcd's data, in seconds.", nil, nil),
		revision:  prometheus.NewDesc("graven_view_revision", "etcd revision that the server's view has reached.", nil, nil),
		daemons:   prometheus.NewDesc("graven_daemons", "Daemons by state.", []string{"state"}, nil),
		logs:      prometheus.NewDesc("graven_logs", "Logs by state.", []string{"state"}, nil),

		operators: prometheus.NewDesc("graven_operators", "Listed tasks, by kind and state.", []string{"kind", "state"}, nil),
		paused:    prometheus.NewDesc("graven_operators_paused", "1 while an operator has paused the scheduling of tasks.", nil, nil),
		braked:    prometheus.NewDesc("graven_operators_braked", "1 while the safety limit stops new tasks because too many daemons are down.", nil, nil),
		journal:   prometheus.NewDesc("graven_journal_entries", "Entries in the journal, by kind.", []string{"kind"}, nil),
		coalesced: prometheus.NewDesc("graven_journal_refusals_coalesced_total",
			"Refusals that this server added to the count of an existing journal entry.", nil, nil),
		trimmed: prometheus.NewDesc("graven_journal_trimmed_total",
			"Journal entries that this server removed because there were too many of their kind.", nil, nil),

		copies:  prometheus.NewDesc("graven_volume_copies", "Copies of volumes on daemons' disks, by state and whether they are complete.", []string{"state", "complete"}, nil),
		disks:   prometheus.NewDesc("graven_volume_disk_bytes", "Space for copies of volumes on the daemons' disks that can be used now: size, used and free.", []string{"kind"}, nil),
		damaged: prometheus.NewDesc("graven_volume_damaged_objects", "Damaged objects on the daemons' disks, as last reported.", nil, nil),
	}
}

// Describe implements prometheus.Collector.
func (c *viewCollector) Describe(out chan<- *prometheus.Desc) {
	out <- c.lag
	out <- c.revision
	out <- c.daemons
	out <- c.logs
	out <- c.operators
	out <- c.paused
	out <- c.braked
	out <- c.journal
	out <- c.coalesced
	out <- c.trimmed
	out <- c.copies
	out <- c.disks
	out <- c.damaged
}

// Collect implements prometheus.Collector.
func (c *viewCollector) Collect(out chan<- prometheus.Metric) {
	view := c.store.View()
	gauge := func(d *prometheus.Desc, v float64, labels ...string) {
		out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, labels...)
	}
	gauge(c.lag, view.Lag().Seconds())
	gauge(c.revision, float64(view.Revision()))
	all := c.snapshots.of(view)
	for state, n := range all.daemons {
		gauge(c.daemons, float64(n), string(state))
	}
	for state, n := range all.logs {
		gauge(c.logs, float64(n), string(state))
	}
	ops := view.CountOperators()
	for state, n := range map[openapi.OperatorState]int{openapi.OperatorPlanned: all.removals.Planned, openapi.OperatorRunning: all.removals.Running} {
		if n > 0 {
			ops[store.OperatorSort{Kind: string(store.OperatorRemoveReplica), State: string(state)}] = n
		}
	}
	for o, n := range ops {
		gauge(c.operators, float64(n), o.Kind, o.State)
	}
	set, _ := view.OperatorSettings()
	gauge(c.paused, oneIf(set.Paused))
	gauge(c.braked, oneIf(view.Brake() != ""))
	for kind, n := range view.JournalCounts() {
		gauge(c.journal, float64(n), string(kind))
	}
	volumes := view.CountDisks()
	for sort, n := range volumes.Copies {
		gauge(c.copies, float64(n), string(sort.State), strconv.FormatBool(sort.Complete))
	}
	for kind, n := range map[string]int64{"size": volumes.SizeBytes, "used": volumes.UsedBytes, "free": volumes.FreeBytes} {
		gauge(c.disks, float64(n), kind)
	}
	gauge(c.damaged, float64(volumes.Damaged))
	stats := c.store.JournalStats()
	out <- prometheus.MustNewConstMetric(c.coalesced, prometheus.CounterValue, float64(stats.Coalesced))
	out <- prometheus.MustNewConstMetric(c.trimmed, prometheus.CounterValue, float64(stats.Trimmed))
}

func oneIf(yes bool) float64 {
	if yes {
		return 1
	}
	return 0
}
