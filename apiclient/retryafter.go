package apiclient

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/gravenio/graven/internal/wait"
)

const (
	// maxRetryWait is the longest time that one call waits because of Retry-After.
	maxRetryWait = time.Minute
	// maxRepeats is how often a call repeats its request because of Retry-After.
	maxRepeats = 3
	// leastAttempt is the time that a wait must leave before the deadline of its call.
	leastAttempt = time.Second
	// maxHolds is the number of requests for which a client remembers a Retry-After.
	maxHolds = 1024
)

// Do implements openapi.HttpRequestDoer. The request must be addressed to the first server.
//
// Errors: a *NoAnswerError, or the cause of the request's cancelled context.
func (c *Client) Do(r *http.Request) (*http.Response, error) {
	ctx, name := r.Context(), r.Method+" "+r.URL.RequestURI()
	var waited, busy time.Duration
	for repeats := 0; ; repeats++ {
		if d := c.holds.left(name); d > 0 && hasTime(ctx, d) {
			if wait.Sleep(ctx, d) != nil {
				return nil, fmt.Errorf("wait as the API server has asked: %w", context.Cause(ctx))
			}
			waited += d
		}
		begun := time.Now()
		rsp, err := c.failOver(r)
		d, asked := retryAfter(rsp)
		if !asked || strings.HasSuffix(r.URL.Path, "/readyz") { // there, 503 is the answer to the question
			return rsp, err
		}
		c.holds.add(name, min(d, maxRetryWait))
		busy += time.Since(begun)
		safe := repeatable(r) || rsp.StatusCode == http.StatusTooManyRequests && canResend(r)
		if !safe || repeats == maxRepeats || waited+d > maxRetryWait || busy > c.o.Timeout || !hasTime(ctx, d) {
			return rsp, nil
		}
	}
}

// hasTime reports whether a call can wait for d, and make an attempt afterwards.
func hasTime(ctx context.Context, d time.Duration) bool {
	deadline, ok := ctx.Deadline()
	return !ok || time.Until(deadline) >= d+leastAttempt
}

// retryAfter returns how long an answer with the status 429 or 503 asks the client to wait
// (RFC 9110, 10.2.3). rsp may be nil.
func retryAfter(rsp *http.Response) (_ time.Duration, asked bool) {
	if rsp == nil || rsp.StatusCode != http.StatusTooManyRequests && rsp.StatusCode != http.StatusServiceUnavailable {
		return 0, false
	}
	text := rsp.Header.Get("Retry-After")
	if seconds, err := strconv.ParseUint(text, 10, 31); err == nil || errors.Is(err, strconv.ErrRange) {
		return time.Duration(seconds) * time.Second, true
	}
	at, err := http.ParseTime(text)
	if err != nil {
		return 0, false
	}
	now, err := http.ParseTime(rsp.Header.Get("Date")) // the server's clock may differ from ours
	if err != nil {
		now = time.Now()
	}
	return min(max(0, at.Sub(now)), 2*maxRetryWait), true
}

// pauseAfter returns the pause of a loop after an answer, which may be nil.
func pauseAfter(rsp *http.Response) time.Duration {
	d, _ := retryAfter(rsp)
	return min(d, maxRetryWait)
}

// holds remembers until when servers have asked not to get a request again, so that a caller's own
// loop obeys them, too. Other requests go on: a full queue of jobs must not delay the renewal of a lease.
type holds struct {
	mu    sync.Mutex
	until map[string]time.Time
}

func (h *holds) add(request string, d time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.until == nil || len(h.until) >= maxHolds {
		h.until = map[string]time.Time{}
	}
	h.until[request] = time.Now().Add(d)
}

func (h *holds) left(request string) time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	return time.Until(h.until[request])
}
