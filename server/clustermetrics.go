package server

import (
	"math"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
)

// alarmCollector has the metrics of what `graven status` shows.
type alarmCollector struct {
	server                                        *Server
	alarms, incidents, hosts, volumes, pool, jobs *prometheus.Desc
}

func newAlarmCollector(s *Server) *alarmCollector {
	return &alarmCollector{
		server:    s,
		alarms:    prometheus.NewDesc("graven_alarms", "Alarms by kind, with the kind's severity.", []string{"kind", "severity"}, nil),
		incidents: prometheus.NewDesc("graven_incidents", "Causes of alarms, by the severity of what follows from them.", []string{"severity"}, nil),
		hosts:     prometheus.NewDesc("graven_hosts", "Hosts by state; a host is down if all its daemons are down.", []string{"state"}, nil),
		volumes:   prometheus.NewDesc("graven_volumes", "Volumes by state.", []string{"state"}, nil),
		jobs:      prometheus.NewDesc("graven_jobs", "Unfinished jobs by state: running, waiting, or needs_owner if no agent or gateway can take the job.", []string{"state"}, nil),
		pool:      prometheus.NewDesc("graven_pool_bytes", "Space for replicas of logs in all pools: capacity, reserved, and free on daemons that are up.", []string{"kind"}, nil),
	}
}

// Describe implements prometheus.Collector.
func (c *alarmCollector) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{c.alarms, c.incidents, c.hosts, c.volumes, c.pool, c.jobs} {
		out <- d
	}
}

// Collect implements prometheus.Collector.
func (c *alarmCollector) Collect(out chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, n int64, labels ...string) {
		out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, float64(n), labels...)
	}
	now := time.Now()
	all := c.server.survey(now)
	kinds := map[openapi.AlarmKind]int64{}
	for i := range all.found {
		kinds[all.found[i].Kind]++
	}
	for i := range alarmKinds {
		k := &alarmKinds[i]
		gauge(c.alarms, kinds[k.kind], string(k.kind), string(k.severity))
	}
	incidents := map[openapi.Severity]int64{critical: 0, warning: 0, openapi.SeverityInfo: 0}
	for _, in := range all.incidents(now) {
		incidents[in.Severity]++
	}
	for severity, n := range incidents {
		gauge(c.incidents, n, string(severity))
	}
	gauge(c.hosts, int64(all.hosts.Total-all.hosts.Down), "up")
	gauge(c.hosts, int64(all.hosts.Down), "down")
	for state, n := range all.volumes.States {
		gauge(c.volumes, int64(n), string(state))
	}
	running, waiting, needOwner := c.server.store.View().CountJobs()
	gauge(c.jobs, running, "running")
	gauge(c.jobs, waiting, "waiting")
	gauge(c.jobs, needOwner, "needs_owner")
	gauge(c.pool, all.bytes.Capacity, "capacity")
	gauge(c.pool, all.bytes.Reserved, "reserved")
	gauge(c.pool, all.bytes.Free, "free")
}

// volumeCollector has the metrics of each volume. Those from reports have other names than the gateways' own, so that sums count nothing twice.
type volumeCollector struct {
	store                  *store.Store
	published, clients     *prometheus.Desc
	state, size            *prometheus.Desc
	appends, bytes, append *prometheus.Desc
	reported               []reportedMetric
	load                   *loadMetrics
	protection             *protectionMetrics
}

type reportedMetric struct {
	desc  *prometheus.Desc
	value func(v *store.Volume, r *store.VolumeReport) float64
}

