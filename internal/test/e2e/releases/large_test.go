package releases

import (
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/internal/test/e2e"
)

// A large volume that the release before has begun stays readable by it until it is upgraded. It refuses one with short checkpoints, and changes nothing.
func TestLargeVolumeBesideReleased(t *testing.T) {
	e2e.Long(t)
	old := e2e.ReleasedProgram(t, e2e.BeforeShort)
	c := e2e.VolumeCluster(t, e2e.LongLease)
	oldServes := func(name string) bool {
		t.Helper()
		p := e2e.StartProgram(t, nil, old, "volume", "serve", name, "--socket", filepath.Join(t.TempDir(), name), "--api", c.API)
		p.Await(t, "(?m)^error: .*\n|is ready")
		_ = p.Signal(syscall.SIGTERM) // it may have ended
		p.Exit(t)
		return !strings.Contains(p.Stderr(), "newer version")
	}
	use := func(name string, commands ...string) {
		t.Helper()
		s := c.ServeVolume(t, name)
		s.Must(commands...)
		s.Stop()
	}
	for _, name := range []string{"before", "since"} {
		e2e.Must(t, "volume", "create", name, "--size", "2TiB", "--capacity", "64MiB", "--store", t.TempDir(), "--api", c.API)
	}
	oldServes("before")
	use("before", "write -P 1 2047G 1M")
	use("since", "write -P 2 2047G 1M")
	e2e.Must(t, "volume", "snapshot", "create", "before@monday", "--api", c.API) // which makes a checkpoint
	if !oldServes("before") || oldServes("since") {
		t.Fatal("the release before has to serve its own volume, and only that")
	}
	if out := e2e.Must(t, "volume", "upgrade", "before", "--api", c.API); !strings.Contains(out, "short") || oldServes("before") {
		t.Errorf("after the upgrade: %s", out)
	}
	use("before", "read -P 1 2047G 1M")
	use("since", "read -P 2 2047G 1M")
}
