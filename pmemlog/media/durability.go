package media

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/pmemlog/internal/persist"
)

// Durability says what makes stores to a mapping persistent, and who guarantees it: the
// system or the operator.
type Durability string

// The durabilities. With DurabilityFlush and DurabilityFence the operator guarantees what
// the system can't confirm.
const (
	// DurabilityAuto accepts only memory that the system guarantees to be persistent: a
	// mapping with MAP_SYNC, which a DAX file system gives, or a device-dax of an NVDIMM
	// region. For other memory, opening fails with ErrNotPersistent.
	DurabilityAuto Durability = "auto"
	// DurabilityFlush says that data survives a power cut once the CPU has written it back
	// to memory: for example, a hypervisor or a battery preserves that memory.
	DurabilityFlush Durability = "flush"
	// DurabilityFence says that the CPU's caches survive a power cut, too (eADR).
	DurabilityFence Durability = "fence"
	// DurabilityMsync has the kernel write changed pages to the file system. It is slow,
	// and works wherever fsync does.
	DurabilityMsync Durability = "msync"
)

// Durabilities lists the valid durabilities.
func Durabilities() []Durability {
	return []Durability{DurabilityAuto, DurabilityFlush, DurabilityFence, DurabilityMsync}
}

// ErrNotPersistent is returned for a mapping whose stores neither the system nor the
// operator guarantees to be persistent.
var ErrNotPersistent = errors.New("pmemlog: stores to this mapping would not be persistent")

// sysRoot is where sysfs is mounted.
const sysRoot = "/sys"

func (d Durability) validate() error {
	if !slices.Contains(Durabilities(), d) {
		return fmt.Errorf("%w: durability is %q, must be one of %v", ErrRange, string(d), Durabilities())
	}
	return nil
}

// method returns the instruction that makes stores persistent. domain is the platform's
// power-fail domain, as persistenceDomain returns it.
func (d Durability) method(domain string) (persist.Method, error) {
	if d == DurabilityFence || d == DurabilityAuto && domain == domainCaches {
		return persist.Fence, nil
	}
	m, err := persist.Detect()
	if err != nil {
		return 0, fmt.Errorf("%w; durability %s works without one", err, DurabilityMsync)
	}
	return m, nil
}

// domainCaches is the kernel's name for a power-fail domain that includes the CPU's caches.
const domainCaches = "cpu_cache"

// persistenceDomain returns the power-fail domain that the kernel reports for a device-dax,
// or for the device that a file lies on: cpu_cache, memory_controller, or "" if it is
// unknown.
func persistenceDomain(sys string, info *unix.Stat_t) string {
	kind, dev := "block", info.Dev
	if info.Mode&unix.S_IFMT == unix.S_IFCHR {
		kind, dev = "char", info.Rdev
	}
	at, err := filepath.EvalSymlinks(filepath.Join(sys, "dev", kind, fmt.Sprintf("%d:%d", unix.Major(dev), unix.Minor(dev))))
	if err != nil {
		return ""
	}
	for at != "/" && strings.HasPrefix(at, filepath.Clean(sys)) { // the namespace's region, a folder above, has the file
		if b, err := os.ReadFile(filepath.Join(at, "persistence_domain")); err == nil {
			return strings.TrimSpace(string(b))
		}
		at = filepath.Dir(at)
	}
	return ""
}

// deviceSize returns the size of a device-dax in bytes. It returns ErrNoPool for any other
// character device.
func deviceSize(sys string, info *unix.Stat_t) (int64, error) {
	at := filepath.Join(sys, "dev", "char", fmt.Sprintf("%d:%d", unix.Major(info.Rdev), unix.Minor(info.Rdev)))
	if class, err := filepath.EvalSymlinks(filepath.Join(at, "subsystem")); err != nil || filepath.Base(class) != "dax" {
		return 0, fmt.Errorf("%w: it is a character device, but not a device-dax", ErrNoPool)
	}
	b, err := os.ReadFile(filepath.Join(at, "size"))
	if err != nil {
		return 0, fmt.Errorf("pmemlog: size of the device-dax: %w", err)
	}
	var n int64
	if _, err := fmt.Sscan(string(b), &n); err != nil || n <= 0 {
		return 0, fmt.Errorf("pmemlog: size of the device-dax is %q", strings.TrimSpace(string(b)))
	}
	return n, nil
}

// onNVDIMM says whether a device-dax belongs to an NVDIMM region. Memory that the firmware
// has reserved, or that is attached by CXL, may be a device-dax, too, but is not always
// persistent.
func onNVDIMM(sys string, info *unix.Stat_t) bool {
	at, err := filepath.EvalSymlinks(filepath.Join(sys, "dev", "char", fmt.Sprintf("%d:%d", unix.Major(info.Rdev), unix.Minor(info.Rdev))))
	if err != nil {
		return false
	}
	return slices.ContainsFunc(strings.Split(at, "/"), func(part string) bool { return strings.HasPrefix(part, "ndbus") })
}

// fileSystem returns the name of the file system that an open file lies on, for messages.
func fileSystem(fd int) string {
	var st unix.Statfs_t
	if err := unix.Fstatfs(fd, &st); err != nil {
		return "a file system"
	}
	names := map[int64]string{
		unix.TMPFS_MAGIC: "tmpfs", unix.EXT4_SUPER_MAGIC: "ext4", unix.XFS_SUPER_MAGIC: "xfs",
		unix.BTRFS_SUPER_MAGIC: "btrfs", unix.OVERLAYFS_SUPER_MAGIC: "overlayfs", unix.NFS_SUPER_MAGIC: "nfs",
	}
	if name, ok := names[int64(st.Type)]; ok { //nolint:unconvert // it is 32 bits wide elsewhere
		return name
	}
	return fmt.Sprintf("a file system of type %#x", st.Type)
}
