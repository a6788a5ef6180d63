package vmtest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/fleet"
)

// cluster is one of an etcd, an API server and an agent on each module of memory: d0, d1
// and so on.
type cluster struct {
	*fleet.Fleet
	api string
}

// newCluster starts a cluster with so many agents on new pools.
func newCluster(t testing.TB, dir string, agents int) *cluster {
	t.Helper()
	for i := range agents {
		run(t, "graven", "pool", "format", device(i), "--media", "pmem", "--replicas", "16")
	}
	return startCluster(t, dir, agents)
}

// startCluster starts a cluster on the pools that are there. Its folder holds the rest.
func startCluster(t testing.TB, dir string, agents int) *cluster {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	f := fleet.New(dir)
	t.Cleanup(func() { stop(t, f) })
	must(t, f.AddEtcd(1, "--unsafe-no-fsync=false"))
	must(t, f.StartEtcd(ctx))
	server, err := f.AddServer("--ttl", "15s") // a replacement waits for renewals, but the CPUs are slow
	must(t, err)
	must(t, server.Start())
	must(t, server.Ready(ctx))
	for i := range agents {
		a, err := f.AddAgent(fmt.Sprintf("d%d", i), 1, true, "--media", "pmem", "--pool", device(i),
			"--listen", fmt.Sprintf("%s:%d", os.Getenv("GRAVEN_TEST_CARD"), 7100+i), "--insecure")
		must(t, err)
		must(t, a.Start())
	}
	c := &cluster{Fleet: f, api: server.URL}
	await.NoError(t, func() error {
		if up := bytes.Count(c.graven(t, "daemon", "ls", "--state", "up", "-o", "json"), []byte(`"daemon_id"`)); up != agents {
			return fmt.Errorf("%d of %d daemons are up", up, agents)
		}
		return nil
	})
	return c
}

// stop ends a cluster. Its logs go with the machine, so a test that failed shows their ends.
func stop(t testing.TB, f *fleet.Fleet) {
	t.Helper()
	if err := f.Close(); err != nil {
		t.Error(err)
	}
	for _, d := range f.Died() {
		t.Error(d)
	}
	scandals, err := f.Scandals()
	if err != nil {
		t.Error(err)
	}
	for _, s := range scandals {
		t.Error(s)
	}
	if !t.Failed() {
		return
	}
	logs, err := filepath.Glob(f.Dir() + "/*.log")
	must(t, err)
	for _, path := range logs {
		b, err := os.ReadFile(path)
		must(t, err)
		t.Logf("%s ends with:\n%s", filepath.Base(path), b[max(0, len(b)-2000):])
	}
}

// graven runs a command on the cluster, which must succeed, and returns its output.
func (c *cluster) graven(t testing.TB, args ...string) []byte {
	t.Helper()
	return run(t, "graven", append(args, "--api", c.api)...)
}

func run(t testing.TB, program string, args ...string) []byte {
	t.Helper()
	out, err := attempt(t, program, args...)
	if e, ok := errors.AsType[*exec.ExitError](err); ok {
		t.Fatalf("%s %v: %v\n%s%s", program, args, err, out, e.Stderr)
	}
	must(t, err)
	return out
}

// attempt runs a program that may fail, and returns its output.
func attempt(t testing.TB, program string, args ...string) ([]byte, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	return exec.CommandContext(ctx, program, args...).Output()
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
