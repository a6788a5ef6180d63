package server

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"log/slog"
	"net/http"
	"regexp"
	"runtime/debug"
	"time"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/routers"
	"github.com/go-chi/chi/v5/middleware"
	"github.com/gravenio/graven/internal/auth/identity"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
)

// requestInfo holds what the middlewares know about a request. It belongs to the
// request's goroutine.
type requestInfo struct {
	id  string
	err error // the error that fail was called with

	// The contract's operation that the request calls; set by route.
	route     string // path in the contract
	operation *openapi3.Operation
	found     *routers.Route
	params    map[string]string
	headOnly  bool // a HEAD request, which GET's handler answers

	principal   identity.Principal
	reauthorize func() error // repeats authorize for a long request; nil before the first check

	// For the audit log.
	problem    openapi.ProblemType // in the answer
	auditAttrs []slog.Attr
}

type requestInfoKey struct{}

func infoOf(r *http.Request) *requestInfo {
	if info, ok := r.Context().Value(requestInfoKey{}).(*requestInfo); ok {
		return info
	}
	return &requestInfo{}
}

var requestIDPattern = regexp.MustCompile(`^[A-Za-z0-9._-]{1,64}$`)

// identify gives the request an ID: the client's X-Request-Id if it is well-formed.
func (s *Server) identify(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		id := r.Header.Get("X-Request-Id")
		if !requestIDPattern.MatchString(id) {
			id = newRequestID()
		}
		h := w.Header()
		h.Set("X-Request-Id", id)
		h.Set("X-Content-Type-Options", "nosniff")
		info := &requestInfo{id: id}
		ctx := store.WithOrigin(r.Context(), store.Origin{Remote: r.RemoteAddr, RequestID: id})
		next.ServeHTTP(w, r.WithContext(context.WithValue(ctx, requestInfoKey{}, info)))
	})
}

func newRequestID() string {
	var b [8]byte
	_, _ = rand.Read(b[:]) // It never fails: crypto/rand ends the process instead.
	return hex.EncodeToString(b[:])
}

// observe counts, times and logs the request.
func (s *Server) observe(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		start := time.Now()
		ww := middleware.NewWrapResponseWriter(w, r.ProtoMajor)
		defer func() {
			took := time.Since(start)
			s.metrics.observe(r.Method, infoOf(r).route, statusOf(ww), took)
			s.log(r, statusOf(ww), took)
			s.audit(r, statusOf(ww))
		}()
		next.ServeHTTP(ww, r)
	})
}

func statusOf(w middleware.WrapResponseWriter) int {
	if w.Status() == 0 {
		return http.StatusOK
	}
	return w.Status()
}

// responseStarted reports whether a part of the response has been sent.
func responseStarted(w http.ResponseWriter) bool {
	ww, ok := w.(middleware.WrapResponseWriter)
	return ok && ww.Status() != 0
}

// log writes one line about the request: as an error if the server failed, as a warning if
// it was unavailable, else for debugging only.
func (s *Server) log(r *http.Request, status int, took time.Duration) {
	info := infoOf(r)
	level := slog.LevelDebug
	switch {
	case status == http.StatusServiceUnavailable:
		level = slog.LevelWarn
	case status >= http.StatusInternalServerError:
		level = slog.LevelError
	}
	attrs := []slog.Attr{
		slog.String("method", r.Method),
		slog.String("path", r.URL.Path),
		slog.Int("status", status),
		slog.Duration("took", took),
		slog.String("request_id", info.id),
		slog.String("remote", r.RemoteAddr),
	}
	if info.principal.Name != "" {
		attrs = append(attrs, slog.String("principal", info.principal.Name), slog.String("via", string(info.principal.Via)))
	}
	if info.err != nil {
		attrs = append(attrs, slog.Any("error", info.err))
	}
	s.o.Logger.LogAttrs(r.Context(), level, "request", attrs...)
}

// recoverPanic answers 500 if a handler panics, so that the server keeps running.
func (s *Server) recoverPanic(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer func() {
			switch v := recover(); v {
			case nil:
			case http.ErrAbortHandler:
				panic(v)
			default:
				started := responseStarted(w)
				s.fail(w, r, fmt.Errorf("panic: %v\n%s", v, debug.Stack()))
				if started {
					panic(http.ErrAbortHandler) // else the client would take the partial response for complete
				}
			}
		}()
		next.ServeHTTP(w, r)
	})
}
