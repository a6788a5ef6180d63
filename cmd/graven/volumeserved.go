package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/replog"
	"github.com/gravenio/graven/replog/core"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/control"
	"github.com/gravenio/graven/volume/nbd"
	"github.com/gravenio/graven/volume/serving"
)

// servedVolume is a volume while this host has it. It implements serving.Volume.
type servedVolume struct {
	*volume.Volume
	g         *gateway
	current   *currentMetrics
	stopTasks func()
	closeRest func() error
}

// openServed opens the volume with a gateway of its own, as often as it comes to this host.
func (g *gateway) openServed(ctx context.Context, o serving.Opening, current *currentMetrics, reconnect func()) (serving.Volume, error) {
	one := &gateway{app: g.app, serveFlags: g.serveFlags, log: g.log, api: g.api, reach: g.reach, lock: g.lock, as: o}
	one.takeover = o.Takeover
	if err := one.find(ctx, g.record.VolumeID); err != nil {
		return nil, err
	}
	if one.record.Name != g.record.Name {
		return nil, fmt.Errorf("volume %s has the name %s now: %w", g.record.Name, one.record.Name, serving.ErrGone)
	}
	if err := g.noteBlockSize(&one.record); err != nil {
		return nil, err
	}
	closeRest, err := one.open(ctx)
	if openapi.IsProblem(err, openapi.ProblemOtherHost) {
		return nil, fmt.Errorf("%w: %w", serving.ErrElsewhere, err)
	}
	if err != nil {
		return nil, err
	}
	one.snaps.Reconnecting(reconnect)
	current.set(one.stats, newWriterMetrics(one.writer))
	waits := control.NewWaits(one.vol.Flow, one.lacking, g.log)
	one.report.Waiting(waits)
	return &servedVolume{Volume: one.vol, g: one, current: current, stopTasks: one.doTasks(context.WithoutCancel(ctx), waits.Run), closeRest: closeRest}, nil
}

// lacking returns the daemons whose replicas don't work or lack the newest records, and whether too few work.
func (g *gateway) lacking() (daemons map[string]error, stalled bool) {
	daemons = map[string]error{}
	status := g.writer.Status()
	for i, r := range g.writer.Routes() { // in the order of status
		if i < len(status) && status[i].ID == r.Replica && status[i].State != core.Learner && (!status[i].Counts || status[i].Lag > 0) {
			daemons[r.Daemon] = status[i].Reason
		}
	}
	return daemons, len(daemons) > 0 && g.writer.Waiting() != ""
}

// Confirm implements serving.Volume.
func (s *servedVolume) Confirm(ctx context.Context) error {
	err := s.g.writer.Confirm(ctx)
	if err != nil && s.g.writer.Err() != nil {
		<-s.Done() // it follows its log
	}
	return err
}

// Listen implements serving.Volume.
func (s *servedVolume) Listen() (net.Listener, error) {
	var daemons []string
	for _, r := range s.g.writer.Grant().Replicas {
		daemons = append(daemons, r.Address)
	}
	return s.g.migration.listen(daemons)
}

// Final implements serving.Volume.
func (*servedVolume) Final(err error) bool {
	return errors.Is(err, volume.ErrDamaged) || errors.Is(err, volume.ErrRange)
}

// Err implements serving.Volume.
func (s *servedVolume) Err() error {
	err, name := s.Volume.Err(), s.g.record.Name
	switch {
	case err == nil:
		return nil
	case errors.Is(err, replog.ErrFenced), errors.Is(err, replog.ErrSuperseded):
		return withHint(fenced{fmt.Errorf("another gateway has taken over volume %s: %w", name, err)}, "`graven volume show %s` names it", name)
	}
	return fmt.Errorf("volume %s ended: %w", name, err)
}

// fenced is serving.ErrFenced.
type fenced struct{ error }

func (e fenced) Unwrap() []error { return []error{e.error, serving.ErrFenced} }

// Close implements serving.Volume.
func (s *servedVolume) Close(store bool) (err error) {
	s.current.set()
	s.stopTasks()
	if store {
		err = s.g.close(context.Background())
	} else {
		err = within(hangTime, func() error { s.g.abandon(); return nil })
	}
	return errors.Join(err, s.closeRest())
}

// Names implements nbd.Snapshots.
func (s *servedVolume) Names() (names []string) {
	for _, one := range s.Snapshots() {
		names = append(names, one.Name)
	}
	return names
}

// Open implements nbd.Snapshots.
func (s *servedVolume) Open(ctx context.Context, name string) (nbd.Snapshot, error) {
	one, err := s.OpenSnapshot(ctx, name)
	if err != nil {
		return nil, err // and not a nil *volume.Snapshot
	}
	return one, nil
}

// currentMetrics are those of the volume that is open, if one is.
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
