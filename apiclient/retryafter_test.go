package apiclient

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/openapi"
)

// busyServer refuses its first requests with Retry-After. It needs no network, so the clock can be synctest's.
type busyServer struct {
	status, refusals int
	retryAfter       string

	begun time.Time
	asked []int // the second of each request
}

func (b *busyServer) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	b.asked = append(b.asked, int(time.Since(b.begun)/time.Second))
	switch {
	case len(b.asked) <= b.refusals:
		w.Header().Set("Date", "Sun, 06 Nov 1994 08:49:00 GMT") // the server's clock is wrong
		w.Header().Set("Retry-After", b.retryAfter)
		problem(w, b.status, openapi.ProblemUnavailable)
	case r.Body != nil:
		_, _ = io.Copy(io.Discard, r.Body)
		fallthrough
	default:
		answerJSON(w, openapi.Job{JobID: "j1", State: openapi.JobDone})
	}
	return w.Result(), nil
}

func TestRetryAfter(t *testing.T) {
	t.Parallel()
	get := func(ctx context.Context, c *Client) error {
		_, err := NewJobs(c.API()).Get(ctx, "j1")
		return err
	}
	follow := func(ctx context.Context, c *Client) error {
		_, err := NewJobs(c.API()).Wait(ctx, "j1", nil)
		return err
	}
	post := func(ctx context.Context, c *Client) error {
		_, err := decodeJob(c.API().CreateLogWithResponse(ctx, nil, openapi.CreateLogRequest{}))
		return err
	}
	upload := func(ctx context.Context, c *Client) error {
		_, err := NewVolumes(c.API(), nil).Upload(ctx, "v1", strings.NewReader("x"), UploadOptions{})
		return err
	}
	hurried := func(ctx context.Context, c *Client) error {
		ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
		defer cancel()
		_ = get(ctx, c)
		return get(ctx, c)
	}
	for name, one := range map[string]struct {
		server busyServer
		call   func(context.Context, *Client) error
		asked  []int
		fails  bool
	}{
		"seconds":             {busyServer{status: 429, refusals: 2, retryAfter: "7"}, get, []int{0, 7, 14}, false},
		"a date":              {busyServer{status: 503, refusals: 1, retryAfter: "Sun, 06 Nov 1994 08:49:09 GMT"}, get, []int{0, 9}, false},
		"nonsense":            {busyServer{status: 503, refusals: 1, retryAfter: "-1"}, get, []int{0}, true},
		"always":              {busyServer{status: 503, refusals: 9, retryAfter: "1"}, get, []int{0, 1, 2, 3}, true},
		"too long in all":     {busyServer{status: 429, refusals: 9, retryAfter: "40"}, get, []int{0, 40}, true},
		"beyond the deadline": {busyServer{status: 429, refusals: 1, retryAfter: "7"}, hurried, []int{0, 0}, false},
		"a refused POST":      {busyServer{status: 429, refusals: 1, retryAfter: "2"}, post, []int{0, 2}, false},
		"a doubtful POST":     {busyServer{status: 503, refusals: 1, retryAfter: "2"}, post, []int{0}, true},
		"an upload":           {busyServer{status: 429, refusals: 1, retryAfter: "2"}, upload, []int{0, 2}, false},
		"a loop":              {busyServer{status: 503, refusals: 5, retryAfter: "2"}, follow, []int{0, 2, 4, 6, 8, 10}, false},
		"a loop, for years":   {busyServer{status: 429, refusals: 1, retryAfter: "99999999999999999999"}, follow, []int{0, 60}, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				one.server.begun = time.Now()
				err := one.call(t.Context(), client(t, Options{Transport: &one.server}, "http://127.0.0.1:1"))
				if (err != nil) != one.fails || !slices.Equal(one.server.asked, one.asked) {
					t.Errorf("requests at the seconds %v, want %v; error: %v", one.server.asked, one.asked, err)
				}
			})
		})
	}
}
