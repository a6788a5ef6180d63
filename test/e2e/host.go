package e2e

import (
	"errors"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/miniotest"
)

// VolumeHost is a host with a cluster, a volume and its gateway, all of which can be killed and started again. The
// volume's clients use it as `graven volume serve` says.
type VolumeHost struct {
	*Dev
	T       *testing.T
	Name    string
	Socket  string
	Gateway *Process
	lease   time.Duration
	agent1  *Process          // d1, once it was started again
	S3      *miniotest.Server // the store's, if it is on S3
	QEMU    string            // QEMU's options for the disk, as a shell reads them
}

// NewVolumeHost creates the volume v1 with more flags, and serves it.
func NewVolumeHost(t *testing.T, lease time.Duration, size string, create ...string) *VolumeHost {
	t.Helper()
	h := &VolumeHost{Dev: VolumeCluster(t, lease), T: t, lease: lease, Name: "v1", Socket: filepath.Join(t.TempDir(), "v1")}
	Must(t, append([]string{"volume", "create", "v1", "--size", size, "--capacity", "64MiB", "--api", h.API},
		create...)...)
	h.Serve()
	return h
}

// Serve starts the gateway, and waits until it is ready.
func (h *VolumeHost) Serve() {
	h.T.Helper()
	h.Gateway = Start(h.T, nil, "volume", "serve", h.Name, "--api", h.API, "--socket", h.Socket)
	h.QEMU = h.Gateway.Await(h.T, `(?s)QEMU +(-blockdev .*?-device \S+)\n`)[1]
}

// KillGateway kills the gateway, and starts no other.
func (h *VolumeHost) KillGateway() {
	h.T.Helper()
	h.Gateway.Send(h.T, syscall.SIGKILL)
	h.Gateway.Exit(h.T)
}

// RestartAgent kills a daemon and starts it again.
func (h *VolumeHost) RestartAgent() {
	h.T.Helper()
	pid, command := h.Agent("d1")
	h.Kill("d1")
	await.Until(h.T, func() string { return "d1 was killed and still has its pool" }, func() bool {
		return errors.Is(syscall.Kill(pid, 0), syscall.ESRCH)
	})
	h.agent1 = Start(h.T, nil, command...)
}

// KillCluster kills all daemons, the API server and etcd.
func (h *VolumeHost) KillCluster() {
	h.T.Helper()
	if h.agent1 != nil {
		h.agent1.Send(h.T, syscall.SIGKILL)
		h.agent1.Exit(h.T)
		h.agent1 = nil
	}
	h.KillAll("d1", "d2", "d3")
}

// StartCluster starts what KillCluster has killed. The API has its old address, the daemons have new ones.
func (h *VolumeHost) StartCluster() {
	h.T.Helper()
	h.Dev = StartDev(h.T, h.Data, "--pool-size", "512MiB", "--ttl", h.lease.String(), "--api", strings.TrimPrefix(h.API, "http://"))
}

// KillEverything kills the gateway and the cluster, as a power cut of all hosts does. What the kernel has in its page cache
// stays.
func (h *VolumeHost) KillEverything() {
	h.T.Helper()
	h.Gateway.Send(h.T, syscall.SIGKILL)
	h.KillCluster()
	h.Gateway.Exit(h.T)
	if h.S3 != nil {
		h.S3.Stop(h.T)
	}
}

// StartEverything starts what KillEverything has killed.
func (h *VolumeHost) StartEverything() {
	h.T.Helper()
	if h.S3 != nil {
		h.S3.Restart(h.T)
	}
	h.StartCluster()
	h.Serve()
}

// CopyDisk returns the disk's content.
func (h *VolumeHost) CopyDisk() string {
	h.T.Helper()
	uri := h.Gateway.Await(h.T, `nbdcopy '?(nbd[^ ']+)`)[1]
	path := filepath.Join(h.T.TempDir(), "copy")
	if out, err := exec.Command("qemu-img", "convert", "-f", "raw", "-O", "raw", uri, path).CombinedOutput(); err != nil {
		h.T.Fatalf("copy the disk: %v\n%s", err, out)
	}
	return path
}
