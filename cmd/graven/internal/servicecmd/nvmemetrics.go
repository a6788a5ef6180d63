package servicecmd

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/gravenio/graven/volume/frontend/nvmetarget"
)

// NVMeMetrics exports the counts of an agent's target. The volumes' gateways count the hosts' commands.
type NVMeMetrics struct{ counts nvmetarget.Counts }

// Describe implements prometheus.Collector.
func (m *NVMeMetrics) Describe(to chan<- *prometheus.Desc) { prometheus.DescribeByCollect(m, to) }

// Collect implements prometheus.Collector.
func (m *NVMeMetrics) Collect(to chan<- prometheus.Metric) {
	const prefix = "graven_agent_nvme_"
	total := func(name, help string, n uint64) {
		desc := prometheus.NewDesc(prefix+name, help, nil, nil)
		to <- prometheus.MustNewConstMetric(desc, prometheus.CounterValue, float64(n))
	}
	total("activations_total", "Times that an NVMe host has begun to use its path through this agent.",
		m.counts.Activations.Load())
	total("failed_connections_total",
		"NVMe connections that were refused, or have ended with an error. The agent logs the reasons.",
		m.counts.Failures.Load())

	paths := prometheus.NewDesc(prefix+"paths", "Paths of NVMe hosts through this agent.", []string{"state"}, nil)
	for state, n := range m.counts.Paths() {
		to <- prometheus.MustNewConstMetric(paths, prometheus.GaugeValue, float64(n), state)
	}
}
