package logs

import (
	"net"
	"strings"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/e2e"
)

// A daemon that lives is no copy of what it never got: one that was away while the log
// was written for the first time counts nowhere, until it has been filled.
func TestALiveDaemonIsNoCopy(t *testing.T) {
	e2e.Long(t)
	c := e2e.StartDev(t, t.TempDir(), "--ttl", e2e.ShortLease.String(), "--pool-size", e2e.SmallPool)
	run := func(args ...string) (out, errs string, status int) {
		t.Helper()
		return e2e.Run(t, strings.NewReader("hi"), append(args, "--api", c.API)...)
	}
	e2e.Must(t, "log", "create", "l1", "--capacity", e2e.SmallLog, "--api", c.API)
	if out := e2e.Must(t, "daemon", "ls", "--api", c.API); strings.Count(out, " 1 ") != 3 {
		t.Errorf("each daemon has a replica that was placed on it:\n%s", out)
	}
	c.Kill("d3")
	out, errs, status := run("log", "append", "l1", "-")
	if status != 0 || !strings.Contains(out, "2 of 3 have all committed records; not d3") {
		t.Errorf("append: exit status %d\n%s%s", status, out, errs)
	}
	restartAgents(c, "d3")
	c.AwaitState("d3", openapi.DaemonUp)
	c.AwaitLog("l1", openapi.LogDegraded)
	if out := e2e.Must(t, "log", "ls", "--api", c.API); !strings.Contains(out, "d3(unfilled)") {
		t.Errorf("log ls:\n%s", out)
	}

	c.Kill("d2")
	c.AwaitState("d2", openapi.DaemonDown)
	c.AwaitLog("l1", openapi.LogUnavailable)
	if out, errs, status := run("status"); status != e2e.ExitFailed || !strings.Contains(out, "log l1 has 1 of 3 complete replicas and needs 2") ||
		!strings.Contains(errs, "a log is unavailable") {
		t.Errorf("status: exit status %d\n%s%s", status, out, errs)
	}
	if _, errs, status := run("daemon", "rm", "d2", "--lost"); status == 0 || !strings.Contains(errs, "too few complete replicas") {
		t.Fatalf("the second of two copies was given up: exit status %d\n%s", status, errs)
	}

	// Any open fills what it reaches; then there are two copies without d2.
	if out := e2e.Must(t, "log", "recover", "l1", "--api", c.API); !strings.Contains(out, "recovered") {
		t.Errorf("recover:\n%s", out)
	}
	c.AwaitLog("l1", openapi.LogDegraded)
	e2e.Must(t, "status", "--api", c.API)
	e2e.Must(t, "daemon", "rm", "d2", "--lost", "--api", c.API)
	if out := e2e.Must(t, "log", "read", "l1", "--api", c.API); out != "hi" {
		t.Errorf("read %q", out)
	}
}

// A daemon at an address that nobody can dial says so, and is given nothing.
func TestADaemonThatNobodyCanDial(t *testing.T) {
	e2e.Long(t)
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	nobody := ln.Addr().String()
	_ = ln.Close() // so that nobody listens there
	c := e2e.StartDev(t, t.TempDir(), "--daemons", "2", "--ttl", e2e.ShortLease.String(), "--pool-size", e2e.SmallPool)
	d3 := e2e.Start(t, nil, "agent", "--id", "d3", "--dir", t.TempDir(), "--pool-size", e2e.SmallPool, "--label", "host=d3",
		"--advertise", nobody, "--api", c.API)
	d3.Await(t, "the advertised address can't be dialled")
	c.AwaitState("d3", openapi.DaemonUp)
	if out := e2e.Must(t, "daemon", "ls", "--api", c.API); !strings.Contains(out, "up(unreachable)") || !strings.Contains(out, nobody) {
		t.Errorf("daemon ls:\n%s", out)
	}
	if out := e2e.Must(t, "status", "--api", c.API); !strings.Contains(out, "daemon-unreachable: writers can't connect to daemon d3") {
		t.Errorf("status:\n%s", out)
	}
	if _, errs, status := e2e.Run(t, nil, "log", "create", "l1", "--capacity", e2e.SmallLog, "--api", c.API); status == 0 || !strings.Contains(errs, "excluded by rule unreachable: 1") {
		t.Errorf("three replicas on two daemons: exit status %d\n%s", status, errs)
	}
}
