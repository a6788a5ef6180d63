package machine

import (
	"os"
	"slices"
	"strconv"

	"golang.org/x/sys/unix"
)

// KeepFreeVariable has the agent's setting store-keep-free. A new pool leaves that part of its file system free, too.
const KeepFreeVariable = "GRAVEN_STORE_KEEP_FREE"

// SharesDiskWithKubelet reports whether a pod's AgentDir is on a file system that kubelet watches: that of the images,
// which is below the container's root, or that of kubelet's folder, from which /etc/hosts comes. The root is an
// overlay with a device of its own, so the file systems are compared by their sizes.
func (m *Machine) SharesDiskWithKubelet() bool {
	size := func(name string) uint64 {
		var fs unix.Statfs_t
		_ = unix.Statfs(m.Path(name), &fs) // or else the size is 0
		return fs.Blocks * uint64(fs.Bsize)
	}
	return slices.Contains([]uint64{size("/"), size("/etc/hosts")}, size(AgentDir))
}

// usableBytes returns the free bytes that Graven may take.
func usableBytes(fs *unix.Statfs_t) int64 {
	percent, _ := strconv.ParseUint(os.Getenv(KeepFreeVariable), 10, 8) // the agent refuses anything else
	return int64(fs.Bavail-min(fs.Bavail, fs.Blocks*percent/100)) * fs.Bsize
}
