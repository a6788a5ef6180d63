package agent

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/pmemlog"
)

const (
	// reopenAfter times the slow limit is how long an agent runs before its pool is reopened,
	// so that replicas don't go up and down while free space comes and goes.
	reopenAfter = 30
	// reopenPause is the time between two attempts to reopen a pool.
	reopenPause = 5 * time.Second
)

// Serve creates an agent and runs it until ctx ends or the agent fails permanently; see New
// and Run. A copy-on-write file system that is full refuses even to overwrite existing data;
// the pool is then read-only. Once there is free space again, Serve reopens the pool, exactly
// as a restart of the process does, because nothing is known about what the failed writes
// have left. Each agent needs its own registry, so Registry must be nil.
func Serve(ctx context.Context, o Options) error {
	if o.Registry != nil {
		return bad("Registry", "must be nil: Serve may create more than one agent")
	}
	if err := firstStart(o); err != nil {
		return err
	}
	log := cmp.Or(o.Logger, slog.Default())
	for again := false; ; again = true {
		err := serve(ctx, o)
		switch {
		case ctx.Err() != nil && errors.Is(err, ErrRoom):
			return nil
		case errors.Is(err, ErrRoom) && !errors.Is(err, pmemlog.ErrLent):
			log.Info("the pool's file system has free space again; reopening the pool", "daemon", o.ID)
		case again && (pmemlog.Full(err) || errors.Is(err, pmemlog.ErrLocked)):
			log.Warn("can't reopen the pool yet; retrying", "daemon", o.ID, "err", err)
			if wait.Sleep(ctx, reopenPause) != nil {
				return nil //nolint:nilerr // stopped as requested
			}
		default:
			return err
		}
	}
}

func serve(ctx context.Context, o Options) error {
	a, err := New(o)
	if err != nil {
		return err
	}
	return errors.Join(a.Run(ctx), a.Close())
}

// roomAgain reports whether the pool failed only because of a full file system, and there is
// free space again.
func (v *monitor) roomAgain() bool {
	return pmemlog.Full(v.a.pool.Failure()) &&
		v.a.watch.now() > reopenAfter*int64(v.a.watch.slow) &&
		v.a.watch.access(v.a.pool.Probe) == nil
}
