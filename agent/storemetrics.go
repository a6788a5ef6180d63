package agent

import (
	"github.com/prometheus/client_golang/prometheus"
)

// metrics returns the gauges of the store disks, as sums. None of them waits for I/O.
func (s *storeDisks) metrics(number func(name, help string, f func() float64) prometheus.Collector) []prometheus.Collector {
	sum := func(read func(*storeDisk) float64) func() float64 {
		return func() (n float64) {
			for _, d := range s.all {
				n += read(d)
			}
			return n
		}
	}
	latest := func(read func(*storeDisk) float64) func() float64 {
		return sum(func(d *storeDisk) float64 {
			d.mu.Lock()
			defer d.mu.Unlock()
			return read(d)
		})
	}
	return []prometheus.Collector{
		number("store_size_bytes", "What copies of volumes may take on the store disks.", latest(func(d *storeDisk) float64 { return float64(d.status.Size) })),
		number("store_used_bytes", "What copies of volumes take on the store disks.", latest(func(d *storeDisk) float64 { return float64(d.status.Used) })),
		number("store_free_bytes", "What can still be stored on the store disks.", latest(func(d *storeDisk) float64 { return float64(d.status.Free) })),
		number("store_from_log_bytes", "Bytes of segments that were built from this host's replicas of logs, and not sent over the network, since the store disk was opened.", latest(func(d *storeDisk) float64 { return float64(d.status.FromLog) })),
		number("store_damaged_objects", "Damaged and missing objects on the store disks, until the gateways of their volumes have replaced them.", latest(func(d *storeDisk) float64 { return float64(d.damaged) })),
		number("store_copies", "Copies of volumes on the store disks.", sum(func(d *storeDisk) float64 { return float64(len(d.copies(d.now()))) })),
		number("store_failed", "Store disks that can't be used.", sum(func(d *storeDisk) float64 { return truth(d.failure() != nil) })),
	}
}
