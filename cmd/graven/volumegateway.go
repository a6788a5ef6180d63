package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	sdk "github.com/gravenio/graven"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/replog"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/control"
	"github.com/gravenio/graven/volume/move"
	"github.com/gravenio/graven/volume/serving"
)

// hangTime is how long a gateway that is to end waits for a store that hangs, such as an NFS server that is away: a request
// to it can't be cancelled.
const hangTime = 10 * time.Second

var errHangs = errors.New("a request to the store hangs; the log has everything that the store lacks")

// within returns what f returns, or errHangs if that takes too long. Then f runs on.
func within(most time.Duration, f func() error) error {
	done := make(chan error, 1)
	go func() { done <- f() }()
	select {
	case err := <-done:
		return err
	case <-time.After(most):
		return errHangs
	}
}

// flushTime is how long a gateway that is to end tries to store what only the log has.
const flushTime = time.Minute

// gateway opens a volume once: to serve it, or for a command.
type gateway struct {
	*app
	serveFlags
	log     *slog.Logger
	api     *openapi.ClientWithResponses
	reach   *sdk.Daemons
	lock    *socketLock
	record  openapi.Volume
	store   *move.Store
	copies  []*control.Copies // of stores on the daemons' disks
	who     control.Gateway   // once the log is open
	origins origins
	writer  *replog.Writer
	vol     *volume.Volume
	opened  atomic.Pointer[volume.Volume] // vol, for other goroutines
	report  *control.Reporter
	snaps   *control.Snapshots
	stats   *volumeMetrics
	memory  uint64 // that the gateway may use, in bytes; 0 for no limit

	as     serving.Opening // of `volume serve`
	served bool            // that has become ready

	upgrade  bool   // the volume gets the newest format
	shorten  bool   // and short checkpoints, if it is large
	brief    bool   // the command changes the volume and ends, and has no --takeover
	rewrites bool   // that changes what the disk holds, so no guest may use it
	tending  string // the name of the agent that opens the volume only to make its copies complete; "" for others

	recovery *volumeRecovery // of `volume recover`; nil for others
	// endTending ends the work of the agent; nil for others.
	endTending context.CancelCauseFunc
	// adopts recovers the disk of a volume that `volume adopt` has given an empty log; nil for others.
	adopts func(context.Context, volume.Options) error
}

// with opens a volume, calls f, which closes the volume, and closes the rest.
func (g *gateway) with(ctx context.Context, name string, f func() error) error {
	return g.at(ctx, name, func(net.Listener) (err error) {
		closeRest, err := g.open(ctx)
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, closeRest()) }()
		return f()
	})
}

// at finds a volume, and calls f with its socket.
func (g *gateway) at(ctx context.Context, name string, f func(net.Listener) error) (err error) {
	if g.api, err = g.client(); err != nil {
		return err
	}
	if g.reach, err = g.app.reach(g.way); err != nil {
		return err
	}
	if err := g.find(ctx, name); err != nil {
		return err
	}
	release, err := g.lockPlace()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, release()) }()
	// A client that reconnects before the volume is open waits for the greeting. Refused, it would try again later and later.
	ln, err := g.lock.listen()
	if err != nil {
		return err
	}
	defer func() { _ = ln.Close() }()
	return f(ln)
}

// find reads the volume's record.
func (g *gateway) find(ctx context.Context, name string) (err error) {
	if g.record, err = findVolume(ctx, g.api, name); err == nil && g.record.State == openapi.VolumeDeleting {
		return withHint(fmt.Errorf("volume %s is being deleted", g.record.Name), "`graven volume rm %s` completes that", g.record.Name)
	}
	return err
}

