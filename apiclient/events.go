package apiclient

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/cenkalti/backoff/v5"

	"github.com/gravenio/graven/openapi"
)

// Backoff between attempts to resume a stream.
const (
	minResumeBackoff = 100 * time.Millisecond
	maxResumeBackoff = 5 * time.Second
)

// Events follows the cluster's events. When a stream ends, it connects again, to any server,
// and resumes after the last event that it received. It belongs to one goroutine.
type Events struct {
	c       *Client
	last    int64
	begun   bool // a stream has been opened before
	open    *openapi.EventReader
	backoff *backoff.ExponentialBackOff
	least   time.Duration // of the next backoff, by the last answer's Retry-After

	// OnBreak, if set, is called when a stream has failed or could not be resumed, before
	// the next attempt. It is not called when a server ends the stream normally.
	OnBreak func(error)
}

// Events returns the events after a revision, or new events only if after is 0. The caller
// must close it.
func (c *Client) Events(after int64) *Events {
	e := &Events{c: c, last: after, backoff: &backoff.ExponentialBackOff{
		InitialInterval: minResumeBackoff, RandomizationFactor: 0.5, Multiplier: 2, MaxInterval: maxResumeBackoff,
	}}
	e.backoff.Reset()
	return e
}

// Next blocks until the next event. After a reconnect, some events of the last revision may
// be returned again.
//
// Errors: the context's; a *openapi.ProblemError if repeating the request would not help,
// such as events-gap, after which the caller must read the lists and call Resume; and any
// error if the first stream could not be opened.
func (e *Events) Next(ctx context.Context) (openapi.Event, error) {
	for {
		err := e.connect(ctx)
		if err == nil {
			var ev openapi.Event
			if ev, err = e.read(ctx); err == nil {
				return ev, nil
			}
		}
		if err = e.retry(ctx, err); err != nil {
			return openapi.Event{}, err
		}
	}
}

// LastEventID returns the revision after which the stream resumes.
func (e *Events) LastEventID() int64 { return e.last }

// Resume continues with the events after another revision.
func (e *Events) Resume(after int64) {
	e.Close()
	e.last = after
}

// Close closes the open stream, if any.
func (e *Events) Close() {
	if e.open != nil {
		_ = e.open.Close()
		e.open = nil
	}
}

func (e *Events) connect(ctx context.Context) error {
	if e.open != nil {
		return nil
	}
	after := e.last
	rsp, err := e.c.api.GetEvents(ctx, &openapi.GetEventsParams{LastEventID: &after}) //nolint:bodyclose // The reader owns it.
	if err != nil {
		return err
	}
	e.least = pauseAfter(rsp)
	e.open, err = openapi.NewEventReader(rsp)
	return err
}

func (e *Events) read(ctx context.Context) (openapi.Event, error) {
	e.begun = true
	open := e.open // e.open may be nil by the time the context's function runs
	stop := context.AfterFunc(ctx, func() { _ = open.Close() })
	defer stop()
	ev, err := e.open.Next()
	e.last = max(e.last, e.open.LastEventID())
	if err != nil {
		return ev, fmt.Errorf("%s: %w", e.c.URL(), err)
	}
	e.backoff.Reset()
	return ev, nil
}

// retry waits for the backoff and returns nil, or returns the error if another attempt would
// not help.
func (e *Events) retry(ctx context.Context, err error) error {
	e.Close()
	ended := errors.Is(err, io.EOF) // the server is stopping, or the client was too slow
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case !e.begun, refused(err):
		return err
	case !ended && e.OnBreak != nil:
		e.OnBreak(err)
	}
	t := time.NewTimer(max(e.backoff.NextBackOff(), e.least))
	e.least = 0
	defer t.Stop()
	select {
	case <-t.C:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// refused reports whether the error is an answer that would be the same for another attempt.
func refused(err error) bool {
	p, ok := errors.AsType[*openapi.ProblemError](err)
	return ok && p.Problem.Type != openapi.ProblemBlank && p.Problem.Status < http.StatusInternalServerError &&
		p.Problem.Status != http.StatusTooManyRequests
}
