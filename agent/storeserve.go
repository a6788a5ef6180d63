package agent

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"

	"github.com/gravenio/graven/internal/auth/grant"
	"github.com/gravenio/graven/internal/network/httplog"
	"github.com/gravenio/graven/rdmaio/tcp"
)

// maxGateways is how many connections for each store disk are open at a time; more wait to be accepted.
const maxGateways = 2048

// listenForGateways listens for clients of the store disk.
func (a *Agent) listenForGateways() (net.Listener, error) {
	ln, err := listen("StoreListen", a.opts.StoreListen)
	if err != nil {
		return nil, err
	}
	var secured *tls.Config
	if a.opts.TLS != nil {
		secured = tcp.ServerTLS(a.opts.TLS)
	}
	return a.protect(ln, maxGateways*len(a.store.all), secured), nil
}

// serve serves HTTP on ln until ctx ends, and then lets running requests end.
func (s *storeDisks) serve(ctx context.Context, ln net.Listener) error {
	srv := &http.Server{
		Handler: s, ReadHeaderTimeout: readTimeout, IdleTimeout: idleTimeout, MaxHeaderBytes: maxHeaders, ErrorLog: httplog.New(s.a.log),
	}
	if s.a.opts.TLS == nil {
		srv.Handler = s.a.underOwnNames(s)
	}
	ended := make(chan struct{})
	stop := context.AfterFunc(ctx, func() {
		defer close(ended)
		last, cancel := context.WithTimeout(context.WithoutCancel(ctx), s.a.opts.LeaveTimeout/2)
		defer cancel()
		if srv.Shutdown(last) != nil {
			_ = srv.Close() // cuts off what still runs
		}
	})
	err := srv.Serve(ln)
	if !stop() {
		<-ended
	}
	if !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("agent: serve copies of volumes: %w", err)
	}
	return nil
}

// ServeHTTP implements [http.Handler].
func (d *storeDisk) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if h := d.serving.Load(); h != nil {
		(*h).ServeHTTP(w, r)
		return
	}
	w.Header().Set("Connection", "close") // else the server waits for an object that is being put
	http.Error(w, fmt.Sprintf("the store disk of daemon %s can't be used: %v", d.a.id, d.failure()), http.StatusServiceUnavailable)
}

// storeTrust returns what the store disk needs to verify grants.
func (a *Agent) storeTrust() (keys grant.Ring, cluster string, period uint64) {
	if id := a.pool.Identity().Cluster; !id.IsZero() {
		cluster = id.String()
	}
	return a.trust.keys(), cluster, a.trust.present()
}
