package volumecmd

import (
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/replog"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/copies/mirror"
	"github.com/gravenio/graven/volume/manage"
)

// currentMetrics are the metrics of the volume while it is open.
type currentMetrics struct {
	mu  sync.Mutex
	all []prometheus.Collector
}

func (m *currentMetrics) set(all ...prometheus.Collector) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.all = all
}

// Describe implements [prometheus.Collector]. It describes nothing, so the metrics may change.
func (*currentMetrics) Describe(chan<- *prometheus.Desc) {}

// Collect implements [prometheus.Collector].
func (m *currentMetrics) Collect(c chan<- prometheus.Metric) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, one := range m.all {
		one.Collect(c)
	}
}

// monitor returns the metrics for one open of the volume.
func (m *currentMetrics) monitor(name string) manage.Monitor {
	return opening{newVolumeMetrics(name), m}
}

// opening implements manage.Monitor.
type opening struct {
	*volumeMetrics
	current *currentMetrics
}

func (o opening) Opened(stats func() volume.Stats, copying func() mirror.Progress, log *replog.Writer) {
	o.stats, o.copying = stats, copying
	o.current.set(o.volumeMetrics, ui.NewWriterMetrics(log))
}

func (o opening) Closed() { o.current.set() }

// volumeMetrics are the metrics of a volume's gateway.
type volumeMetrics struct {
	stats                                                                func() volume.Stats    // set once the volume is open
	copying                                                              func() mirror.Progress // set once the volume is open
	seconds                                                              *prometheus.HistogramVec
	parts, bytes, errors                                                 *prometheus.CounterVec
	used, stored, freeing, unstored, behind, fill, rate, failing, damage *prometheus.Desc
	uncopied, uncopiedTime, memory, cached, cacheFailing, staged         *prometheus.Desc
	ops                                                                  map[volume.Op]*opMetrics // read-only
}

// NewMetrics returns the metrics of a gateway that has not opened its volume yet. They can only be described.
func NewMetrics(name string) prometheus.Collector { return newVolumeMetrics(name) }

func newVolumeMetrics(name string) *volumeMetrics {
	labels := prometheus.Labels{"volume": name}
	counter := func(name, help string, by ...string) *prometheus.CounterVec {
		return prometheus.NewCounterVec(prometheus.CounterOpts{Name: "graven_volume_" + name, Help: help, ConstLabels: labels}, by)
	}
	gauge := func(name, help string) *prometheus.Desc {
		return prometheus.NewDesc("graven_volume_"+name, help, nil, labels)
	}
	m := &volumeMetrics{
		seconds: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "graven_volume_request_seconds", Help: "Time of the requests, by operation.", ConstLabels: labels,
			Buckets: prometheus.ExponentialBuckets(25e-6, 2, 20),
		}, []string{"op"}),
		parts:    counter("request_part_seconds_total", "Time of the requests spent in each part: wait (for space in the log), log (until committed) and store (reading).", "op", "part"),
		bytes:    counter("request_bytes_total", "Bytes of the requests.", "op"),
		errors:   counter("request_errors_total", "Requests that failed.", "op"),
		used:     gauge("used_bytes", "Data on the disk, without zeroes. Blocks overwritten since the last checkpoint may count twice."),
		stored:   gauge("stored_bytes", "Size of the volume's objects in the store."),
		freeing:  gauge("freeing_bytes", "Part of stored_bytes that the disk no longer needs and that is about to be deleted."),
		unstored: gauge("unstored_bytes", "Part of the log that the store does not have yet."),
		behind:   gauge("unstored_seconds", "Age of the oldest change that the store does not have yet."),
		fill:     gauge("log_fill_ratio", "How full the log is. Above 0.5, writes are slowed down."),
		rate:     gauge("store_rate_bytes", "Bytes of the log that are stored in a second, while there are any."),
		failing:  gauge("store_failing", "1 while requests to the store fail."),
		damage:   gauge("damaged_objects", "Objects in the store that were found to be damaged or missing."),

		uncopied:     gauge("uncopied_bytes", "What is still to be copied: to a copy on the daemons' disks, or to the store to which the volume is being moved."),
		uncopiedTime: gauge("uncopied_seconds", "Estimated time to copy the uncopied bytes; 0 while it is not known."),

		memory: prometheus.NewDesc("graven_volume_memory_bytes",
			"Memory that the gateway holds, by its use: log (records), index (where blocks are), caches (of the map and of checksums) and buffers (objects being stored, blocks read ahead).",
			[]string{"use"}, labels),
		cached: prometheus.NewDesc("graven_volume_read_cache_bytes_total",
			"Bytes of remote objects that a gateway with a read cache has read, by result: hit (from the cache) or miss (from another host or S3).", []string{"result"}, labels),
		staged:       prometheus.NewDesc("graven_volume_staged_bytes_total", "Bytes of large writes that have gone straight to the store disks, and not through the log.", nil, labels),
		cacheFailing: gauge("read_cache_failing", "1 while the read cache takes no blocks. The gateway's log says why."),

		ops: map[volume.Op]*opMetrics{},
	}
	for _, op := range []volume.Op{volume.OpRead, volume.OpWrite, volume.OpZero, volume.OpDiscard} {
		m.ops[op] = m.of(op)
	}
	return m
}

