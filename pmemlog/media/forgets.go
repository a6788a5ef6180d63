package media

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"
)

// maxLayers limits how many layers of file systems and devices Forgets follows.
const maxLayers = 8

// Forgets returns why data written at path is lost when the machine is switched off,
// although the system reports it as synced or persistent; "" if there is no sign of that.
// It looks for memory under loop devices, volumes and overlays. sysfs is where sysfs is
// mounted, usually /sys. If the system doesn't guarantee that mapped memory is persistent,
// Forgets accepts the operator's [Durability].
func Forgets(path, sysfs string, d Durability) string {
	l := layers{sys: sysfs, declared: d == DurabilityFlush || d == DurabilityFence}
	return l.file(path, 0)
}

type layers struct {
	sys      string
	declared bool // the operator guarantees that the memory is persistent
}

// file examines a file, a folder or a device.
func (l layers) file(path string, depth int) string {
	var st unix.Stat_t
	if depth == maxLayers || unix.Stat(path, &st) != nil {
		return ""
	}
	switch st.Mode & unix.S_IFMT {
	case unix.S_IFBLK:
		return l.device("block", st.Rdev, depth)
	case unix.S_IFCHR:
		return l.device("char", st.Rdev, depth)
	}
	var fs unix.Statfs_t
	if unix.Statfs(path, &fs) != nil {
		return ""
	}
	switch int64(fs.Type) { //nolint:unconvert // it is 32 bits wide elsewhere
	case unix.TMPFS_MAGIC:
		return "tmpfs is memory"
	case unix.RAMFS_MAGIC:
		return "ramfs is memory"
	case unix.HUGETLBFS_MAGIC:
		return "hugetlbfs is memory"
	}
	if unix.Major(st.Dev) != 0 {
		return l.device("block", st.Dev, depth)
	}
	if below := mountedFrom(path); below != "" { // btrfs and overlays have no device number of their own
		return l.file(below, depth+1)
	}
	return ""
}

// device examines a device and the devices that it is made of.
func (l layers) device(kind string, dev uint64, depth int) string {
	at, err := filepath.EvalSymlinks(filepath.Join(l.sys, "dev", kind, fmt.Sprintf("%d:%d", unix.Major(dev), unix.Minor(dev))))
	if err != nil {
		return ""
	}
	return l.node(at, depth)
}

// node examines a device by its folder in sysfs.
func (l layers) node(at string, depth int) string {
	if depth == maxLayers {
		return ""
	}
	if _, err := os.Stat(filepath.Join(at, "partition")); err == nil {
		at = filepath.Dir(at)
	}
	name := filepath.Base(at)
	switch strings.TrimRight(name, "0123456789") {
	case "ram", "zram":
		return name + " is memory"
	case "loop":
		back, err := os.ReadFile(filepath.Join(at, "loop", "backing_file"))
		if err != nil {
			return ""
		}
		return l.file(strings.TrimSpace(string(back)), depth+1)
	}
	below, _ := os.ReadDir(filepath.Join(at, "slaves")) // devices without this folder are made of no others
	for _, b := range below {
		if to, err := filepath.EvalSymlinks(filepath.Join(at, "slaves", b.Name())); err == nil {
			if why := l.node(to, depth+1); why != "" {
				return why
			}
		}
	}
	if !l.declared && !vouched(at) {
		return name + " is memory that may be lost at power off"
	}
	return ""
}

// vouched says whether the persistent memory under a device in sysfs is guaranteed to be
// persistent. It is not if the firmware calls it volatile, or if it was reserved by a
// kernel parameter (memmap=), unless the platform reports a power-fail domain. For devices
// that are not memory, vouched returns true.
func vouched(at string) bool {
	says := func(name string) string {
		b, _ := os.ReadFile(filepath.Join(at, name)) // "" for a missing file
		return strings.TrimSpace(string(b))
	}
	for ; at != "/" && at != "."; at = filepath.Dir(at) {
		switch {
		case says("persistence_domain") != "":
			return true
		case strings.Contains(says("uevent"), "DEVTYPE=nd_volatile"):
			return false
		case strings.HasPrefix(filepath.Base(at), "ndbus"):
			return says("provider") != "e820"
		}
	}
	return true
}

// mountedFrom returns what a path's file system is stored on: its device, or the upper
// folder of an overlay. It returns "" if that is unknown.
func mountedFrom(path string) string {
	var st unix.Statx_t
	if unix.Statx(unix.AT_FDCWD, path, 0, unix.STATX_MNT_ID, &st) != nil || st.Mask&unix.STATX_MNT_ID == 0 {
		return ""
	}
	mounts, err := mountinfo.GetMounts(func(m *mountinfo.Info) (skip, stop bool) {
		found := uint64(m.ID) == st.Mnt_id
		return !found, found
	})
	if err != nil || len(mounts) == 0 {
		return ""
	}
	return sourceOf(mounts[0])
}

// sourceOf is mountedFrom for a mount.
func sourceOf(m *mountinfo.Info) string {
	for option := range strings.SplitSeq(m.VFSOptions, ",") {
		if upper, ok := strings.CutPrefix(option, "upperdir="); ok {
			return upper
		}
	}
	if strings.HasPrefix(m.Source, "/") {
		return m.Source
	}
	return ""
}
