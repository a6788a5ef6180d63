package logcmd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/replog"
)

// followEvery is the interval between polls for new records.
const followEvery = 200 * time.Millisecond

// quietFailures is how many polls in a row may fail before the command prints a note. A few polls
// fail whenever a writer opens the log.
const quietFailures = 25

// follow writes records as they are committed, until ctx ends. It never fences the writer. It looks
// up the replicas again when the replica set changes or a daemon restarts.
func (r *reader) follow(ctx context.Context, name string) error {
	daemons, err := r.app.Daemons(r.transport)
	if err != nil {
		return err
	}
	f, failures := replog.NewFollower(r.from), 0
	l, err := describeLog(ctx, r.api, daemons, name)
	if err != nil {
		return r.ended(ctx, err)
	}
	for ctx.Err() == nil {
		if l.Replicas == nil {
			l, err = describeLog(ctx, r.api, daemons, name)
		}
		if err == nil {
			_, err = f.Next(ctx, l, daemons.Options(replog.Options{}), r.visit)
		}
		if err == nil {
			err = r.release()
		}
		if ferr := r.out.Flush(); ferr != nil {
			return fmt.Errorf("write a record: %w", ferr)
		}
		switch {
		case err == nil:
			failures = 0
		case openapi.IsProblem(err, openapi.ProblemNotFound):
			return err // it was deleted
		case errors.Is(err, replog.ErrTrimmed):
			return fault.WithHint(err, "read again without --from to continue with the oldest record")
		case errors.Is(err, replog.ErrStopped):
			return err
		default: // replicas are unavailable, or have moved
			if failures++; failures == quietFailures && ctx.Err() == nil {
				ui.Note(r.app.Err, "note: no new records can be read at present: %v; retrying", err)
			}
			l, err = replog.Log{}, nil
		}
		_ = wait.Sleep(ctx, followEvery)
	}
	return r.ended(ctx, nil)
}

// ended returns nil if the user has ended the command, which is the normal end.
func (*reader) ended(ctx context.Context, err error) error {
	if errors.Is(context.Cause(ctx), ui.ErrSignal) {
		return nil
	}
	return errors.Join(err, context.Cause(ctx))
}
