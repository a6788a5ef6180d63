package server

import (
	"context"
	"math"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server/internal/api"
	"github.com/gravenio/graven/store"
)

// costly keeps a figure of a large cluster, to limit the share of the time in which its computation locks the view.
type costly[T any] struct {
	mu    sync.Mutex
	last  T
	until time.Time
}

func (c *costly[T]) get(compute func() T) T {
	const cheap = 20 * time.Millisecond
	c.mu.Lock()
	defer c.mu.Unlock()
	if begun := time.Now(); !begun.Before(c.until) {
		c.last = compute()
		c.until = begun.Add(40 * (time.Since(begun) - cheap))
	}
	return c.last
}

// GetSpace implements api.StrictServerInterface.
func (s *Server) GetSpace(context.Context, api.GetSpaceRequestObject) (api.GetSpaceResponseObject, error) {
	p := s.space.get(s.store.Space)
	loss := p.HostLoss
	return api.GetSpace200JSONResponse{
		SizeBytes: p.SizeBytes, UsedBytes: p.UsedBytes, FreeBytes: p.FreeBytes,
		StoredBytes: p.StoredBytes, UsableBytes: p.UsableBytes, Copies: p.Copies, PromisedBytes: p.PromisedBytes,
		SavedBytes: p.SavedBytes, NearlyFullPercent: p.FullPercent, MaxFillPercent: p.MaxFillPercent,
		HostLoss: openapi.HostLoss{Host: loss.Host, NoDomainCount: loss.NoDomain, NoRoomCount: loss.NoRoom, NoRoomBytes: loss.NoRoomBytes},
		Rebuild:  backlog(&p.Rebuild), Balance: backlog(&p.Balance),
	}, nil
}

func backlog(b *store.Backlog) openapi.Backlog {
	return openapi.Backlog{VolumeCount: b.Volumes, Bytes: b.Bytes, SecondsLeft: int64(math.Ceil(b.Left().Seconds()))}
}

// spaceCollector has the metrics of /v1/space.
type spaceCollector struct {
	s                     *Server
	data, backlog, noRoom *prometheus.Desc
}

func newSpaceCollector(s *Server) *spaceCollector {
	return &spaceCollector{
		s: s,
		data: prometheus.NewDesc("graven_space_bytes", "Data of volumes on the daemons' disks, counted once: "+
			"stored, saved by compression, usable in addition, and promised.", []string{"kind"}, nil),
		backlog: prometheus.NewDesc("graven_space_backlog_bytes", "Data that has to be copied between the daemons' disks: for rebuild, and for balance.", []string{"kind"}, nil),
		noRoom:  prometheus.NewDesc("graven_space_unrebuildable_bytes", "Size of the copies that may find no room after the loss of a host.", nil, nil),
	}
}

// Describe implements prometheus.Collector.
func (c *spaceCollector) Describe(out chan<- *prometheus.Desc) {
	out <- c.data
	out <- c.backlog
	out <- c.noRoom
}

// Collect implements prometheus.Collector.
func (c *spaceCollector) Collect(out chan<- prometheus.Metric) {
	p := c.s.space.get(c.s.store.Space)
	gauge := func(d *prometheus.Desc, bytes int64, labels ...string) {
		out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, float64(bytes), labels...)
	}
	gauge(c.data, p.StoredBytes, "stored")
	gauge(c.data, p.SavedBytes, "saved")
	gauge(c.data, p.UsableBytes, "usable")
	gauge(c.data, p.PromisedBytes, "promised")
	gauge(c.backlog, p.Rebuild.Bytes, "rebuild")
	gauge(c.backlog, p.Balance.Bytes, "balance")
	gauge(c.noRoom, p.HostLoss.NoRoomBytes)
}
