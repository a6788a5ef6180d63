package main

import (
	"net"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/test/await"
	"github.com/gravenio/graven/openapi"
)

// awaitLog waits until the API shows a log in a state.
func (c *cluster) awaitLog(name string, want openapi.LogState) {
	c.t.Helper()
	var last openapi.Log
	await.Until(c.t, func() string { return name + " is " + string(last.State) + ", not " + string(want) }, func() bool {
		last = c.log(name)
		return last.State == want
	})
}

// A daemon that lives is no copy of what it never got: one that was away while the log
// was written for the first time counts nowhere, until it has been filled.
func TestALiveDaemonIsNoCopy(t *testing.T) {
	skipShort(t)
	c := startDev(t, t.TempDir(), "--ttl", "2s", "--pool-size", smallPool)
	run := func(args ...string) (out, errs string, status int) {
		t.Helper()
		return graven(t, strings.NewReader("hi"), append(args, "--api", c.api)...)
	}
	must(t, "log", "create", "l1", "--capacity", smallLog, "--api", c.api)
	if out := must(t, "daemon", "ls", "--api", c.api); strings.Count(out, " 1 ") != 3 {
		t.Errorf("each daemon has a replica that was placed on it:\n%s", out)
	}
	c.kill("d3")
	out, errs, status := run("log", "append", "l1", "-")
	if status != 0 || !strings.Contains(out, "2 of 3 have all committed records; not d3") {
		t.Errorf("append: exit status %d\n%s%s", status, out, errs)
	}
	c.restart("d3")
	c.awaitState("d3", openapi.DaemonUp)
	c.awaitLog("l1", openapi.LogDegraded)
	if out := must(t, "log", "ls", "--api", c.api); !strings.Contains(out, "d3(unfilled)") {
		t.Errorf("log ls:\n%s", out)
	}

	c.kill("d2")
	c.awaitState("d2", openapi.DaemonDown)
	c.awaitLog("l1", openapi.LogUnavailable)
	if out, errs, status := run("status"); status != exitFailed || !strings.Contains(out, "log l1 has 1 of 3 complete replicas and needs 2") ||
		!strings.Contains(errs, "a log is unavailable") {
		t.Errorf("status: exit status %d\n%s%s", status, out, errs)
	}
	if _, errs, status := run("daemon", "rm", "d2", "--lost"); status == 0 || !strings.Contains(errs, "too few complete replicas") {
		t.Fatalf("the second of two copies was given up: exit status %d\n%s", status, errs)
	}

	// Any open fills what it reaches; then there are two copies without d2.
	if out := must(t, "log", "recover", "l1", "--api", c.api); !strings.Contains(out, "recovered") {
		t.Errorf("recover:\n%s", out)
	}
	c.awaitLog("l1", openapi.LogDegraded)
	must(t, "status", "--api", c.api)
	must(t, "daemon", "rm", "d2", "--lost", "--api", c.api)
	if out := must(t, "log", "read", "l1", "--api", c.api); out != "hi" {
		t.Errorf("read %q", out)
	}
}

// A daemon at an address that nobody can dial says so, and is given nothing.
func TestADaemonThatNobodyCanDial(t *testing.T) {
	skipShort(t)
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	nobody := ln.Addr().String()
	_ = ln.Close() // so that nobody listens there
	c := startDev(t, t.TempDir(), "--daemons", "2", "--ttl", "2s", "--pool-size", smallPool)
	d3 := start(t, nil, "agent", "--id", "d3", "--dir", t.TempDir(), "--pool-size", smallPool, "--label", "host=d3",
		"--advertise", nobody, "--api", c.api)
	d3.await(t, "the advertised address can't be dialled")
	c.awaitState("d3", openapi.DaemonUp)
	if out := must(t, "daemon", "ls", "--api", c.api); !strings.Contains(out, "up(unreachable)") || !strings.Contains(out, nobody) {
		t.Errorf("daemon ls:\n%s", out)
	}
	if out := must(t, "status", "--api", c.api); !strings.Contains(out, "daemon-unreachable: writers can't connect to daemon d3") {
		t.Errorf("status:\n%s", out)
	}
	if _, errs, status := graven(t, nil, "log", "create", "l1", "--capacity", smallLog, "--api", c.api); status == 0 || !strings.Contains(errs, "excluded by rule unreachable: 1") {
		t.Errorf("three replicas on two daemons: exit status %d\n%s", status, errs)
	}
}
