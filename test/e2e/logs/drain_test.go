package logs

import (
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/e2e"
)

// holders are the daemons that have a replica of the log.
func holders(t *testing.T, shown string) []string {
	t.Helper()
	l, err := apicall.Decoded[openapi.Log]([]byte(shown))
	if err != nil {
		t.Fatal(err)
	}
	var ids []string
	for _, r := range l.Replicas {
		ids = append(ids, r.DaemonID)
	}
	return ids
}

// twoOnBoth are two daemons that have replicas of both logs.
func twoOnBoth(one, other string) (first, second string) {
	both := strings.Fields(one)
	both = slices.DeleteFunc(both, func(id string) bool { return !slices.Contains(strings.Fields(other), id) })
	return both[0], both[1]
}

// A daemon is drained: the replica of a log that is written moves by its writer,
// that of a closed one by an agent. Then it can be removed. Another one is lost
// with its host: its replicas are given up, replaced as soon as there is room,
// and its agent stops when it returns. Everybody proves who he is: the logs are a
// client's, the daemons work for them by their own certificates, and what is done
// to daemons is an admin's. (docs/operate/manual-upkeep.md does the same without identities.)
func TestE2EDrainAndLose(t *testing.T) {
	e2e.Long(t)
	c := e2e.StartDev(t, t.TempDir(), "--daemons", "4", "--ttl", "3s", "--pool-size", e2e.SmallPool, "--media", "volatile", "--tls")
	issue := func(role, name string) {
		e2e.Must(t, "ca", "issue", role, name, "--dir", filepath.Join(c.Data, "tls"), "--out", filepath.Join(c.Data, "tls"), "--host", "127.0.0.1")
	}
	issue("client", "alice")
	admin := func(args ...string) string { return e2e.Must(t, append(args, c.As("admin")...)...) }
	run := func(args ...string) string { return e2e.Must(t, append(args, c.As("alice")...)...) }
	on := func(log string) string { return strings.Join(holders(t, run("log", "show", log, "-o", "json")), " ") }
	for _, log := range []string{"written", "closed"} {
		run("log", "create", log, "--replicas", "3", "--ack", "2", "--capacity", e2e.SmallLog, "--media", "volatile")
	}
	data := e2e.RandomBytes(7, 64*e2e.TestBlock)
	old := filepath.Join(t.TempDir(), "data")
	e2e.WriteFile(t, old, string(data))
	run("log", "append", "closed", old)
	p, in := feed(t, c.API, "written", c.As("alice")...)
	half := len(data) / 2
	pour(t, p, in, data[:half], 0)

	drained, lost := twoOnBoth(on("written"), on("closed"))
	if out := admin("daemon", "drain", drained, "--wait", "--timeout", "60s"); !strings.Contains(out, "draining") {
		t.Errorf("drained:\n%s", out)
	}
	for _, log := range []string{"written", "closed"} {
		if ids := on(log); strings.Contains(ids, drained) {
			t.Errorf("log %s is on %s", log, ids)
		}
	}
	for _, task := range e2e.Decoded[openapi.OperatorList](t, admin("operator", "ls", "--kind", "drain", "--daemon", drained, "-o", "json")).Items {
		if task.State == openapi.OperatorFailed {
			t.Errorf("a task has failed: %+v", task)
		}
	}
	pour(t, p, in, data[half:], half)
	if _, stderr, status := e2e.Run(t, nil, append([]string{"daemon", "rm", drained}, c.As("admin")...)...); status != 1 || !strings.Contains(stderr, "is up") {
		t.Errorf("a live daemon was removed: %d, %s", status, stderr)
	}
	leave(c, drained)
	admin("daemon", "rm", drained)
	if list := admin("daemon", "ls"); strings.Contains(list, drained) {
		t.Errorf("daemons:\n%s", list)
	}
	if err := in.Close(); err != nil {
		t.Fatal(err)
	}
	if status := p.Exit(t); status != 0 {
		t.Fatalf("the writer ended with %d: %s", status, p.Stderr())
	}

	pid, command := c.Agent(lost)
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	c.AwaitState(lost, openapi.DaemonDown)
	admin("daemon", "rm", lost, "--lost")
	if _, stderr, status := e2e.Run(t, nil, command...); status != 1 || !strings.Contains(stderr, "removed as lost") {
		t.Errorf("a daemon that was given up returns: %d, %s", status, stderr)
	}
	issue("daemon", "d5")
	_, other := c.Agent(drained)
	spare := strings.Fields(strings.ReplaceAll(strings.Join(other, " "), drained, "d5"))
	d5 := e2e.Start(t, nil, spare...)
	defer func() {
		d5.Send(t, syscall.SIGTERM)
		d5.Exit(t)
	}()
	for _, log := range []string{"written", "closed"} {
		await.Until(t, func() string {
			return log + ": " + on(log) + "\n" + admin("operator", "ls")
		}, func() bool {
			ids := on(log)
			return strings.Contains(ids, "d5") && !strings.Contains(ids, lost)
		})
		got, stderr, status := e2e.Run(t, nil, append([]string{"log", "read", log}, c.As("alice")...)...)
		if status != 0 {
			t.Fatalf("read %s: %d, %s", log, status, stderr)
		}
		e2e.Compare(t, []byte(got), data)
	}
}

// leave has an agent leave in order.
func leave(c *e2e.Dev, id string) {
	c.T.Helper()
	pid, _ := c.Agent(id)
	if err := syscall.Kill(pid, syscall.SIGTERM); err != nil {
		c.T.Fatalf("stop %s: %v", id, err)
	}
	c.AwaitState(id, openapi.DaemonDown)
}
