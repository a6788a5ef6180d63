package main

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/volume/copies"
)

// A killed dev takes its agents with it; the next one finds everything.
func TestKilledDevLeavesNoAgents(t *testing.T) {
	skipShort(t)
	dir := t.TempDir()
	c := startDev(t, dir, "--pool-size", smallPool)
	must(t, "log", "create", "l1", "--capacity", smallLog, "--api", c.api)
	var pids []int
	for _, id := range []string{"d1", "d2", "d3"} {
		pid, _ := c.agent(id)
		pids = append(pids, pid)
	}
	c.dev.signal(t, syscall.SIGKILL)
	c.dev.exit(t)
	// Started while they still leave: it waits for them.
	c = startDev(t, dir, "--pool-size", smallPool)
	for _, pid := range pids {
		if !pidGone(pid) {
			t.Errorf("agent %d of the killed dev still runs", pid)
		}
	}
	if out := must(t, "log", "ls", "--api", c.api); !strings.Contains(out, "l1") {
		t.Errorf("the second start lacks log l1:\n%s", out)
	}
}

// Ctrl-C on a terminal reaches dev and its agents at the same time.
func TestDevEndsInOrder(t *testing.T) {
	skipShort(t)
	c := startDev(t, t.TempDir(), "--pool-size", smallPool)
	var pids []int
	for _, id := range []string{"d1", "d2", "d3"} {
		pid, _ := c.agent(id)
		pids = append(pids, pid)
		if err := syscall.Kill(pid, syscall.SIGINT); err != nil {
			t.Fatal(err)
		}
	}
	c.dev.signal(t, syscall.SIGINT)
	if status := c.dev.exit(t); status != 0 || !strings.Contains(c.dev.stdout(), "stopped") {
		t.Errorf("exit status %d\n%s%s", status, c.dev.stdout(), c.dev.stderr())
	}
	for _, pid := range pids {
		if !pidGone(pid) {
			t.Errorf("agent %d outlived dev", pid)
		}
	}
}

func TestSecondDevIsRefused(t *testing.T) {
	skipShort(t)
	dir := t.TempDir()
	c := startDev(t, dir, "--pool-size", smallPool)
	_, errs, status := graven(t, nil, "dev", "--data", dir, "--api", "127.0.0.1:0")
	if status != 1 || !strings.Contains(errs, "another graven dev (process ") || !strings.Contains(errs, "hint: ") {
		t.Errorf("second dev in one folder: exit status %d\n%s", status, errs)
	}
	_, port, err := net.SplitHostPort(strings.TrimPrefix(c.api, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	_, errs, status = graven(t, nil, "dev", "--data", t.TempDir(), "--api", "127.0.0.1:"+port)
	if status != 1 || !strings.Contains(errs, "port "+port+" is in use") || !strings.Contains(errs, "--api") {
		t.Errorf("dev on an occupied port: exit status %d\n%s", status, errs)
	}
	// A second agent on a pool that is served already.
	_, command := c.agent("d1")
	_, errs, status = graven(t, nil, command...)
	if status != 1 || !strings.Contains(errs, "error: ") {
		t.Errorf("second agent on a pool: exit status %d\n%s", status, errs)
	}
	t.Logf("second agent says: %s", errs)
}

// A cluster starts again after a start that was so short that the pool does not have its number.
func TestDevAfterShortStart(t *testing.T) {
	skipShort(t)
	dir := t.TempDir()
	pool := filepath.Join(dir, "d1", "pool")
	restart := func() {
		t.Helper()
		if err := startDev(t, dir, "--daemons", "1", "--pool-size", "16M").stop(); err != nil {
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
	skipShort(t)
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
		c := startDev(t, dir, args...)
		if errs := c.dev.stderr(); strings.Contains(errs, "keeps its") != (start.says != "") || !strings.Contains(errs, start.says) {
			t.Errorf("--pool-size %q: %s; want %q", start.set, errs, start.says)
		}
		if err := c.stop(); err != nil {
			t.Fatal(err)
		}
		if out := must(t, "pool", "info", filepath.Join(dir, "d1")); !strings.Contains(out, start.size+" (") {
			t.Errorf("--pool-size %q: want %s\n%s", start.set, start.size, out)
		}
	}
}

// Each agent of a development cluster has a store disk of its own, and a new one if the cluster begins anew.
func TestDevHasStoreDisks(t *testing.T) {
	skipShort(t)
	dir := t.TempDir()
	for range 2 {
		if err := startDev(t, dir, "--daemons", "2", "--pool-size", smallPool, "--media", "volatile").stop(); err != nil {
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
	skipShort(t)
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	dir := t.TempDir()
	if _, errs, status := graven(t, nil, "dev", "--data", dir, "--media", "volatile", "--api", taken.Addr().String()); status != exitFailed || !strings.Contains(errs, "in use") {
		t.Errorf("exit status %d, %s", status, errs)
	}
	startDev(t, dir, "--media", "file", "--daemons", "1", "--pool-size", smallPool)
}
