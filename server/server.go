package server

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/network/httplog"
	"github.com/gravenio/graven/internal/network/localuser"
	"github.com/gravenio/graven/server/notify"
	"github.com/gravenio/graven/store"
	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/net/netutil"
)

// Limits of one request.
const (
	// MaxBodyBytes is the maximum size of a request's body. The largest one, a daemon's
	// report of store.MaxInventory damaged replicas, has 3 MB.
	MaxBodyBytes = 4 << 20
	maxHeaders   = 64 << 10
	// maxConnections is the maximum number of open connections; others wait to be accepted.
	maxConnections = 16 << 10
)

// Options configure a Server. The zero value is for a server that only trusted clients can
// reach.
type Options struct {
	// Logger gets one line for each request; slog.Default() if nil.
	Logger *slog.Logger
	// Audit gets one record with the message "audit" for each request that could change
	// something, whether it succeeded or was refused. Logger if nil.
	Audit *slog.Logger
	// Version is shown in /v1/status.
	Version string
	// Identities authenticates clients, and the contract's roles apply. If nil, the server
	// does not authenticate clients and treats every client as an admin; of this machine's
	// users, Run then admits only root, and the process's own user and group.
	Identities *identity.Authenticator
	// TLS is the TLS configuration of Run's connections; if nil, they are plain HTTP. Run
	// offers HTTP/2 and HTTP/1.1 unless TLS names other protocols. To authenticate clients
	// by certificates, it must request them (tls.RequestClientCert).
	TLS *tls.Config
	// EtcdTLS and EtcdEndpoints say how the store reaches etcd, if it uses TLS. The server raises an
	// alarm before its certificate for etcd, or the certificate of a member, expires.
	EtcdTLS       *identity.TLS
	EtcdEndpoints []string
	// MembersPort says that the host of each voting member of etcd runs an API server with TLS on this port.
	// The server then names these servers to its clients.
	MembersPort string
	// Hosts are the names and IP addresses under which browsers reach the server, without
	// ports. The server refuses requests with another Host, except loopback names. If
	// empty, a server with Identities accepts every Host, and any other server only
	// localhost and IP addresses.
	Hosts []string
	// Origins are other sites whose web pages may use the API, such as https://ui.example.com; "*"
	// allows every site. If clients are authenticated, such a page must send a token.
	Origins []string
	// RateLimit is the maximum number of requests per second, averaged over RateWindow, of
	// one client, or of one address if clients are not authenticated; 0 for no limit.
	RateLimit int
	// HeaderTimeout, BodyTimeout and WriteTimeout limit how long a client may take to send a
	// request's header and its body, and to read the answer; 10 s, 30 s and 1 min if zero.
	// In an event stream, each write has its own timeout.
	HeaderTimeout, BodyTimeout, WriteTimeout time.Duration
	// LoopbackOnly refuses requests whose Host or Origin is not a loopback name, so that
	// other sites' web pages can't control a development server.
	LoopbackOnly bool
	// VolumeStore is where clients create volumes when the user names no store, as a store's URL; "" for none.
	VolumeStore string
	// Keys says where the master keys of encrypted volumes are.
	Keys KeyOptions
	// Destinations is the folder with the destinations of notifications, as NAME.yaml; "" for none.
	Destinations string
	// Registry is where the server registers its metrics; it is served as /metrics. A new
	// one if nil.
	Registry *prometheus.Registry
	// ShutdownTimeout is how long Run waits for running requests when it ends; 10 s if zero.
	ShutdownTimeout time.Duration
	// GatewayTimeout is how long a client's request waits for a volume's gateway, or for audits of copies; 8 s if zero. Clients wait for 10 s.
	GatewayTimeout time.Duration
	// KeepAlive is the time between comments on an idle event stream; 15 s if
	// zero.
	KeepAlive time.Duration
}

func (o Options) withDefaults() Options {
	if o.Logger == nil {
		o.Logger = slog.Default()
	}
	if o.Audit == nil {
		o.Audit = o.Logger
	}
	if o.Registry == nil {
		o.Registry = prometheus.NewRegistry()
	}
	def := func(d *time.Duration, v time.Duration) {
		if *d == 0 {
			*d = v
		}
	}
	def(&o.ShutdownTimeout, 10*time.Second)
	def(&o.GatewayTimeout, 8*time.Second)
	def(&o.KeepAlive, 15*time.Second)
	def(&o.HeaderTimeout, 10*time.Second)
	def(&o.BodyTimeout, 30*time.Second)
	def(&o.WriteTimeout, time.Minute)
	return o
}

