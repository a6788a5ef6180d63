package apiclient

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"mime"
	"net/http"
	"net/http/httptrace"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/openapi"
)

// attempt is the result of sending a request to one server.
type attempt struct {
	response *http.Response
	err      error
	failover bool // another server may answer differently
	harmless bool // the server can't have carried out the request
}

// send sends the request to server n. left is the number of servers that may still be
// tried, including this one. A hasty attempt may fail with errSlowToConnect.
func (c *Client) send(r *http.Request, n, left int, hasty bool) (a attempt) {
	ctx, cancel := context.WithCancelCause(r.Context())
	limit := c.share(r.Context(), left)
	timer := time.AfterFunc(limit, func() { cancel(&timeoutError{"no answer", limit}) })
	if upload := sourceOf(r); upload != nil { // only the time without progress is limited
		upload.watch(ctx.Done(), func() { timer.Reset(limit) })
		defer upload.watch(ctx.Done(), nil)
	}
	var progress connecting
	if hasty {
		progress.giveUp = cancel
	}
	out, err := c.requestFor(httptrace.WithClientTrace(ctx, progress.trace()), r, c.servers.url(n))
	if err == nil {
		a.response, err = c.http.Do(out) //nolint:bodyclose // readAll or the caller closes it.
	}
	if err == nil && (isStream(a.response) || isContent(r, a.response)) {
		if timer.Stop() {
			if isStream(a.response) {
				a.response.Body = newStream(a.response.Body, c.o.StreamIdle, cancel)
			} else {
				a.response.Body = newContent(a.response.Body, contentTime, cancel)
			}
			return a
		}
		err = context.Cause(ctx)
		_ = a.response.Body.Close()
	}
	if err == nil {
		err = readAll(a.response)
	}
	if err != nil {
		a.response, a.harmless = nil, !progress.isConnected()
		if cause := context.Cause(ctx); cause != nil {
			err = cause
		}
	}
	timer.Stop()
	cancel(nil)
	if a.err = err; err == nil {
		a.classify()
	}
	c.blameProxy(&a, out)
	return a
}

// readAll reads the response's body into memory and replaces it.
func readAll(r *http.Response) error {
	defer func() { _ = r.Body.Close() }()
	b, err := io.ReadAll(io.LimitReader(r.Body, maxAnswer+1))
	switch {
	case err != nil:
		return err
	case len(b) > maxAnswer:
		return ErrAnswerTooLong
	}
	r.Body = &buffered{bytes.NewReader(b), b}
	return nil
}

// buffered is a body that has been read into memory.
type buffered struct {
	*bytes.Reader
	all []byte
}

func (*buffered) Close() error { return nil }

// classify sets failover and harmless by the response.
func (a *attempt) classify() {
	r := a.response
	if r.StatusCode < http.StatusMultipleChoices {
		return
	}
	a.harmless = r.StatusCode == http.StatusUnauthorized
	a.failover = a.harmless || r.StatusCode >= http.StatusInternalServerError || !isProblem(r)
}

// isProblem reports whether the response is a problem with a type from the contract.
func isProblem(r *http.Response) bool {
	mt, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	b, ok := r.Body.(*buffered)
	var p openapi.Problem
	return ok && mt == openapi.ProblemMediaType && json.Unmarshal(b.all, &p) == nil &&
		p.Type != "" && p.Type != openapi.ProblemBlank
}

func isStream(r *http.Response) bool {
	mt, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	return r.StatusCode == http.StatusOK && mt == "text/event-stream"
}

// stream is the body of an event stream. It fails when no data arrives for the idle time.
type stream struct {
	io.ReadCloser
	idle    time.Duration
	timer   *time.Timer
	cancel  context.CancelCauseFunc
	expired *atomic.Bool
}

func newStream(body io.ReadCloser, idle time.Duration, cancel context.CancelCauseFunc) *stream {
	s := &stream{ReadCloser: body, idle: idle, cancel: cancel, expired: new(atomic.Bool)}
	s.timer = time.AfterFunc(idle, func() {
		s.expired.Store(true)
		cancel(nil)
	})
	return s
}

func (s *stream) Read(b []byte) (int, error) {
	s.timer.Reset(s.idle)
	n, err := s.ReadCloser.Read(b)
	if err != nil && s.expired.Load() {
		err = &timeoutError{"no data on the event stream", s.idle}
	}
	return n, err
}

func (s *stream) Close() error {
	s.timer.Stop()
	s.cancel(nil)
	return s.ReadCloser.Close()
}
