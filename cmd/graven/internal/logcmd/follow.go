package logcmd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/replog"
)

// followEvery is the time between two looks for new records.
const followEvery = 200 * time.Millisecond

// patientLooks is how many looks in a row fail before the user is told: a few do whenever a writer opens the log.
const patientLooks = 25

// follow writes records as they are committed, until ctx ends. It never disturbs the writer. A replica set that changes, or a
// daemon that restarts, is looked up again.
func (r *reader) follow(ctx context.Context, name string) error {
	daemons, err := r.app.Daemons(r.way)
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
			return ui.WithHint(err, "read again without --from to continue with the oldest record")
		case errors.Is(err, replog.ErrStopped):
			return err
		default: // replicas are away, or have moved
			if failures++; failures == patientLooks && ctx.Err() == nil {
				ui.Note(r.app.Err, "note: no new records can be read at present: %v; retrying", err)
			}
			l, err = replog.Log{}, nil
		}
		select {
		case <-time.After(followEvery):
		case <-ctx.Done():
		}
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
