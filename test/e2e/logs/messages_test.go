package logs

import (
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/e2e"
)

// A dead host can't be drained, so nobody is told to.
func TestRemovalOfADeadHostIsExplained(t *testing.T) {
	e2e.Long(t)
	c := e2e.StartDev(t, t.TempDir(), "--daemons", "2", "--ttl", e2e.ShortLease.String(), "--pool-size", e2e.SmallPool)
	e2e.Must(t, "log", "create", "l1", "--replicas", "2", "--capacity", e2e.SmallLog, "--api", c.API)
	pid, _ := c.Agent("d2")
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	c.AwaitState("d2", openapi.DaemonDown)
	_, errs, status := e2e.Run(t, nil, "daemon", "rm", "d2", "--api", c.API)
	if status != e2e.ExitFailed || !strings.Contains(errs, "graven daemon rm d2 --lost") {
		t.Errorf("exit status %d\n%s", status, errs)
	}
}
