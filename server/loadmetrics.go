package server

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/gravenio/graven/store"
)

// loadMetrics are the metrics of guests, their limits, and quotas.
type loadMetrics struct {
	requests, bytes, latency, throttled, iopsLimit, bytesLimit, quotaSize, quotaVolumes *prometheus.Desc

	all []*prometheus.Desc
}

func newLoadMetrics() *loadMetrics {
	m := &loadMetrics{}
	desc := func(name, help string, labels ...string) *prometheus.Desc {
		m.all = append(m.all, prometheus.NewDesc("graven_"+name, help, labels, nil))
		return m.all[len(m.all)-1]
	}
	m.requests = desc("volume_guest_requests_per_second",
		"Requests of a served volume's clients: read, or write with discards and zeroes.", "volume", "op")
	m.bytes = desc("volume_guest_bytes_per_second", "Bytes that the clients read or write in a second.", "volume", "op")
	m.latency = desc("volume_guest_request_seconds",
		"Mean time of a request, without the wait for a limit; absent without requests.", "volume", "op")
	m.throttled = desc("volume_guest_throttled_ratio",
		"Share of the time in which a request waited for a limit; absent without limits.", "volume")
	m.iopsLimit = desc("volume_limit_requests_per_second", "The volume's limit on IOPS, if it has one.", "volume")
	m.bytesLimit = desc("volume_limit_bytes_per_second", "The volume's limit on bandwidth, if it has one.", "volume")
	m.quotaSize = desc("quota_size_bytes",
		"Size of the volumes of an owner or a group with a quota: used, and limit.", "kind", "name", "type")
	m.quotaVolumes = desc("quota_volumes", "Number of these volumes: used, and limit.", "kind", "name", "type")
	return m
}

// collectVolume passes a volume's values to gauge, which adds the volume's label.
func (m *loadMetrics) collectVolume(v *store.Volume, gauge func(*prometheus.Desc, float64, ...string)) {
	if v.Limits.IOPS > 0 {
		gauge(m.iopsLimit, float64(v.Limits.IOPS))
	}
	if v.Limits.BytesPerSecond > 0 {
		gauge(m.bytesLimit, float64(v.Limits.BytesPerSecond))
	}
	if v.State != store.VolumeServed {
		return
	}
	operation := func(op string, requests, bytes float64, latency time.Duration) {
		gauge(m.requests, requests, op)
		gauge(m.bytes, bytes, op)
		if requests > 0 {
			gauge(m.latency, latency.Seconds(), op)
		}
	}
	operation("read", v.Guest.Reads, v.Guest.ReadBytes, v.Guest.ReadLatency)
	operation("write", v.Guest.Writes, v.Guest.WrittenBytes, v.Guest.WriteLatency)
	if v.Limits != (store.VolumeLimits{}) {
		gauge(m.throttled, v.Guest.Throttled)
	}
}

func (m *loadMetrics) collectQuotas(all []store.Quota, out chan<- prometheus.Metric) {
	for _, q := range all {
		pair := func(d *prometheus.Desc, used, most int64) {
			out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, float64(used), q.Kind, q.Name, "used")
			if most > 0 {
				out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, float64(most), q.Kind, q.Name, "limit")
			}
		}
		pair(m.quotaSize, q.Used.SizeBytes, q.Most.SizeBytes)
		pair(m.quotaVolumes, q.Used.Volumes, q.Most.Volumes)
	}
}
