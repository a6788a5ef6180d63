package gateway

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/replog"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/gateway/control"
	"github.com/gravenio/graven/volume/gateway/serving"
	"github.com/gravenio/graven/volume/gateway/socket"
	"github.com/gravenio/graven/volume/internal/feedback"
	"github.com/gravenio/graven/volume/internal/move"
	"github.com/gravenio/graven/volume/internal/readcache"
	"github.com/gravenio/graven/volume/objects"
	"github.com/gravenio/graven/volume/objects/pace"
)

// Mode says why a volume is opened.
type Mode int

const (
	// Command opens an idle volume for one operation. Guests may wait for a gateway meanwhile.
	Command Mode = iota
	// Rewrite is Command for an operation that changes the disk's contents, so no guest may wait.
	Rewrite
	// Background is Command for work that can be interrupted: any gateway takes the volume over.
	Background
	// serve opens a volume for the clients of a Server.
	serve
)

// Options say how a volume is opened.
type Options struct {
	Mode   Mode
	Writer string // the writer's name in the mode Background

	Locked bool // a job has locked the volume, so a Command does not yield to a gateway

	// NeedsKeys makes the open of an encrypted volume fail without its keys, before the operation changes anything.
	NeedsKeys bool
	// Recovery, unless nil, recovers a volume that can't be opened otherwise.
	Recovery *Recovery
	// Adopt, unless nil, recovers the disk of a volume that was adopted with an empty log.
	Adopt func(context.Context, volume.Options) error

	server  *Server         // in the mode serve
	opening serving.Opening // in the mode serve

	// endRepair ends the repair by an agent, which may use only the daemons' disks; nil otherwise.
	endRepair context.CancelCauseFunc
}

// Gateway is a volume while it is open, with its log and its stores.
type Gateway struct {
	*Cluster
	Record    openapi.Volume // as it was before the open
	Volume    *volume.Volume
	Reporter  *control.Reporter
	Snapshots *control.Snapshots

	o       Options
	lock    *socket.Lock
	store   *move.Store
	outside []objects.Store   // the folders and buckets in store, at the open
	cache   *readcache.Cache  // or nil
	copies  []*control.Copies // of the stores on the daemons' disks
	who     control.Gateway   // set once the log is open
	origins origins
	writer  *replog.Writer
	opened  atomic.Pointer[volume.Volume] // Volume, for other goroutines
	monitor Monitor                       // or nil
	memory  uint64                        // that the gateway may use, in bytes; 0 for no limit
	share   func(wants uint64) uint64     // see volume.Options; nil without the host's budget
	reach   reach
	latency pace.Guests // of the volume's requests
	meter   *meter      // in the mode serve

	wrapping sync.Mutex // held while the keys in the record are changed

	restarts   atomic.Bool // a handover ends the volume, or is about to
	handedOver atomic.Bool // the volume has another log
	deleted    atomic.Bool // see endIfDeleted

	adopted atomic.Pointer[error] // see keepPulsing
}

// Use opens a volume, by its name or ID, and calls f, which has to call [Gateway.Close]. Then Use
// closes the log and the stores.
func (c *Cluster) Use(ctx context.Context, name string, o Options, f func(*Gateway) error) (err error) {
	if c.Owner != nil && c.Owner.Serves {
		return InUsef("the volume's gateway no longer has the volume")
	}
	g := &Gateway{Cluster: c, o: o}
	if g.Record, err = c.findUsable(ctx, name); err != nil {
		return err
	}
	at, err := g.takeSocket(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, at.leave(false)) }()
	g.lock = at.lock
	closeRest, err := g.open(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, closeRest()) }()
	if g.isForJob() && c.Owner.GiveUp != nil {
		defer wait.Background(ctx, g.watchStore)()
	}
	return f(g)
}

// takeSocket takes the volume's usual socket. A command does without that socket if it is in use:
// a volume of the same name in another cluster may be served there. An agent or a job's owner never takes it.
func (g *Gateway) takeSocket(ctx context.Context) (*boundSocket, error) {
	if g.o.endRepair == nil && g.Owner == nil {
		if at, err := bindSocket(ctx, "", g.Record.Name); !errors.Is(err, socket.ErrInUse) {
			return at, err
		}
	}
	return bindPrivateSocket(ctx, g.Record.Name)
}

// open opens stores, log and volume. After the volume is closed, closeRest closes the others.
func (g *Gateway) open(ctx context.Context) (closeRest func() error, err error) {
	if g.o.Mode == Rewrite {
		if err := g.checkRewrite(ctx); err != nil {
			return nil, err
		}
	}
	if err := g.prepareKeys(ctx); err != nil {
		return nil, err
	}
	if err := g.openStores(ctx); err != nil {
		return nil, err
	}
	closeCache, leaveHost := g.openCache(), g.joinHost()
	closeAll := func() error {
		g.closeLog()
		g.Memory.release(g)
		leaveHost()
		closeCache()
		g.origins.stop()
		return within(hangTime, g.store.Close)
	}
	if err = g.openPatiently(ctx); err == nil {
		err = g.checkImport(ctx)
	}
	if err == nil {
		err = g.checkRestored(ctx)
	}
	if err != nil {
		return nil, errors.Join(err, closeAll())
	}
	if err := g.correctKeys(ctx, &g.Record); err != nil {
		g.Logger.Warn("the volume's record has outdated keys; the next open corrects it", "err", err)
	}
	stopDescribing, stopPulsing := g.keepDescribed(ctx), g.keepPulsing(ctx)
	return func() error {
		stopDescribing()
		stopPulsing()
		return closeAll()
	}, nil
}

func (g *Gateway) closeLog() {
	if g.writer == nil {
		return
	}
	if err := g.writer.Close(); err != nil && !errors.Is(err, replog.ErrTrimLost) { // the next gateway trims it again
		g.Logger.Warn("the log was not closed; its lease will expire", "err", err)
	} else if g.keepsLease() {
		return
	} else if err := g.lock.Update(g.Record.VolumeID, func(r *socket.Record) { r.WriterID = "" }); err != nil {
		g.Logger.Warn("the socket's lock file still names this gateway", "err", err)
	}
}

// RunTasks reports to the control plane, and does what clients ask of the volume's gateway, until
// stop is called. It runs more jobs for as long.
func (g *Gateway) RunTasks(ctx context.Context, more ...func(context.Context)) (stop func()) {
	return wait.Background(ctx, append(more, g.Reporter.Run, g.Snapshots.Run)...)
}

// Tidy collects the volume's garbage, for up to a time.
func (g *Gateway) Tidy(ctx context.Context, most time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, most)
	defer cancel()
	defer g.Feedback.Track(feedback.Free, func() feedback.Progress {
		left := g.Volume.Stats().Freeing
		return feedback.Progress{Text: "freeing space in the store: " + words.Size(left) + " left", Left: int64(left)}
	})()
	if err := g.Volume.Tidy(ctx, g.Reporter.Record); err != nil {
		g.Logger.Debug("not all space is freed; the next command or gateway frees the rest", "err", err)
	}
}
