package server

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server/internal/api"
	"github.com/gravenio/graven/store"
)

const (
	eventsPath = "/v1/events"
	// eventWriteTimeout ends a stream whose client does not read.
	eventWriteTimeout = 20 * time.Second
)

// GetEvents implements api.StrictServerInterface.
func (s *Server) GetEvents(ctx context.Context, r api.GetEventsRequestObject) (api.GetEventsResponseObject, error) {
	after := deref(r.Params.Since)
	if r.Params.LastEventID != nil {
		after = *r.Params.LastEventID
	}
	gen := s.generation()
	after, ok := gen.decode(after)
	if !ok {
		return nil, fmt.Errorf("%w: etcd was restored from a backup since", store.ErrCompacted)
	}
	if after == 0 {
		after = s.store.View().Revision()
	}
	sub, err := s.store.Events(ctx, after)
	if err != nil {
		return nil, err
	}
	info, _ := ctx.Value(requestInfoKey{}).(*requestInfo)
	return &eventStream{ctx: ctx, authorize: info.reauthorize, server: s, sub: sub, after: after, generation: gen, headOnly: info.headOnly}, nil
}

// eventStream writes a subscription as server-sent events. It belongs to its
// request, which is why it may hold the request's context.
type eventStream struct {
	ctx        context.Context //nolint:containedctx // See above.
	authorize  func() error    // fails once the client may no longer read events
	server     *Server
	sub        *store.Subscription
	after      int64      // the stream begins with the events after this revision
	generation generation // the stream ends with it
	// headOnly ends the stream after its headers: a HEAD request would never end otherwise.
	headOnly bool

	w http.ResponseWriter
	c *http.ResponseController
}

// VisitGetEventsResponse writes events until the client disconnects, the
// subscription ends or the server stops; none of these is an error.
func (e *eventStream) VisitGetEventsResponse(w http.ResponseWriter) error {
	defer e.sub.Close()
	e.server.metrics.streams.Inc()
	defer e.server.metrics.streams.Dec()
	e.w, e.c = w, http.NewResponseController(w)
	h := w.Header()
	h.Set("Content-Type", "text/event-stream")
	h.Set("Cache-Control", "no-store")
	h.Set("X-Accel-Buffering", "no") // else proxies such as nginx delay events
	w.WriteHeader(http.StatusOK)
	if e.headOnly {
		return nil
	}
	if err := e.write(fmt.Sprintf("retry: 1000\nid: %d\n\n", e.generation.encode(e.after))); err != nil {
		return err
	}
	return e.run()
}

func (e *eventStream) run() error {
	alive := time.NewTicker(e.server.o.KeepAlive)
	defer alive.Stop()
	for {
		var err error
		select {
		case ev, ok := <-e.sub.C:
			if !ok {
				return e.sub.Err()
			}
			err = e.event(&ev)
		case <-alive.C:
			if e.authorize() != nil {
				return nil // The client gets the error when it reconnects.
			}
			err = e.write(": still here\n\n")
		case <-e.ctx.Done():
			return nil
		case <-e.server.stopping:
			return nil
		}
		if err != nil {
			return err
		}
	}
}

// event writes one event, with the revision from which the client can resume.
func (e *eventStream) event(ev *store.Event) error {
	out := openapi.Event{
		Revision: e.generation.encode(ev.Revision), Kind: openapi.EventKind(ev.Kind), ID: ev.ID, Deleted: ev.Deleted,
		Journal: journal(ev.Journal),
	}
	if ev.Daemon != nil {
		d := daemon(ev.Daemon)
		out.Daemon = &d
	}
	if ev.Log != nil {
		l := log(ev.Log)
		out.Log = &l
	}
	if ev.Volume != nil {
		v := volume(ev.Volume)
		out.Volume = &v
	}
	if ev.Operator != nil {
		o := operator(ev.Operator)
		out.Operator = &o
	}
	if ev.Job != nil {
		out.Job = job(ev.Job)
	}
	data, err := json.Marshal(out)
	if err != nil {
		return fmt.Errorf("encode event: %w", err)
	}
	return e.write(fmt.Sprintf("event: %s\nid: %d\ndata: %s\n\n", out.Kind, e.generation.encode(ev.Resume), data))
}

func (e *eventStream) write(text string) error {
	// HTTP/2 also ends an idle stream at its write deadline, so the deadline must be after
	// the next keep-alive.
	_ = e.c.SetWriteDeadline(time.Now().Add(e.server.o.KeepAlive + eventWriteTimeout)) // ResponseWriters in tests may lack deadlines.
	if _, err := e.w.Write([]byte(text)); err != nil {
		return fmt.Errorf("write event: %w", err)
	}
	if err := e.c.Flush(); err != nil {
		return fmt.Errorf("flush event: %w", err)
	}
	return nil
}
