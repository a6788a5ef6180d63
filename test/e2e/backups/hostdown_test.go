package backups

import (
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/e2e"
)

func TestGuestIsRestoredWhileAHostIsDown(t *testing.T) {
	e2e.Long(t)
	s := newSite(t, "--ttl", e2e.ShortLease.String())
	s.must("target init nas %s --targets %s", t.TempDir(), s.files)
	await.Until(t, "the agents have the target", func() bool {
		_, _, status := e2e.Run(t, nil, s.args("backup ls --target nas")...)
		return status == 0
	})
	for _, name := range []string{"system", "data"} {
		s.must("volume create %s --size 4MiB --capacity 64MiB --together vm", name)
		s.must("backup create %s --target nas", name)
		s.must("volume rm %s --snapshots --yes", name)
	}
	s.Kill("d3")
	s.AwaitState("d3", openapi.DaemonDown)

	s.must("backup restore --of-together vm --target nas")
	s.must("volume show system")
	s.must("volume rm data --snapshots --yes")
	s.Kill("d2")
	s.AwaitState("d2", openapi.DaemonDown)
	s.fails("2 of 3 are down", "backup restore --of-together vm --target nas")
}