func newVolumeCollector(st *store.Store) *volumeCollector {
	desc := func(name, help string, labels ...string) *prometheus.Desc {
		return prometheus.NewDesc("graven_volume_"+name, help, append([]string{"volume"}, labels...), nil)
	}
	type (
		volume = store.Volume
		report = store.VolumeReport
	)
	served := func(v *volume, is bool) float64 { return oneIf(is && v.State == store.VolumeServed) }
	return &volumeCollector{
		store:      st,
		load:       newLoadMetrics(),
		protection: newProtectionMetrics(desc),
		state:      desc("state", "1 for the state of each volume: served, idle, deleting, or lost if it should have a gateway and has none.", "state"),
		size:       desc("size_bytes", "Size of the disk."),
		published:  desc("publication_serving", "For each published volume: 1 while an agent runs its gateway, else 0."),
		clients:    desc("clients", "Clients of each published volume: connected, disconnected, or refused.", "state"),
		appends:    desc("reported_appends_per_second", "Appends to the volume's log, in the newest step of its history."),
		bytes:      desc("reported_bytes_per_second", "Bytes appended to the volume's log in a second."),
		append:     desc("reported_append_seconds", "Mean time of the appends to the volume's log; absent without appends."),
		reported: []reportedMetric{
			{desc("reported_timestamp_seconds", "Time of the last report, in seconds since 1970. A gateway reports only changes."), func(_ *volume, r *report) float64 { return float64(r.At.Unix()) }},
			{desc("reported_used_bytes", "Data on the disk."), func(_ *volume, r *report) float64 { return float64(r.UsedBytes) }},
			{desc("reported_stored_bytes", "Size of the volume's objects in the store."), func(_ *volume, r *report) float64 { return float64(r.StoredBytes) }},
			{
				desc("reported_saved_bytes", "How much larger the stored bytes would be without compression."),
				func(_ *volume, r *report) float64 { return float64(r.Compression.SavedBytes) },
			},
			{
				desc("reported_compression_ratio", "The stored and the saved bytes, divided by the stored bytes."),
				func(_ *volume, r *report) float64 { return words.Ratio(r.StoredBytes, r.Compression.SavedBytes) },
			},
			{
				desc("reported_unconverted_bytes", "Data that remains to be compressed, or to be expanded."),
				func(_ *volume, r *report) float64 { return float64(r.Compression.WaitingBytes) },
			},
			{desc("reported_freeing_bytes", "Part of the stored bytes that is about to be deleted."), func(_ *volume, r *report) float64 { return float64(r.FreeingBytes) }},
			{desc("reported_unstored_bytes", "Part of the log that the store does not have yet."), func(_ *volume, r *report) float64 { return float64(r.UnstoredBytes) }},
			{desc("reported_unstored_seconds", "Age of the oldest write that the store did not have."), func(_ *volume, r *report) float64 { return r.Lag().Seconds() }},
			{desc("reported_uncopied_bytes", "What is still to be copied to a new copy or store."), func(_ *volume, r *report) float64 { return float64(r.UncopiedBytes) }},
			{desc("reported_store_failing", "1 while the gateway's requests to the store fail."), func(v *volume, r *report) float64 { return served(v, r.StoreError != "") }},
			{desc("reported_writes_waiting", "1 while writes wait."), func(v *volume, r *report) float64 { return served(v, r.WaitsFor != "") }},
			{desc("reported_writes_failing", "1 while writes fail, because store and log are full."), func(v *volume, r *report) float64 { return served(v, r.WritesFail) }},
			{desc("reported_damaged", "1 if blocks can't be read."), func(_ *volume, r *report) float64 { return oneIf(r.Damage != "") }},
		},
	}
}

// Describe implements prometheus.Collector.
func (c *volumeCollector) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{c.state, c.size, c.published, c.clients, c.appends, c.bytes, c.append} {
		out <- d
	}
	for _, m := range c.reported {
		out <- m.desc
	}
	for _, d := range c.load.all {
		out <- d
	}
	c.protection.describe(out)
}

// Collect implements prometheus.Collector.
func (c *volumeCollector) Collect(out chan<- prometheus.Metric) {
	c.load.collectQuotas(c.store.View().Quotas(), out)
	volumes, _ := c.store.View().VolumesAfter("", math.MaxInt)
	for i := range volumes {
		v := &volumes[i]
		gauge := func(d *prometheus.Desc, value float64, labels ...string) {
			out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, append([]string{v.Name}, labels...)...)
		}
		state := string(v.State)
		if v.LostGateway != nil {
			state = "lost"
		}
		gauge(c.state, 1, state)
		gauge(c.size, float64(v.SizeBytes))
		c.load.collectVolume(v, gauge)
		c.protection.collect(v, gauge)
		if v.Publication != nil {
			gauge(c.published, oneIf(v.Publication.Serving))
			for state, n := range countClients(v.Clients) {
				gauge(c.clients, float64(n), state)
			}
		}
		if v.Report == nil {
			continue
		}
		for _, m := range c.reported {
			gauge(m.desc, m.value(v, v.Report))
		}
		if points, _ := c.store.View().History([]string{v.Log.LogID}, 1); len(points) > 0 {
			gauge(c.appends, points[0].Appends)
			gauge(c.bytes, points[0].Bytes)
			if points[0].Appends > 0 {
				gauge(c.append, points[0].Latency.Seconds())
			}
		}
	}
}

func countClients(all *store.Clients) map[string]int {
	counts := map[string]int{"connected": 0, "disconnected": 0, "refused": 0}
	for _, c := range all.Clients {
		_, connected := all.Connections[c.Name]
		for _, p := range all.Paths[c.Name] { // an idle path has no connection to the gateway
			connected = connected || p.State != ""
		}
		switch {
		case !c.State.IsActive():
			counts["refused"]++
		case connected:
			counts["connected"]++
		default:
			counts["disconnected"]++
		}
	}
	return counts
}
