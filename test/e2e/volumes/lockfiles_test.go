package volumes

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/e2e"
	gatewaysocket "github.com/gravenio/graven/volume/gateway/socket"
)

func TestNoLockFileIsLeft(t *testing.T) {
	e2e.Long(t)
	c := e2e.VolumeCluster(t, e2e.LongLease)
	name := "lock-" + filepath.Base(filepath.Dir(c.Data))[len(t.Name()):] // the usual folder is the whole machine's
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
		e2e.Must(t, append(append([]string{"volume"}, args...), "--api", c.API)...)
	}
	volume("create", name, "--size", "8MiB", "--capacity", "64MiB")
	volume("snapshot", "create", name+"@a")
	leaves("a snapshot", false)
	volume("snapshot", "rollback", name+"@a", "--yes")
	leaves("a rollback", false)

	s := c.ServeVolumeAt(t, name, socket)
	s.Must("write -P 1 0 4k")
	s.Stop()
	leaves("a gateway without clients", false)

	s = c.ServeVolumeAt(t, name, socket)
	guest := connectGuest(s, socket, "1") // the lock file names a guest before its handshake has ended
	s.Stop()
	volume("snapshot", "create", name+"@b")
	leaves("a gateway and a command under a guest", true)
	if _, said, status := e2e.Run(t, nil, "volume", "snapshot", "rollback", name+"@a", "--yes", "--api", c.API); status == 0 {
		t.Errorf("a rollback under the guest: %s", said)
	}
	guest.Send(t, syscall.SIGKILL)
	guest.Exit(t)
	volume("rm", name, "--snapshots", "--yes")
	leaves("the deletion", false)
}

// The lock file of a crashed gateway says that it has left no guest. A volume that is renamed can still be deleted, and the file goes then.
func TestRenameKeepsTheLockFileOfACrash(t *testing.T) {
	e2e.Long(t)
	c := e2e.VolumeCluster(t, e2e.LongLease)
	name := "lock-" + filepath.Base(filepath.Dir(c.Data))[len(t.Name()):] // the usual folder is the whole machine's
	socket := gatewaysocket.Default(name)
	t.Cleanup(func() { _ = os.Remove(socket + ".lock"); _ = os.Remove(socket) })
	e2e.Must(t, "volume", "create", name, "--size", "8MiB", "--capacity", "64MiB", "--api", c.API)
	gateway := e2e.Start(t, nil, "volume", "serve", name, "--hostname", "container", "--api", c.API)
	gateway.Await(t, "is ready at")
	gateway.Send(t, syscall.SIGKILL)
	gateway.Exit(t)
	await.Until(t, gateway.Stderr, func() bool { return c.Volume(name).Log.Writer == nil })
	e2e.Must(t, "volume", "rename", name, name+"-a", "--api", c.API)
	e2e.Must(t, "volume", "rename", name+"-a", name, "--api", c.API)
	// A command that opens the volume replaces the gateway's writer ID in the file, and then clears the ID.
	e2e.Must(t, "volume", "resize", name, "4MiB", "--shrink", "--yes", "--api", c.API)
	e2e.Must(t, "volume", "rename", name, name+"-b", "--api", c.API)
	e2e.Must(t, "volume", "rm", name+"-b", "--yes", "--api", c.API)
	if _, err := os.Stat(socket + ".lock"); err == nil {
		t.Error("the lock file has outlasted the volume")
	}
}
