package clients

import (
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/e2e"
)

// A third store disk is a spare only if the volume's copy may move there.
func TestWarnsOfASpareDiskThatTheVolumeCannotUse(t *testing.T) {
	e2e.Long(t)
	c := e2e.StartDev(t, t.TempDir(), "--pool-size", "1GiB", "--ttl", e2e.ShortLease.String())
	warns := func(name, flags string, want bool) {
		t.Helper()
		line := "volume create " + name + " --size 1MiB --capacity 64MiB --min-copies 2 --api " + c.API + " " + flags
		_, said, status := e2e.Run(t, nil, strings.Fields(line)...)
		if status != 0 || strings.Contains(said, "stops its writes") != want {
			t.Errorf("%s: got the status %d and %q; want a warning: %v", name, status, said, want)
		}
	}
	warns("roomy", "--failure-domain zone", false)

	_, command := c.Agent("d3")
	command[slices.Index(command, "zone=z3")] = "zone=z1"
	c.Kill("d3")
	c.AwaitState("d3", openapi.DaemonDown)
	agent := e2e.Start(t, nil, command...)
	c.AwaitState("d3", openapi.DaemonUp)
	warns("hosts", "", false)
	warns("zones", "--replicas 2 --failure-domain zone", true)
	warns("labels", "--replicas 2 --label zone=z1", true)

	agent.Send(t, syscall.SIGKILL)
	c.AwaitState("d3", openapi.DaemonDown)
	e2e.Start(t, nil, append(command, "--store-weight", "0")...)
	c.AwaitState("d3", openapi.DaemonUp)
	warns("weight", "", true)
}
