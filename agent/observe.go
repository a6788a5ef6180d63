package agent

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus/promhttp"
	"golang.org/x/net/netutil"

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

// LocalOnly refuses requests whose Host is not a loopback address. It prevents DNS
// rebinding: a web page that reads from this machine through its user's browser. A request
// without Host, as load balancers send by HTTP/1.0, does not come from a browser.
func LocalOnly(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		host := (&url.URL{Host: r.Host}).Hostname()
		if ip := net.ParseIP(host); r.Host != "" && !strings.EqualFold(host, "localhost") && (ip == nil || !ip.IsLoopback()) {
			http.Error(w, fmt.Sprintf("Host %.100q is refused: use localhost, 127.0.0.1 or [::1]", r.Host), http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// listenForReaders listens for clients that read metrics, and limits their connections.
func listenForReaders(address string, secured *tls.Config) (net.Listener, error) {
	ln, err := listen("MetricsListen", address)
	if err != nil {
		return nil, err
	}
	ln = netutil.LimitListener(ln, maxReaders)
	if secured != nil {
		ln = tls.NewListener(ln, secured)
	}
	return ln, nil
}

// observe serves HTTP on ln until ctx ends.
func (a *Agent) observe(ctx context.Context, ln net.Listener) error {
	srv := &http.Server{
		Handler: a.observability(), ReadTimeout: readTimeout, WriteTimeout: writeTimeout, IdleTimeout: idleTimeout,
		MaxHeaderBytes: maxHeaders, ErrorLog: httplog.New(a.log),
	}
	if at, ok := ln.Addr().(*net.TCPAddr); ok && at.IP.IsLoopback() && a.opts.MetricsTLS == nil {
		srv.Handler = LocalOnly(srv.Handler)
	}
	stop := context.AfterFunc(ctx, func() { _ = srv.Close() }) // no answer here is worth waiting for
	defer stop()
	if err := srv.Serve(ln); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("agent: serve metrics: %w", err)
	}
	return nil
}
