package agent

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/gravenio/graven/internal/network/httplog"

	"github.com/gravenio/graven/openapi"
)

// Limits of the HTTP server for metrics.
const (
	readTimeout  = 5 * time.Second // of a whole request
	writeTimeout = time.Minute     // of an answer
	idleTimeout  = time.Minute
	maxHeaders   = 64 << 10
	maxReaders   = 64 // concurrent connections; more wait to be accepted
)

// observability serves /metrics for Prometheus, and /healthz, which answers 503 while the
// pool is read-only.
func (a *Agent) observability() http.Handler {
	metrics := promhttp.HandlerFor(a.opts.Registry, promhttp.HandlerOpts{})
	mux := http.NewServeMux()
	for _, method := range []string{http.MethodGet, http.MethodOptions} { // GET includes HEAD; load balancers use any of the three
		mux.Handle(method+" /metrics", metrics)
		mux.HandleFunc(method+" /healthz", a.answerHealth)
	}
	return a.refuseRevoked(mux)
}

func (a *Agent) answerHealth(w http.ResponseWriter, _ *http.Request) {
	h := a.health()
	if h.State == openapi.HealthReadOnly {
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	fmt.Fprintln(w, h.State, h.Reason)
}

// listenForReaders listens for clients that read metrics, and limits their connections.
func (a *Agent) listenForReaders() (net.Listener, error) {
	ln, err := listen("MetricsListen", a.opts.MetricsListen)
	if err != nil {
		return nil, err
	}
	return a.protect(ln, maxReaders, a.opts.MetricsTLS), nil
}

// observe serves HTTP on ln until ctx ends.
func (a *Agent) observe(ctx context.Context, ln net.Listener) error {
	srv := &http.Server{
		Handler: a.observability(), ReadTimeout: readTimeout, WriteTimeout: writeTimeout, IdleTimeout: idleTimeout,
		MaxHeaderBytes: maxHeaders, ErrorLog: httplog.New(a.log),
	}
	if a.opts.MetricsTLS == nil {
		srv.Handler = a.underOwnNames(srv.Handler)
	}
	stop := context.AfterFunc(ctx, func() { _ = srv.Close() }) // no answer here is worth waiting for
	defer stop()
	if err := srv.Serve(ln); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("agent: serve metrics: %w", err)
	}
	return nil
}
