package volumes

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/test/e2e"
	gatewaysocket "github.com/gravenio/graven/volume/gateway/socket"
)

// The named user can use the disk, and no other one, not even of the gateway's group.
func TestSocketUser(t *testing.T) {
	e2e.Long(t)
	c := e2e.VolumeCluster(t, e2e.LongLease)
	e2e.Must(t, "volume", "create", "v1", "--size", "1MiB", "--capacity", "64MiB", "--api", c.API)
	dir := t.TempDir()
	socket := filepath.Join(dir, "v1")
	_, said, status := e2e.Run(t, nil, "volume", "serve", "v1", "--api", c.API, "--socket", socket, "--socket-user", "no such user")
	if status != e2e.ExitUsage || !strings.Contains(said, "this host has no such user") {
		t.Errorf("an unknown user: %d, %s", status, said)
	}
	for _, user := range []string{"", "root", "64001"} {
		s := c.ServeVolumeAt(t, "v1", socket, "--socket-user", user)
		s.Must("write -P 1 0 4k")
		if gatewaysocket.IsPrivate(socket) != (user == "") {
			t.Errorf("--socket-user %q: private is %t", user, gatewaysocket.IsPrivate(socket))
		}
		if os.Getuid() == 0 { // only root can be other users
			if err := os.Chmod(dir, 0o711); err != nil {
				t.Fatal(err)
			}
			for uid, want := range map[uint32]bool{64001: user == "64001", 64002: false} {
				// The folders above are private, so the client gets this one open.
				client := exec.Command("qemu-io", "-f", "raw", "-c", "read -P 1 0 4k", "nbd+unix:///v1?socket=/proc/self/fd/3/v1")
				folder, err := os.Open(dir)
				if err != nil {
					t.Fatal(err)
				}
				client.ExtraFiles, client.SysProcAttr = []*os.File{folder}, &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uid, Gid: uint32(os.Getgid())}}
				out, err := client.CombinedOutput()
				if _ = folder.Close(); (err == nil) != want || !want && !strings.Contains(string(out), "Permission denied") {
					t.Errorf("--socket-user %q, user %d: %v, %s", user, uid, err, out)
				}
			}
		}
		s.Stop()
	}
}
