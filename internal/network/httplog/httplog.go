package httplog

import (
	"bytes"
	"log" //nolint:depguard // http.Server accepts no other logger.
	"log/slog"
	"strings"
	"sync"
	"time"
)

const (
	pause    = time.Minute
	maxKinds = 64 // of errors that are counted separately
)

// New returns a logger for [net/http.Server.ErrorLog].
func New(to *slog.Logger) *log.Logger {
	return log.New(&reports{to: to, now: time.Now, kinds: map[string]*kind{}}, "", 0)
}

// reports logs the errors of one HTTP server.
type reports struct {
	to  *slog.Logger
	now func() time.Time

	mu    sync.Mutex
	kinds map[string]*kind
}

type kind struct {
	next time.Time // when the next error of this kind is logged
	held int       // errors suppressed since the last one that was logged
}

// Write logs one error.
func (r *reports) Write(b []byte) (int, error) {
	text := string(bytes.TrimSpace(b))
	if held, due := r.due(text); due {
		r.to.Warn("HTTP server error: "+text, "held_back", held)
	}
	return len(b), nil
}

// due counts the error, and reports whether to log it and how many were suppressed before.
func (r *reports) due(text string) (held int, due bool) {
	name := text
	if i := strings.IndexAny(text, "0123456789["); i >= 0 {
		name = text[:i]
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	k := r.kinds[name]
	if k == nil {
		if len(r.kinds) == maxKinds {
			clear(r.kinds)
		}
		k = &kind{}
		r.kinds[name] = k
	}
	now := r.now()
	if now.Before(k.next) {
		k.held++
		return 0, false
	}
	held, k.held, k.next = k.held, 0, now.Add(pause)
	return held, true
}
