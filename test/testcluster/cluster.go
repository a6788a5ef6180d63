package testcluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/gravenio/graven/agent"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/controlplane"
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
	URL    string // of the API
	Folder string // see WithTenants

	plane   *controlplane.Plane // runs etcd and the agents' API server; nil if it has failed to start
	options controlplane.Options
	dir     string            // has the folders of the agents
	ends    []func() error    // of the agents, in the order of their starts
	repairs bool              // the agents repair idle volumes, and have the default lease
	tokens  map[string]string // by name; nil without tenants
	zones   map[string]string // by daemon ID
	ways    []*wayToAPI       // of the agents, if they repair

	takers   sync.Map // the function that interrupts an agent's jobs, by daemon ID
	gateways sync.Map // the function that ends the newest gateway of a published volume, by its ID
	detours  sync.Map // the argument of Redirect, by daemon ID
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
	if c.plane != nil {
		all = errors.Join(all, c.plane.Close())
	}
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
	c.options.Server.Keys.Folder = filepath.Join(dir, "master-keys")
	var err error
	if c.plane, err = controlplane.Open(ctx, filepath.Join(dir, "etcd"), c.options); err != nil {
		return err
	}
	c.URL, c.dir = c.plane.URL, dir
	for i := range agents {
		if err := c.startAgent(fmt.Sprintf("d%d", i+1), c.URL); err != nil {
			return err
		}
	}
	for view := c.plane.Store.View(); ; {
		daemons, _ := view.Daemons()
		if len(daemons) == agents && view.HasDisks() && view.JobAgents() == agents && view.Proxies() == agents {
			return nil
		}
		if err := wait.Sleep(ctx, 10*time.Millisecond); err != nil {
			return fmt.Errorf("the daemons have not registered: %w", err)
		}
	}
}

// AddServer runs another API server until the test ends or calls stop. The agents don't use that server.
func (c *Cluster) AddServer(t *testing.T) (url string, stop func()) {
	t.Helper()
	other := c.plane.Beside(t, controlplane.Options{})
	return other.URL, func() {
		if err := other.Close(); err != nil {
			t.Error(err)
		}
	}
}

// AddAgent runs another agent until the test ends, and returns when it has registered. The agent
// reaches the API at url, which may be that of a proxy.
func (c *Cluster) AddAgent(t *testing.T, id, url string) {
	t.Helper()
	if err := c.startAgent(id, url); err != nil {
		t.Fatal(err)
	}
	await.Until(t, "the registration of "+id, func() bool {
		_, ok := c.plane.Store.View().Daemon(id)
		return ok
	})
}

// MasterKeys returns the folder of the API server's master keys, which has none at first.
func (c *Cluster) MasterKeys() string { return c.options.Server.Keys.Folder }

// Disk returns the folder of a daemon's store disk.
func (c *Cluster) Disk(daemonID string) string { return filepath.Join(c.dir, daemonID+"-store") }

func (c *Cluster) startAgent(id, url string) error {
	disk := c.Disk(id)
	if err := os.Mkdir(disk, 0o700); err != nil {
		return err
	}
	if _, err := copies.Format(disk); err != nil {
		return err
	}
	o := agent.Options{
		ID: id, Dir: filepath.Join(c.dir, id), Media: agent.MediaVolatile, PoolSize: poolSize, Endpoints: []string{url},
		StoreDir: disk, Labels: map[string]string{"host": id}, LeaseTTL: time.Minute, Logger: slog.New(slog.DiscardHandler), TakeJobs: c.takeJobs, Publish: c.publish,
	}
	if token := c.tokens[id]; token != "" {
		o.API.Token, o.PoolSize = func() (string, error) { return token, nil }, 4*poolSize
	}
	o.Labels["site"] = "a"
	if zone := c.zones[id]; zone != "" {
		o.Labels["zone"] = zone
	}
	if c.repairs {
		way := &wayToAPI{}
		o.API.Transport, c.ways = way, append(c.ways, way)
		c.ends = append(c.ends, func() error { way.CloseIdleConnections(); return nil })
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
	return c.asAgent(daemonID, func(m *manage.Manager) (err error) {
		o := manage.AgentOptions{DaemonID: daemonID, TransferListen: "127.0.0.1:0"}
		if c.Folder != "" {
			o.Stores = []string{c.Folder}
		}
		for err == nil && ctx.Err() == nil {
			taking, end := context.WithCancel(ctx)
			c.takers.Store(daemonID, end)
			err = m.TakeJobs(taking, o)
			end()
		}
		return err
	})
}

func (c *Cluster) asAgent(daemonID string, f func(*manage.Manager) error) error {
	client, err := c.Connect(daemonID)
	if err != nil {
		return err
	}
	defer client.Close()
	m, err := manage.New(manage.Options{
		API: client.API(), Daemons: redirected{client.Daemons, c, daemonID}, Hostname: daemonID, Targets: c.Targets(),
	})
	if err != nil {
		return err
	}
	return f(m)
}

// Targets returns the folder in which the agents look for the files of backup targets.
func (c *Cluster) Targets() string { return filepath.Join(c.dir, "targets") }