// opMetrics are the series of an operation. To find them by their labels would take a tenth of a read's time.
type opMetrics struct {
	seconds                         prometheus.Observer
	bytes, errors, wait, log, store prometheus.Counter
}

func (m *volumeMetrics) of(op volume.Op) *opMetrics {
	name := string(op)
	return &opMetrics{
		seconds: m.seconds.WithLabelValues(name), bytes: m.bytes.WithLabelValues(name), errors: m.errors.WithLabelValues(name),
		wait: m.parts.WithLabelValues(name, "wait"), log: m.parts.WithLabelValues(name, "log"), store: m.parts.WithLabelValues(name, "store"),
	}
}

// Observe counts a request.
func (m *volumeMetrics) Observe(r *volume.Request) {
	op := m.ops[r.Op]
	op.seconds.Observe(r.Took.Seconds())
	op.bytes.Add(float64(r.Bytes))
	addTime(op.wait, r.Wait)
	addTime(op.log, r.Log)
	addTime(op.store, r.Store)
	if r.Err != nil {
		op.errors.Inc()
	}
}

func addTime(c prometheus.Counter, took time.Duration) {
	if took > 0 {
		c.Add(took.Seconds())
	}
}

func (m *volumeMetrics) counters() []prometheus.Collector {
	return []prometheus.Collector{m.seconds, m.parts, m.bytes, m.errors}
}

// Describe implements [prometheus.Collector].
func (m *volumeMetrics) Describe(c chan<- *prometheus.Desc) {
	for _, v := range m.counters() {
		v.Describe(c)
	}
	for _, d := range []*prometheus.Desc{m.used, m.stored, m.freeing, m.unstored, m.behind, m.fill, m.rate, m.failing, m.damage, m.uncopied, m.uncopiedTime, m.memory, m.cached, m.cacheFailing, m.staged} {
		c <- d
	}
}

// Collect implements [prometheus.Collector].
func (m *volumeMetrics) Collect(c chan<- prometheus.Metric) {
	for _, v := range m.counters() {
		v.Collect(c)
	}
	s := m.stats()
	behind, failing, cacheFailing := 0.0, 0.0, 0.0
	if s.Unstored > 0 {
		behind = time.Since(s.UnstoredSince).Seconds()
	}
	if s.StoreError != nil {
		failing = 1
	}
	if s.ReadCache.Err != nil {
		cacheFailing = 1
	}
	type gauge struct {
		desc  *prometheus.Desc
		value float64
	}
	all := []gauge{
		{m.used, float64(s.Used)},
		{m.stored, float64(s.Stored)},
		{m.freeing, float64(s.Freeing)},
		{m.unstored, float64(s.Unstored)},
		{m.behind, behind},
		{m.fill, s.Fill},
		{m.rate, s.Rate},
		{m.failing, failing},
		{m.cacheFailing, cacheFailing},
		{m.damage, float64(len(s.Damaged))},
	}
	if m.copying != nil {
		p := m.copying()
		all = append(all, gauge{m.uncopied, float64(p.Bytes)}, gauge{m.uncopiedTime, p.Left.Seconds()})
	}
	for _, g := range all {
		c <- prometheus.MustNewConstMetric(g.desc, prometheus.GaugeValue, g.value)
	}
	c <- prometheus.MustNewConstMetric(m.staged, prometheus.CounterValue, float64(s.Staged))
	c <- prometheus.MustNewConstMetric(m.cached, prometheus.CounterValue, float64(s.ReadCache.Hit), "hit")
	c <- prometheus.MustNewConstMetric(m.cached, prometheus.CounterValue, float64(s.ReadCache.Missed), "miss")
	for use, bytes := range map[string]uint64{"log": s.Memory.Log, "index": s.Memory.Index, "caches": s.Memory.Caches, "buffers": s.Memory.Buffers} {
		c <- prometheus.MustNewConstMetric(m.memory, prometheus.GaugeValue, float64(bytes), use)
	}
}
