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
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/gravenio/graven/agent"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/server"
	"github.com/gravenio/graven/store"
	"github.com/gravenio/graven/volume/copies"
)

const (
	agents    = 3
	poolSize  = 4 << 30 // of memory that is used only when it is written
	startTime = 2 * time.Minute
)

// Cluster is a running cluster.
type Cluster struct {
	URL string // of the API

	ends []func() error // in the order of the starts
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
	etcd, err := store.StartEmbedded(context.Background(), filepath.Join(dir, "etcd"), store.EmbeddedOptions{Logger: quiet})
	if err != nil {
		return err
	}
	c.ends = append(c.ends, etcd.Close)
	st, err := store.New(etcd.Client, store.Options{Logger: quiet, Lease: etcd.Lease})
	if err != nil {
		return err
	}
	srv, err := server.New(st, server.Options{Logger: quiet})
	if err != nil {
		return err
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	c.URL = "http://" + ln.Addr().String()
	c.background(st.Run)
	c.background(func(ctx context.Context) error { return srv.Run(ctx, ln) })
	if err := st.WaitReady(ctx); err != nil {
		return err
	}
	for i := range agents {
		if err := c.startAgent(dir, fmt.Sprintf("d%d", i+1), quiet); err != nil {
			return err
		}
	}
	for {
		daemons, _ := st.View().Daemons()
		if len(daemons) == agents && st.View().HasDisks() {
			return nil
		}
		if err := wait.Sleep(ctx, 10*time.Millisecond); err != nil {
			return fmt.Errorf("the daemons have not registered: %w", err)
		}
	}
}

func (c *Cluster) startAgent(dir, id string, log *slog.Logger) error {
	disk := filepath.Join(dir, id+"-store")
	if err := os.Mkdir(disk, 0o700); err != nil {
		return err
	}
	if _, err := copies.Format(disk); err != nil {
		return err
	}
	a, err := agent.New(agent.Options{
		ID: id, Dir: filepath.Join(dir, id), Media: agent.MediaVolatile, PoolSize: poolSize, Endpoints: []string{c.URL},
		StoreDir: disk, Labels: map[string]string{"host": id}, LeaseTTL: time.Minute, Logger: log,
	})
	if err != nil {
		return err
	}
	c.background(a.Run)
	<-a.Listening()
	return nil
}
