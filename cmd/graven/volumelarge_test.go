package main

import (
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// A large volume that the release before has begun stays readable by it until it is upgraded. It refuses one with short checkpoints, and changes nothing.
func TestLargeVolumeBesideReleased(t *testing.T) {
	skipShort(t)
	old := releasedProgram(t, beforeShort)
	c := volumeCluster(t)
	oldServes := func(name string) bool {
		t.Helper()
		p := startProgram(t, nil, old, "volume", "serve", name, "--socket", filepath.Join(t.TempDir(), name), "--api", c.api)
		p.await(t, "(?m)^error: .*\n|is ready")
		_ = p.Signal(syscall.SIGTERM) // it may have ended
		p.exit(t)
		return !strings.Contains(p.stderr(), "newer version")
	}
	use := func(name string, commands ...string) {
		t.Helper()
		s := c.serveVolume(t, name)
		s.must(commands...)
		s.stop()
	}
	for _, name := range []string{"before", "since"} {
		must(t, "volume", "create", name, "--size", "2TiB", "--capacity", "64MiB", "--store", t.TempDir(), "--api", c.api)
	}
	oldServes("before")
	use("before", "write -P 1 2047G 1M")
	use("since", "write -P 2 2047G 1M")
	must(t, "volume", "snapshot", "create", "before@monday", "--api", c.api) // which makes a checkpoint
	if !oldServes("before") || oldServes("since") {
		t.Fatal("the release before has to serve its own volume, and only that")
	}
	if out := must(t, "volume", "upgrade", "before", "--api", c.api); !strings.Contains(out, "short") || oldServes("before") {
		t.Errorf("after the upgrade: %s", out)
	}
	use("before", "read -P 1 2047G 1M")
	use("since", "read -P 2 2047G 1M")
}
