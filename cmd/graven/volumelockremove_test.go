package main

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	gatewaysocket "github.com/gravenio/graven/internal/socket"
	"github.com/gravenio/graven/internal/test/await"
)

func TestNoLockFileIsLeft(t *testing.T) {
	skipShort(t)
	c := volumeCluster(t)
	name := "lock-" + filepath.Base(filepath.Dir(c.data))[len(t.Name()):] // the usual folder is the whole machine's
	socket := gatewaysocket.Default(name)
	t.Cleanup(func() { _ = os.Remove(socket + ".lock"); _ = os.Remove(socket) })
	leaves := func(what string, want bool) {
		t.Helper()
		if _, err := os.Stat(socket + ".lock"); (err == nil) != want {
			t.Errorf("the lock file after %s: %v", what, err)
		}
	}
	volume := func(args ...string) {
		t.Helper()
		must(t, append(append([]string{"volume"}, args...), "--api", c.api)...)
	}
	volume("create", name, "--size", "8MiB", "--capacity", "64MiB")
	volume("snapshot", "create", name+"@a")
	leaves("a snapshot", false)
	volume("snapshot", "rollback", name+"@a", "--yes")
	leaves("a rollback", false)

	s := c.serveVolumeAt(t, name, socket)
	s.must("write -P 1 0 4k")
	s.stop()
	leaves("a gateway without clients", false)

	s = c.serveVolumeAt(t, name, socket)
	guest := s.connect(socket, "1") // the lock file names a guest before its handshake has ended
	s.stop()
	volume("snapshot", "create", name+"@b")
	leaves("a gateway and a command under a guest", true)
	if _, said, status := graven(t, nil, "volume", "snapshot", "rollback", name+"@a", "--yes", "--api", c.api); status == 0 {
		t.Errorf("a rollback under the guest: %s", said)
	}
	guest.signal(t, syscall.SIGKILL)
	guest.exit(t)
	volume("rm", name, "--snapshots", "--yes")
	leaves("the deletion", false)
}

// The lock file of a crashed gateway says that it has left no guest. A volume that is renamed can still be deleted, and the file goes then.
func TestRenameKeepsTheLockFileOfACrash(t *testing.T) {
	skipShort(t)
	c := volumeCluster(t)
	name := "lock-" + filepath.Base(filepath.Dir(c.data))[len(t.Name()):] // the usual folder is the whole machine's
	socket := gatewaysocket.Default(name)
	t.Cleanup(func() { _ = os.Remove(socket + ".lock"); _ = os.Remove(socket) })
	must(t, "volume", "create", name, "--size", "8MiB", "--capacity", "64MiB", "--api", c.api)
	gateway := start(t, nil, "volume", "serve", name, "--hostname", "container", "--api", c.api)
	gateway.await(t, "is ready at")
	gateway.signal(t, syscall.SIGKILL)
	gateway.exit(t)
	await.Until(t, gateway.stderr, func() bool { return c.volume(name).Log.Writer == nil })
	must(t, "volume", "rename", name, name+"-a", "--api", c.api)
	must(t, "volume", "rename", name+"-a", name, "--api", c.api)
	// A command that opens the volume replaces the gateway's writer ID in the file, and then clears the ID.
	must(t, "volume", "resize", name, "4MiB", "--shrink", "--yes", "--api", c.api)
	must(t, "volume", "rename", name, name+"-b", "--api", c.api)
	must(t, "volume", "rm", name+"-b", "--yes", "--api", c.api)
	if _, err := os.Stat(socket + ".lock"); err == nil {
		t.Error("the lock file has outlasted the volume")
	}
}
