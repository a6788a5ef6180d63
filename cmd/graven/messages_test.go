package main

import (
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/openapi"
)

// A dead host can't be drained, so nobody is told to.
func TestRemovalOfADeadHostIsExplained(t *testing.T) {
	skipShort(t)
	c := startDev(t, t.TempDir(), "--daemons", "2", "--ttl", "2s", "--pool-size", smallPool)
	must(t, "log", "create", "l1", "--replicas", "2", "--capacity", smallLog, "--api", c.api)
	pid, _ := c.agent("d2")
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	c.awaitState("d2", openapi.DaemonDown)
	_, errs, status := graven(t, nil, "daemon", "rm", "d2", "--api", c.api)
	if status != exitFailed || !strings.Contains(errs, "graven daemon rm d2 --lost") {
		t.Errorf("exit status %d\n%s", status, errs)
	}
}
