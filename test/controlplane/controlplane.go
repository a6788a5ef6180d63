package controlplane

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/server"
	"github.com/gravenio/graven/store"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/testport"
)

// Options configure a control plane. The zero value is usable.
type Options struct {
	Store  store.Options
	Server server.Options
	// Listen returns the server's listener, at each start of the server; any loopback port if nil.
	Listen func() net.Listener
	// Starting leaves the store as it is before it has read etcd's state, for as long as it exists.
	Starting bool
}

// Plane is a running control plane.
type Plane struct {
	URL    string // of the API
	Etcd   *store.Embedded
	Store  *store.Store
	Server *server.Server

	options          Options
	ownsEtcd         bool
	storing, serving *job
}

// Start runs a control plane until the test ends. Its port stays reserved while its server is stopped.
func Start(tb testing.TB, o Options) *Plane {
	tb.Helper()
	p, err := Open(tb.Context(), tb.TempDir(), o.reserved(tb))
	return closeAtEnd(tb, p, err)
}

// Open runs a control plane until Close, with etcd's data in the folder. The context limits only the start.
func Open(ctx context.Context, dir string, o Options) (*Plane, error) {
	etcd, err := store.StartEmbedded(ctx, dir, store.EmbeddedOptions{Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		return nil, err
	}
	return (&Plane{Etcd: etcd, ownsEtcd: true, options: o}).start(ctx)
}

// Beside runs another store and server on the same etcd until the test ends.
func (p *Plane) Beside(tb testing.TB, o Options) *Plane {
	tb.Helper()
	other, err := (&Plane{Etcd: p.Etcd, options: o.reserved(tb)}).start(tb.Context())
	return closeAtEnd(tb, other, err)
}

// StopServer tells the server to end, as a signal would, and does not wait for it.
func (p *Plane) StopServer() { p.serving.cancel() }

// RestartServer ends the server, and puts a new server before the same store.
func (p *Plane) RestartServer(tb testing.TB) {
	tb.Helper()
	if err := p.serving.end(); err != nil {
		tb.Fatal(err)
	}
	if err := p.serve(); err != nil {
		tb.Fatal(err)
	}
}

// Expire ends a daemon's lease, as its time would.
func (p *Plane) Expire(tb testing.TB, daemonID string) {
	tb.Helper()
	live, err := p.Etcd.Client.Get(tb.Context(), "/graven/live/"+daemonID)
	if err != nil || len(live.Kvs) != 1 {
		tb.Fatalf("daemon %s has no lease: %v", daemonID, err)
	}
	if _, err := p.Etcd.Client.Revoke(tb.Context(), clientv3.LeaseID(live.Kvs[0].Lease)); err != nil {
		tb.Fatal(err)
	}
}

// Close ends the control plane. It may be called twice.
func (p *Plane) Close() error {
	err := errors.Join(p.serving.end(), p.storing.end())
	if p.ownsEtcd {
		err = errors.Join(err, p.Etcd.Close())
	}
	return err
}

func (o Options) reserved(tb testing.TB) Options {
	tb.Helper()
	if o.Listen == nil {
		address := testport.Reserve(tb)
		o.Listen = func() net.Listener { return testport.Listen(tb, address) }
	}
	return o
}

func closeAtEnd(tb testing.TB, p *Plane, err error) *Plane {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		if err := p.Close(); err != nil {
			tb.Errorf("control plane: %v", err)
		}
	})
	return p
}

func (p *Plane) start(ctx context.Context) (*Plane, error) {
	o, quiet := &p.options, slog.New(slog.DiscardHandler)
	o.Store.Lease, o.Store.Logger, o.Server.Logger = p.Etcd.Lease, cmp.Or(o.Store.Logger, quiet), cmp.Or(o.Server.Logger, quiet)
	var err error
	if p.Store, err = store.New(p.Etcd.Client, o.Store); err == nil {
		err = p.serve()
	}
	if err == nil && !o.Starting {
		p.storing = background(p.Store.Run)
		ctx, cancel := context.WithTimeout(ctx, await.Patience)
		defer cancel()
		err = p.Store.WaitReady(ctx)
	}
	if err != nil {
		return nil, fmt.Errorf("start a control plane: %w", errors.Join(err, p.Close()))
	}
	return p, nil
}

func (p *Plane) serve() error {
	srv, err := server.New(p.Store, p.options.Server)
	if err != nil {
		return err
	}
	var ln net.Listener
	if p.options.Listen != nil {
		ln = p.options.Listen()
	} else if ln, err = net.Listen("tcp", "127.0.0.1:0"); err != nil {
		return err
	}
	if url := "http://" + ln.Addr().String(); url != p.URL { // clients read the URL during a restart
		p.URL = url
	}
	p.Server, p.serving = srv, background(func(ctx context.Context) error { return srv.Run(ctx, ln) })
	return nil
}

// job is a function that runs in a goroutine of its own.
type job struct {
	cancel context.CancelFunc
	wait   func() error
}

func background(run func(context.Context) error) *job {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- run(ctx) }()
	return &job{cancel: cancel, wait: sync.OnceValue(func() error { return <-done })}
}

// end cancels the job and returns its error. A nil job was never started.
func (j *job) end() error {
	if j == nil {
		return nil
	}
	j.cancel()
	return j.wait()
}
