package clusters

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/volume/copies"
)

// A killed dev takes its agents with it; the next one finds everything.
func TestKilledDevLeavesNoAgents(t *testing.T) {
	e2e.Long(t)
	dir := t.TempDir()
	c := e2e.StartDev(t, dir, "--pool-size", e2e.SmallPool)
	e2e.Must(t, "log", "create", "l1", "--capacity", e2e.SmallLog, "--api", c.API)
	var pids []int
	for _, id := range []string{"d1", "d2", "d3"} {
		pid, _ := c.Agent(id)
		pids = append(pids, pid)
	}
	c.Process.Send(t, syscall.SIGKILL)
	c.Process.Exit(t)
	// Started while they still leave: it waits for them.
	c = e2e.StartDev(t, dir, "--pool-size", e2e.SmallPool)
	for _, pid := range pids {
		if !e2e.PIDGone(pid) {
			t.Errorf("agent %d of the killed dev still runs", pid)
		}
	}
	if out := e2e.Must(t, "log", "ls", "--api", c.API); !strings.Contains(out, "l1") {
		t.Errorf("the second start lacks log l1:\n%s", out)
	}
}

// Ctrl-C on a terminal reaches dev and its agents at the same time.
func TestDevEndsInOrder(t *testing.T) {
	e2e.Long(t)
	c := e2e.StartDev(t, t.TempDir(), "--pool-size", e2e.SmallPool)
	var pids []int
	for _, id := range []string{"d1", "d2", "d3"} {
		pid, _ := c.Agent(id)
		pids = append(pids, pid)
		if err := syscall.Kill(pid, syscall.SIGINT); err != nil {
			t.Fatal(err)
		}
	}
	c.Process.Send(t, syscall.SIGINT)
	if status := c.Process.Exit(t); status != 0 || !strings.Contains(c.Process.Stdout(), "stopped") {
		t.Errorf("exit status %d\n%s%s", status, c.Process.Stdout(), c.Process.Stderr())
	}
	for _, pid := range pids {
		if !e2e.PIDGone(pid) {
			t.Errorf("agent %d outlived dev", pid)
		}
	}
}

func TestSecondDevIsRefused(t *testing.T) {
	e2e.Long(t)
	dir := t.TempDir()
	c := e2e.StartDev(t, dir, "--pool-size", e2e.SmallPool)
	_, errs, status := e2e.Run(t, nil, "dev", "--data", dir, "--api", "127.0.0.1:0")
	if status != 1 || !strings.Contains(errs, "another graven dev (process ") || !strings.Contains(errs, "hint: ") {
		t.Errorf("second dev in one folder: exit status %d\n%s", status, errs)
	}
	_, port, err := net.SplitHostPort(strings.TrimPrefix(c.API, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	_, errs, status = e2e.Run(t, nil, "dev", "--data", t.TempDir(), "--api", "127.0.0.1:"+port)
	if status != 1 || !strings.Contains(errs, "port "+port+" is in use") || !strings.Contains(errs, "--api") {
		t.Errorf("dev on an occupied port: exit status %d\n%s", status, errs)
	}
	// A second agent on a pool that is served already.
	_, command := c.Agent("d1")
	_, errs, status = e2e.Run(t, nil, command...)
	if status != 1 || !strings.Contains(errs, "error: ") {
		t.Errorf("second agent on a pool: exit status %d\n%s", status, errs)
	}
	t.Logf("second agent says: %s", errs)
}

// A cluster starts again after a start that was so short that the pool does not have its number.
func TestDevAfterShortStart(t *testing.T) {
	e2e.Long(t)
	dir := t.TempDir()
	pool := filepath.Join(dir, "d1", "pool")
	restart := func() {
		t.Helper()
		if err := e2e.StartDev(t, dir, "--daemons", "1", "--pool-size", "16M").Stop(); err != nil {
			t.Fatal(err)
		}
	}
	restart()
	before, err := os.ReadFile(pool)
	if err != nil {
		t.Fatal(err)
	}
	restart()
	if err := os.WriteFile(pool, before, 0o600); err != nil {
		t.Fatal(err)
	}
	restart()
}

// The pools of a cluster grow with --pool-size. Without it they keep their size, and one that is smaller than they are is reported.
func TestDevPoolsGrow(t *testing.T) {
	e2e.Long(t)
	dir := t.TempDir()
	for _, start := range []struct{ set, size, says string }{
		{"16M", "16 MiB", ""},
		{"", "16 MiB", ""},
		{"32M", "32 MiB", ""},
		{"16M", "32 MiB", "the pool of d1 keeps its 32 MiB"},
		{"32M --thin", "32 MiB", ""},
		{"32M", "32 MiB", ""},
	} {
		args := []string{"--daemons", "1"}
		if start.set != "" {
			args = append(args, strings.Fields("--pool-size "+start.set)...)
		}
		c := e2e.StartDev(t, dir, args...)
		if errs := c.Process.Stderr(); strings.Contains(errs, "keeps its") != (start.says != "") || !strings.Contains(errs, start.says) {
			t.Errorf("--pool-size %q: %s; want %q", start.set, errs, start.says)
		}
		if err := c.Stop(); err != nil {
			t.Fatal(err)
		}
		if out := e2e.Must(t, "pool", "info", filepath.Join(dir, "d1")); !strings.Contains(out, start.size+" (") {
			t.Errorf("--pool-size %q: want %s\n%s", start.set, start.size, out)
		}
	}
}

// Each agent of a development cluster has a store disk of its own, and a new one if the cluster begins anew.
func TestDevHasStoreDisks(t *testing.T) {
	e2e.Long(t)
	dir := t.TempDir()
	for range 2 {
		if err := e2e.StartDev(t, dir, "--daemons", "2", "--pool-size", e2e.SmallPool, "--media", "volatile").Stop(); err != nil {
			t.Fatal(err)
		}
		for _, id := range []string{"d1", "d2"} {
			if err := copies.Examine(filepath.Join(dir, id, "store"), copies.Options{Daemon: "another"}); !errors.Is(err, copies.ErrOtherDaemon) {
				t.Errorf("%s has not used its disk: %v", id, err)
			}
		}
	}
}

// TestFailedDevLeavesTheMediumOpen: the next start may choose another one.
func TestFailedDevLeavesTheMediumOpen(t *testing.T) {
	e2e.Long(t)
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	dir := t.TempDir()
	if _, errs, status := e2e.Run(t, nil, "dev", "--data", dir, "--media", "volatile", "--api", taken.Addr().String()); status != e2e.ExitFailed || !strings.Contains(errs, "in use") {
		t.Errorf("exit status %d, %s", status, errs)
	}
	e2e.StartDev(t, dir, "--media", "file", "--daemons", "1", "--pool-size", e2e.SmallPool)
}

func TestDevStartsWithADrainedDaemon(t *testing.T) {
	e2e.Long(t)
	data := t.TempDir()
	c := e2e.StartDev(t, data, "--pool-size", "16MiB")
	e2e.Must(t, "daemon", "drain", "d3", "--api", c.API)
	c.AwaitState("d3", openapi.DaemonDraining)
	if err := c.Stop(); err != nil {
		t.Fatal(err)
	}
	c = e2e.StartDev(t, data, "--pool-size", "16MiB")
	c.Process.Await(t, `log create l1 --replicas 2 --ack 2`)
	c.Process.Await(t, `d3 is drained.*daemon undrain d3`)
}