// open opens stores, log and volume. After the volume is closed, closeRest closes the others.
func (g *gateway) open(ctx context.Context) (closeRest func() error, err error) {
	if g.rewrites {
		if err := mayRewrite(&g.record, g.lock.left(g.record.VolumeID).WriterID); err != nil {
			return nil, err
		}
	}
	if err := g.openStores(ctx); err != nil {
		return nil, err
	}
	closeAll := func() error {
		g.closeLog()
		g.origins.stop()
		return within(hangTime, g.store.Close)
	}
	if err = g.openLog(ctx); err == nil {
		err = g.openVolume(ctx)
	}
	if err == nil {
		err = g.checkImport(ctx)
	}
	if err != nil {
		return nil, errors.Join(err, closeAll())
	}
	stop := g.keepDescribed(ctx)
	return func() error { stop(); return closeAll() }, nil
}

func (g *gateway) closeLog() {
	if g.writer == nil {
		return
	}
	if err := g.writer.Close(); err != nil && !errors.Is(err, replog.ErrTrimLost) { // the next gateway trims it again
		g.log.Warn("the log was not closed; its lease will expire", "err", err)
	} else if err := g.lock.record(g.record.VolumeID, func(r *gatewayRecord) { r.WriterID = "" }); err != nil {
		g.log.Warn("the socket's lock file still names this gateway", "err", err)
	}
}

// grace is for how long a copy of the volume may be away before it is replaced.
func (g *gateway) grace() time.Duration {
	if g.replaceAfter <= 0 {
		return math.MaxInt64
	}
	return g.replaceAfter
}

// lockPlace takes the path of the socket. A command that only changes the volume can do without the usual one, where a volume of the same name in
// another cluster may be served.
func (g *gateway) lockPlace() (release func() error, err error) {
	path, err := socketOf(g.socket, g.record.Name)
	if err != nil {
		return nil, err
	}
	if g.lock, err = lockSocket(path, g.socket == ""); err == nil {
		return g.unlock, nil
	}
	if !g.brief || !errors.Is(err, errSocketInUse) {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "graven-")
	if err != nil {
		return nil, err
	}
	if g.lock, err = lockSocket(filepath.Join(dir, "sock"), false); err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	return func() error { return errors.Join(g.lock.release(), os.RemoveAll(dir)) }, nil
}

// doTasks does what other commands ask of the volume's gateway, and more, until stop.
func (g *gateway) doTasks(ctx context.Context, more ...func(context.Context)) (stop func()) {
	return runAside(ctx, append(more, g.report.Run, g.snaps.Run)...)
}

// runAside runs functions until stop, which waits for them.
func runAside(ctx context.Context, some ...func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	for _, f := range some {
		running.Go(func() { f(ctx) })
	}
	return func() { cancel(); running.Wait() }
}

// abandon ends a volume that was not served. What only the log has stays there.
func (g *gateway) abandon() {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	_ = g.vol.Close(ctx) // it says that it was not given the time to store anything
}

// close stores what only the log has, if the store takes it in time.
func (g *gateway) close(ctx context.Context) error {
	if g.vol.Err() != nil {
		return within(hangTime, func() error { return g.vol.Close(ctx) })
	}
	if err := g.snaps.Report(ctx, ""); err != nil {
		g.log.Debug("the list of snapshots was not reported; the next gateway reports it", "err", err)
	}
	flush, cancel := context.WithTimeout(ctx, flushTime)
	defer cancel()
	stop := g.showWhile(func() string { return "storing what only the log has: " + humanSize(g.vol.Stats().Unstored) + " left" })
	stopReports := runAside(flush, g.report.Run) // a full store gets room by them: see volume.Volume.Reported
	err := within(flushTime+hangTime, func() error {
		half, cancel := context.WithTimeout(flush, flushTime/2)
		defer cancel()
		return errors.Join(g.vol.StoreSnapshots(half), g.vol.Close(flush))
	})
	stopReports()
	stop()
	if err != nil {
		g.log.Warn("the store does not have everything yet; the log keeps the rest, and the next gateway stores it", "err", err)
	}
	if err := g.report.Last(ctx); err != nil {
		g.log.Info("the last report was not sent", "err", err)
	}
	return nil
}
