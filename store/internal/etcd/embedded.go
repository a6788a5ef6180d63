package etcd

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"os"
	"path/filepath"
	"sync"
	"time"

	caller "github.com/gravenio/graven/internal/auth/identity"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3client"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3rpc"
	"go.etcd.io/etcd/server/v3/proxy/grpcproxy/adapter"
	"golang.org/x/sys/unix"
)

// ErrFolderInUse means that another process runs etcd in the folder.
var ErrFolderInUse = errors.New("store: etcd folder is in use by another process")

// EmbeddedOptions configure StartEmbedded. The zero value uses the defaults.
type EmbeddedOptions struct {
	// ClientPort and PeerPort are ports on 127.0.0.1; 0 means a free one. Without TLS, PeerPort is not opened.
	ClientPort, PeerPort int
	// QuotaBytes is the maximum size of the database; etcd's default if 0.
	QuotaBytes int64
	// TLS configures TLS for both ports, if it names files. Clients then need a certificate of one
	// of its authorities. etcd reads certificate and key again for each connection.
	TLS caller.Files
	// Logger gets etcd's messages, at least one level lower than etcd's own; slog.Default() if nil.
	Logger *slog.Logger
	// Failed is called with an error after which etcd can't continue, such as a full disk, and must
	// end the process. Without it, etcd panics or exits.
	Failed func(error)
}

// Embedded is an etcd with a single member in this process. It stores its data in one folder, syncs
// each write before it acknowledges it, and compacts its history every hour.
type Embedded struct {
	// Client is connected without a socket. Close closes it.
	Client *clientv3.Client
	// Lease is for store.Options.Lease.
	Lease pb.LeaseClient

	etcd      *embed.Etcd
	endpoint  string
	stopPlain func() // see servePlain
	lock      *os.File
	close     sync.Once

	using  sync.RWMutex
	closed bool
}

// maintenance prevents Status from reading a database that is being closed. Without a socket in
// between, nothing else prevents it.
type maintenance struct {
	clientv3.Maintenance
	e *Embedded
}

// Status implements clientv3.Maintenance.
func (m maintenance) Status(ctx context.Context, endpoint string) (*clientv3.StatusResponse, error) {
	m.e.using.RLock()
	defer m.e.using.RUnlock()
	if m.e.closed {
		return nil, fmt.Errorf("%w: it has been closed", ErrUnavailable)
	}
	return m.Maintenance.Status(ctx, endpoint)
}

// StartEmbedded starts etcd in the folder, which it creates if necessary, and returns when etcd
// serves. Without TLS, it serves only gRPC, and only to root and the process's own user and group.
func StartEmbedded(ctx context.Context, dir string, o EmbeddedOptions) (*Embedded, error) {
	if o.Logger == nil {
		o.Logger = slog.Default()
	}
	lock, err := lockFolder(dir)
	if err != nil {
		return nil, err
	}
	config := ServerConfig(o, dir)
	if o.TLS.Empty() {
		config.ListenClientUrls, config.ListenPeerUrls = nil, nil // see servePlain
	}
	etcd, err := embed.StartEtcd(config)
	if err != nil {
		_ = lock.Close()
		return nil, fmt.Errorf("store: start etcd in %s: %w", dir, err)
	}
	e := &Embedded{etcd: etcd, stopPlain: func() {}, lock: lock}
	select {
	case <-etcd.Server.ReadyNotify():
	case err = <-etcd.Err():
	case <-ctx.Done():
		err = context.Cause(ctx)
	}
	if !o.TLS.Empty() {
		e.endpoint = "https://" + etcd.Clients[0].Addr().String()
	} else if err == nil {
		err = e.servePlain(config, o.Logger)
	}
	if err != nil {
		_ = e.Close()
		return nil, fmt.Errorf("store: start etcd in %s: %w", dir, err)
	}
	e.Client = v3client.New(etcd.Server)
	e.Client.Maintenance = maintenance{e.Client.Maintenance, e}
	e.Lease = adapter.LeaseServerToLeaseClient(v3rpc.NewQuotaLeaseServer(etcd.Server))
	return e, nil
}

// ServerConfig returns the configuration of a member that keeps its data in the folder.
func ServerConfig(o EmbeddedOptions, dir string) *embed.Config {
	at := func(port int) url.URL {
		return url.URL{Scheme: o.scheme(), Host: fmt.Sprintf("127.0.0.1:%d", port)}
	}
	c := embed.NewConfig()
	c.Name = "graven"
	c.Dir = filepath.Join(dir, "data")
	c.ListenClientUrls, c.AdvertiseClientUrls = []url.URL{at(o.ClientPort)}, []url.URL{at(o.ClientPort)}
	c.ListenPeerUrls, c.AdvertisePeerUrls = []url.URL{at(o.PeerPort)}, []url.URL{at(o.PeerPort)}
	c.InitialCluster = c.InitialClusterFromName(c.Name)
	if !o.TLS.Empty() {
		info := transport.TLSInfo{
			CertFile: o.TLS.Cert, KeyFile: o.TLS.Key, TrustedCAFile: o.TLS.CA, ClientCertAuth: true, MinVersion: tls.VersionTLS13,
		}
		c.ClientTLSInfo, c.PeerTLSInfo = info, info
	}
	c.AutoCompactionMode, c.AutoCompactionRetention = embed.CompactorModePeriodic, "1h"
	c.QuotaBackendBytes = o.QuotaBytes
	c.EnableGRPCGateway = false
	c.WarningUnaryRequestDuration = time.Second
	c.ZapLoggerBuilder = embed.NewZapLoggerBuilder(zapLogger(o.Logger).WithOptions(o.hooks()...))
	return c
}

func (o EmbeddedOptions) scheme() string {
	if o.TLS.Empty() {
		return "http"
	}
	return "https"
}

// lockFolder locks the folder. A second process gets an error; etcd itself would wait forever.
func lockFolder(dir string) (*os.File, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("store: create etcd folder: %w", err)
	}
	f, err := os.OpenFile(filepath.Join(dir, "lock"), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, fmt.Errorf("store: lock etcd folder: %w", err)
	}
	if err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		_ = f.Close()
		if errors.Is(err, unix.EWOULDBLOCK) {
			return nil, fmt.Errorf("%w: %s", ErrFolderInUse, dir)
		}
		return nil, fmt.Errorf("store: lock etcd folder %s: %w", dir, err)
	}
	return f, nil
}

// ServerOf returns the member, for tests that inspect it. It is not a method, because package store
// publishes the methods of Embedded.
func ServerOf(e *Embedded) *embed.Etcd { return e.etcd }

// Endpoint is the URL for etcd's own tools.
func (e *Embedded) Endpoint() string { return e.endpoint }

// Err delivers the error after which etcd has stopped.
func (e *Embedded) Err() <-chan error { return e.etcd.Err() }

// Close stops etcd and waits until it has stopped. Stop everything that uses Client first. Close
// may be called more than once.
func (e *Embedded) Close() error {
	var err error
	e.close.Do(func() {
		e.using.Lock()
		e.closed = true
		e.using.Unlock()
		if e.Client != nil {
			err = e.Client.Close()
		}
		e.stopPlain()
		e.etcd.Close()
		err = errors.Join(err, e.lock.Close())
	})
	if errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}
