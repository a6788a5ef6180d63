package gateway

import (
	"context"
	"errors"
	"fmt"
	"net"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/replog"
	"github.com/gravenio/graven/replog/core"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/frontend/nbd"
	"github.com/gravenio/graven/volume/gateway/control"
	"github.com/gravenio/graven/volume/gateway/serving"
)

// servedVolume is a volume while this host has it. It implements serving.Volume.
type servedVolume struct {
	*volume.Volume
	g         *Gateway
	stopTasks func()
	closeRest func() error
}

// open opens the volume with a new Gateway, each time that the volume comes to this host.
func (s *Server) open(ctx context.Context, as serving.Opening) (serving.Volume, error) {
	v, err := s.openServed(ctx, as, s.Disk.Reconnect)
	if err != nil {
		return nil, err // and not a nil *servedVolume
	}
	return v, nil
}

// openServed calls reconnect when clients have to learn a new size.
func (s *Server) openServed(ctx context.Context, as serving.Opening, reconnect func()) (_ *servedVolume, err error) {
	g := &Gateway{Cluster: s.c, o: Options{Mode: serve, server: s, opening: as}, lock: s.at.lock, reach: reach{cutOff: s.cutOff}}
	if g.Record, err = s.c.findUsable(ctx, s.record.VolumeID); err != nil {
		return nil, err
	}
	if g.Record.Name != s.Name() {
		return nil, fmt.Errorf("volume %s has the name %s now: %w", s.Name(), g.Record.Name, serving.ErrGone)
	}
	if err := s.noteBlockSize(&g.Record); err != nil {
		return nil, err
	}
	g.meter = newMeter(s.Throttle.Waited)
	if s.o.Monitor != nil {
		g.monitor = s.o.Monitor(s.Name())
	}
	closeRest, err := g.open(ctx)
	if openapi.IsProblem(err, openapi.ProblemOtherHost) {
		return nil, fmt.Errorf("%w: %w", serving.ErrElsewhere, err)
	}
	if err != nil {
		return nil, err
	}
	s.compress.passTo(g.Volume)
	g.Snapshots.Reconnecting(reconnect)
	if g.monitor != nil {
		g.monitor.Opened(g.Volume.Stats, g.Copying, g.writer)
	}
	waits := control.NewWaits(g.Volume.Flow, g.laggingReplicas, g.Logger)
	g.Reporter.Waiting(waits)
	takeJobs := func(ctx context.Context) {
		if s.o.TakeJobs != nil {
			s.o.TakeJobs(ctx, g)
		}
	}
	return &servedVolume{Volume: g.Volume, g: g, stopTasks: g.RunTasks(context.WithoutCancel(ctx), waits.Run, takeJobs), closeRest: closeRest}, nil
}

// laggingReplicas returns the daemons whose replicas don't work or lack the newest records, and whether too few work.
func (g *Gateway) laggingReplicas() (daemons map[string]error, stalled bool) {
	daemons = map[string]error{}
	status := g.writer.Status()
	for i, r := range g.writer.Routes() { // in the order of status
		if i < len(status) && status[i].ID == r.Replica && status[i].State != core.Learner && (!status[i].Counts || status[i].Lag > status[i].Deferred) {
			daemons[r.Daemon] = status[i].Reason
		}
	}
	return daemons, len(daemons) > 0 && g.writer.Waiting() != ""
}

// Confirm implements serving.Volume.
func (s *servedVolume) Confirm(ctx context.Context) error {
	err := s.g.writer.Confirm(ctx)
	if err != nil && s.g.writer.Err() != nil {
		<-s.Done()                                         // it follows its log
		return fmt.Errorf("%w: %w", volume.ErrClosed, err) // the client repeats its request at the next gateway
	}
	return err
}

// Listen implements serving.Volume.
func (s *servedVolume) Listen() (net.Listener, error) {
	return s.g.o.server.o.Migration.Listen(s.daemonAddresses())
}

func (s *servedVolume) daemonAddresses() (daemons []string) {
	for _, r := range s.g.writer.Grant().Replicas {
		daemons = append(daemons, r.Address)
	}
	return daemons
}

// Final implements serving.Volume.
func (*servedVolume) Final(err error) bool {
	return errors.Is(err, volume.ErrDamaged) || errors.Is(err, volume.ErrRange)
}

// Err implements serving.Volume.
func (s *servedVolume) Err() error {
	err, name := s.Volume.Err(), s.g.Record.Name
	switch {
	case err == nil:
		return nil
	case s.g.deleted.Load():
		return fmt.Errorf("volume %s was deleted: %w", name, serving.ErrGone)
	case s.g.adopted.Load() != nil:
		return *s.g.adopted.Load()
	case errors.Is(err, replog.ErrFenced), errors.Is(err, replog.ErrSuperseded):
		return fault.WithHint(fault.Mark(fmt.Errorf("another gateway has taken over volume %s: %w", name, err), serving.ErrFenced), "`graven volume show %s` names it", name)
	case s.g.restarts.Load():
		return serving.ErrReopen
	}
	return fmt.Errorf("volume %s ended: %w", name, err)
}

// Close implements serving.Volume.
func (s *servedVolume) Close(store bool) (err error) {
	switch why, tell := s.Err(), s.g.o.server.o.Fenced; {
	case tell == nil:
	case errors.Is(why, serving.ErrFenced):
		tell(why)
	case why == nil: // the gateway gives the log up before another gateway asks for it
		tell(fault.Mark(fmt.Errorf("another host has taken over volume %s", s.g.Record.Name), serving.ErrFenced))
	}
	if s.g.monitor != nil {
		s.g.monitor.Closed()
	}
	s.stopTasks()
	if store {
		err = s.g.Close(context.Background())
	} else {
		err = within(hangTime, func() error { s.g.abandon(); return nil })
	}
	return errors.Join(err, s.closeRest())
}

// Names implements nbd.Snapshots.
func (s *servedVolume) Names() (names []string) {
	for _, snapshot := range s.Snapshots() {
		names = append(names, snapshot.Name)
	}
	return names
}

// Open implements nbd.Snapshots.
func (s *servedVolume) Open(ctx context.Context, name string) (nbd.Snapshot, error) {
	snapshot, err := s.OpenSnapshot(ctx, name)
	if err != nil {
		return nil, err // and not a nil *volume.Snapshot
	}
	return snapshot, nil
}
