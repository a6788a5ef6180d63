package testcluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/gravenio/graven"
	"github.com/gravenio/graven/agent"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/server"
	"github.com/gravenio/graven/store"
	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/manage"
)

const (
	agents    = 3
	poolSize  = 4 << 30 // of memory that is used only when it is written
	startTime = 2 * time.Minute
)

// Cluster is a running cluster.
type Cluster struct {
	URL string // of the API

	etcd *store.Embedded
	ends []func() error // in the order of the starts

	control   *Cluster            // runs etcd and the agents' API server
	listen    func() net.Listener // for that server; nil for any port
	partBytes int64               // see store.Options
	repairs   bool                // the agents repair idle volumes, and have the default lease
}

// Main runs the tests of a package beside one cluster, and returns the exit status. It calls
// prepare before the tests, and looks for goroutines that are left afterwards.
func Main(m *testing.M, prepare func(*Cluster) error) (code int) {
	dir, err := os.MkdirTemp("", "graven-cluster-")
	if err == nil {
		defer func() { _ = os.RemoveAll(dir) }() // in the folder for temporary files
		c := &Cluster{}
		if err = c.start(dir); err == nil {
			err = prepare(c)
		}
		if err == nil {
			code = m.Run()
		}
		err = errors.Join(err, c.stop())
	}
	if err == nil && code == 0 {
		err = goleak.Find()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return code
}

func (c *Cluster) stop() (all error) {
	for _, end := range slices.Backward(c.ends) {
		all = errors.Join(all, end())
	}
	c.ends = nil
	return all
}

func (c *Cluster) background(f func(context.Context) error) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- f(ctx) }()
	c.ends = append(c.ends, func() error { cancel(); return <-done })
}

func (c *Cluster) start(dir string) error {
	ctx, cancel := context.WithTimeout(context.Background(), startTime)
	defer cancel()
	quiet := slog.New(slog.DiscardHandler)
	c.ends = append(c.ends, func() error { return c.control.stop() })
	st, err := c.startControl(ctx, filepath.Join(dir, "etcd"))
	if err != nil {
		return err
	}
	c.URL = c.control.URL
	for i := range agents {
		if err := c.startAgent(dir, fmt.Sprintf("d%d", i+1), quiet); err != nil {
			return err
		}
	}
	for {
		daemons, _ := st.View().Daemons()
		if len(daemons) == agents && st.View().HasDisks() && st.View().JobAgents() == agents && st.View().Proxies() == agents {
			return nil
		}
		if err := wait.Sleep(ctx, 10*time.Millisecond); err != nil {
			return fmt.Errorf("the daemons have not registered: %w", err)
		}
	}
}

// startControl starts etcd in a folder, and the agents' API server.
func (c *Cluster) startControl(ctx context.Context, dir string) (_ *store.Store, err error) {
	quiet := slog.New(slog.DiscardHandler)
	c.control = &Cluster{listen: c.listen, partBytes: c.partBytes}
	if c.etcd, err = store.StartEmbedded(context.WithoutCancel(ctx), dir, store.EmbeddedOptions{Logger: quiet}); err != nil {
		return nil, err
	}
	c.control.etcd, c.control.ends = c.etcd, []func() error{c.etcd.Close}
	return c.control.startServer(ctx, quiet)
}

func (c *Cluster) startServer(ctx context.Context, log *slog.Logger) (*store.Store, error) {
	st, err := store.New(c.etcd.Client, store.Options{Logger: log, Lease: c.etcd.Lease, PartBytes: c.partBytes})
	if err != nil {
		return nil, err
	}
	srv, err := server.New(st, server.Options{Logger: log})
	if err != nil {
		return nil, err
	}
	var ln net.Listener
	if c.listen != nil {
		ln = c.listen()
	} else if ln, err = net.Listen("tcp", "127.0.0.1:0"); err != nil {
		return nil, err
	}
	c.URL = "http://" + ln.Addr().String()
	c.background(st.Run)
	c.background(func(ctx context.Context) error { return srv.Run(ctx, ln) })
	return st, st.WaitReady(ctx)
}

// AddServer runs another API server until the test ends or calls stop. The agents don't use that server.
func (c *Cluster) AddServer(t *testing.T) (url string, stop func()) {
	t.Helper()
	other := &Cluster{etcd: c.etcd}
	stop = sync.OnceFunc(func() {
		if err := other.stop(); err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(stop)
	if _, err := other.startServer(t.Context(), slog.New(slog.DiscardHandler)); err != nil {
		t.Fatal(err)
	}
	return other.URL, stop
}

func (c *Cluster) startAgent(dir, id string, log *slog.Logger) error {
	disk := filepath.Join(dir, id+"-store")
	if err := os.Mkdir(disk, 0o700); err != nil {
		return err
	}
	if _, err := copies.Format(disk); err != nil {
		return err
	}
	o := agent.Options{
		ID: id, Dir: filepath.Join(dir, id), Media: agent.MediaVolatile, PoolSize: poolSize, Endpoints: []string{c.URL},
		StoreDir: disk, Labels: map[string]string{"host": id}, LeaseTTL: time.Minute, Logger: log, TakeJobs: c.takeJobs, Publish: c.publish,
	}
	if c.repairs {
		o.LeaseTTL, o.Tend = 0, func(ctx context.Context, volumeID string) error {
			return c.asAgent(id, func(m *manage.Manager) error { return m.RepairCopies(ctx, volumeID, "agent "+id) })
		}
	}
	a, err := agent.New(o)
	if err != nil {
		return err
	}
	c.background(a.Run)
	<-a.Listening()
	return nil
}

func (c *Cluster) takeJobs(ctx context.Context, daemonID string) error {
	return c.asAgent(daemonID, func(m *manage.Manager) error {
		return m.TakeJobs(ctx, manage.AgentOptions{DaemonID: daemonID, TransferListen: "127.0.0.1:0"})
	})
}

func (c *Cluster) asAgent(daemonID string, f func(*manage.Manager) error) error {
	client, err := graven.Connect(graven.Config{API: c.URL, Via: "tcp", NoEnvironment: true})
	if err != nil {
		return err
	}
	defer client.Close()
	m, err := manage.New(manage.Options{API: client.API(), Daemons: client.Daemons, Hostname: daemonID})
	if err != nil {
		return err
	}
	return f(m)
}
