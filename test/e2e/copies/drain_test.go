package copies

import (
	"strings"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/e2e"
)

// A daemon counts as empty when no volume needs its disk, and can be removed then. A volume's only complete copy is not given up.
func TestDrainMovesCopies(t *testing.T) {
	e2e.Long(t)
	c := e2e.VolumeCluster(t, e2e.ShortLease)
	e2e.Must(t, "volume", "create", "v1", "--size", "64MiB", "--capacity", "64MiB", "--replicas", "1", "--api", c.API)
	s := c.ServeVolume(t, "v1")
	s.Must("write -P 1 0 16M")
	drained := c.Volume("v1").Copies[0].DaemonID
	e2e.Must(t, "daemon", "drain", drained, "--wait", "--timeout", "60s", "--api", c.API)
	copies := c.Volume("v1").Copies
	for _, o := range copies {
		if o.DaemonID == drained || !o.Complete {
			t.Errorf("after the drain: %+v", copies)
		}
	}
	c.Kill(drained)
	c.AwaitState(drained, openapi.DaemonDown)
	e2e.Must(t, "daemon", "rm", drained, "--api", c.API)
	s.Must("read -P 1 0 16M")
	if _, errs, status := e2e.Run(t, nil, "daemon", "drain", copies[0].DaemonID, "--wait", "--timeout", "3s", "--api", c.API); status == 0 || !strings.Contains(errs, "no other disk can take the copy of volume v1") {
		t.Errorf("a drain without a third disk: %d, %s", status, errs)
	}
	e2e.Must(t, "daemon", "undrain", copies[0].DaemonID, "--api", c.API)
	s.Stop()

	for _, o := range copies {
		c.Kill(o.DaemonID)
		c.AwaitState(o.DaemonID, openapi.DaemonDown)
	}
	if out, _, status := e2e.Run(t, nil, "status", "--api", c.API); status != e2e.ExitFailed || !strings.Contains(out, "volume-unavailable: volume v1") {
		t.Errorf("without its copies: %d, %s", status, out)
	}
}