func (o Options) validate() error {
	for _, f := range []struct {
		name string
		v    time.Duration
	}{
		{"ShutdownTimeout", o.ShutdownTimeout},
		{"GatewayTimeout", o.GatewayTimeout},
		{"KeepAlive", o.KeepAlive},
		{"HeaderTimeout", o.HeaderTimeout},
		{"BodyTimeout", o.BodyTimeout},
		{"WriteTimeout", o.WriteTimeout},
		{"RateLimit", time.Duration(o.RateLimit)},
	} {
		if f.v < 0 {
			return fmt.Errorf("server: %s must not be negative", f.name)
		}
	}
	for _, origin := range o.Origins {
		if err := CheckOrigin(origin); err != nil {
			return fmt.Errorf("server: Origins: %w", err)
		}
	}
	return nil
}

// Server serves the control plane's API.
type Server struct {
	store        *store.Store
	o            Options
	contract     *contract
	crossOrigin  *http.CrossOriginProtection
	limits       limits
	snapshots    snapshots
	space        costly[store.Space]
	hostLoss     costly[store.HostLoss]
	certificates *certificates
	managers     managers
	masterKeys   *masterKeys
	notifier     *notify.Notifier
	metrics      *metrics
	audits       *auditLog
	handler      http.Handler

	stop     sync.Once
	stopping chan struct{} // closed when event streams, and requests that are held open, must end
}

// New validates the options and the contract and starts nothing.
func New(st *store.Store, o Options) (*Server, error) {
	o = o.withDefaults()
	if err := o.validate(); err != nil {
		return nil, err
	}
	contract, err := loadContract()
	if err != nil {
		return nil, err
	}
	s := &Server{store: st, o: o, contract: contract, certificates: newCertificates(st, &o), limits: newLimits(o.RateLimit), stopping: make(chan struct{})}
	s.masterKeys, err = newMasterKeys(o.Keys, func() []store.Volume { return st.View().EncryptedVolumes() })
	if err != nil {
		return nil, err
	}
	s.notifier = s.newNotifier()
	if s.crossOrigin, err = newCrossOrigin(o.Hosts); err != nil {
		return nil, err
	}
	if s.metrics, err = newMetrics(o.Registry, newViewCollector(st, &s.snapshots), newAlarmCollector(s), newVolumeCollector(st), newSpaceCollector(s)); err != nil {
		return nil, err
	}
	if err := s.watchCertificate(o.Registry); err != nil {
		return nil, err
	}
	s.audits = newAuditLog(o.Audit)
	s.handler = s.newRouter()
	return s, nil
}

// Handler returns the handler that Run serves, for callers with an HTTP server of their
// own. Its event streams end with their requests, or when Run ends.
func (s *Server) Handler() http.Handler { return s.handler }

// Run serves on the listener until ctx ends. Then it closes the listener, ends the event
// streams, waits for running requests and returns nil. Call it once.
func (s *Server) Run(ctx context.Context, ln net.Listener) error {
	srv := &http.Server{
		Handler:           s.handler,
		ReadHeaderTimeout: s.o.HeaderTimeout,
		WriteTimeout:      s.o.WriteTimeout,
		IdleTimeout:       2 * time.Minute,
		MaxHeaderBytes:    maxHeaders,
		ConnContext:       withConnection,
		ErrorLog:          httplog.New(s.o.Logger),
	}
	if s.o.Identities == nil {
		ln = localuser.Guard{Tell: tellStranger, Logger: s.o.Logger}.Listener(ln)
	}
	ln = netutil.LimitListener(ln, maxConnections)
	if s.o.TLS != nil {
		ln = tls.NewListener(ln, offerHTTP2(s.o.TLS))
	}
	served := make(chan error, 1)
	go func() { served <- srv.Serve(ln) }()
	counting, stop := context.WithCancel(ctx)
	var counted sync.WaitGroup
	counted.Go(func() { s.snapshots.run(counting, s.store.View()) })
	counted.Go(func() { s.certificates.run(counting, s.ownAlarms) })
	counted.Go(func() { s.managers.run(counting, s.store) })
	counted.Go(func() { s.masterKeys.run(counting) })
	counted.Go(func() { s.notifier.Run(counting) })
	counted.Go(func() { (&standbys{s: s}).run(counting) })
	defer counted.Wait()
	defer stop()
	select {
	case err := <-served:
		s.endStreams()
		return fmt.Errorf("server: serve: %w", err)
	case <-ctx.Done():
	}
	s.endStreams()
	err := s.shutdown(ctx, srv)
	if serr := <-served; !errors.Is(serr, http.ErrServerClosed) {
		err = errors.Join(err, fmt.Errorf("server: serve: %w", serr))
	}
	return err
}

func (s *Server) endStreams() { s.stop.Do(func() { close(s.stopping) }) }

func (s *Server) shutdown(ctx context.Context, srv *http.Server) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), s.o.ShutdownTimeout)
	defer cancel()
	if err := srv.Shutdown(ctx); err != nil {
		return errors.Join(fmt.Errorf("server: requests were still running after the shutdown timeout of %v: %w", s.o.ShutdownTimeout, err), srv.Close())
	}
	return nil
}
