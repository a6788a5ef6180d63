package gateway

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/rdmaio"
	"github.com/gravenio/graven/replog"
	"github.com/gravenio/graven/volume/format"
)

// ErrStalled means that an open was given up, because the replicas or the store don't answer.
var ErrStalled = errors.New("the open makes no progress")

// slowestOpen bounds an open whose replicas and store answer. A large log can take minutes.
const slowestOpen = 10 * time.Minute

// patience returns how long an open waits for what does not answer, or 0 for as long as ctx allows.
func (c *Cluster) patience(ctx context.Context) time.Duration {
	if _, limited := ctx.Deadline(); limited || c.Owner != nil {
		return 0
	}
	return max(0, c.OpenTimeout)
}

// openPatiently opens the log and the volume, and gives up when the open stalls. A gateway for NBD
// clients waits like its guests, and a recovery may wait for its user.
func (g *Gateway) openPatiently(ctx context.Context) error {
	opening, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)
	waits := g.o.Mode == serve && !g.o.server.o.Program || g.o.Mode == Background || g.o.Recovery != nil || g.o.Adopt != nil
	patience := g.patience(ctx)
	forJob := g.isForJob()
	if forJob { // a job that waits can be cancelled, and needs no slot
		patience, waits = g.jobOpenTime()/2, false
		if at := g.Owner.Deadline; !at.IsZero() {
			late := fault.Mark(fmt.Errorf("volume %s was not open at the job's deadline", g.Record.Name), ErrStalled)
			defer time.AfterFunc(time.Until(at), func() { giveUp(late) }).Stop()
		}
	}
	if patience > 0 && !waits {
		defer wait.Background(ctx, func(ctx context.Context) { giveUp(g.awaitStall(ctx, patience)) })()
	}
	err := g.openLog(opening)
	if err == nil {
		g.reach.logOpen.Store(true)
		if g.o.endRepair != nil && g.Record.Unreconciled {
			defer wait.Background(ctx, func(ctx context.Context) { g.giveUpWithoutCopies(ctx, giveUp) })()
		}
		err = g.openVolume(opening)
	}
	if err == nil && forJob {
		if err = g.awaitStore(opening); err != nil {
			g.abandon()
			return err
		}
	}
	switch why := context.Cause(opening); {
	case err != nil && errors.Is(why, ErrStalled) && !errors.Is(err, ErrStalled):
		return why
	case err != nil && why != nil && forJob: // it has been told to give the job back
		return fault.Mark(err, ErrStalled)
	case g.Owner != nil && g.reach.logOpen.Load():
		g.Owner.opened.Store(true)
	}
	return err
}

// awaitStall returns ErrStalled, or nil when ctx ends.
func (g *Gateway) awaitStall(ctx context.Context, patience time.Duration) error {
	for begun := time.Now(); wait.Sleep(ctx, patience) == nil; {
		var why error
		switch {
		case !g.reach.unwatched.Load() && g.reach.replicas() < int(g.Record.Log.AckQuorum):
			why = errors.New("too few replicas answer")
		case time.Since(begun) > slowestOpen:
			why = ErrStalled
		case g.reach.logOpen.Load():
			why = g.probeStore(ctx, patience)
		}
		if why != nil {
			return fault.Mark(fmt.Errorf("volume %s is not open after %v: %s", g.Record.Name, time.Since(begun).Round(time.Second), why.Error()), ErrStalled)
		}
	}
	return nil
}

// probeStore lists the volume's checkpoints.
func (g *Gateway) probeStore(ctx context.Context, patience time.Duration) error {
	ctx, cancel := context.WithTimeoutCause(ctx, patience, errors.New("its store does not answer"))
	defer cancel()
	return g.store.List(ctx, fmt.Sprintf("%s/%c/", g.Record.VolumeID, format.KindCheckpoint), func(string, int64) error { return nil })
}

// reach is how far an open has come.
type reach struct {
	answered  sync.Map // has the addresses of the daemons that have accepted the last connection
	logOpen   atomic.Bool
	unwatched atomic.Bool // the log has its default dialer
	cutOff    *cutOff     // or nil
}

// watching returns a dialer that notes which daemons answer.
func (r *reach) watching(dial replog.Dialer) replog.Dialer {
	if dial == nil {
		r.unwatched.Store(true)
		return nil
	}
	return func(ctx context.Context, address string, h rdmaio.Hello, ev rdmaio.Events) (rdmaio.Session, rdmaio.Welcome, error) {
		begun := time.Now()
		session, welcome, err := dial(ctx, address, h, ev)
		if r.cutOff != nil {
			r.cutOff.dialed(address, begun, err)
		}
		if err == nil {
			r.answered.Store(address, nil)
		} else {
			r.answered.Delete(address)
		}
		return session, welcome, err
	}
}

func (r *reach) replicas() (n int) {
	for range r.answered.Range {
		n++
	}
	return n
}
