package objects

import (
	"fmt"
	"strings"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"
)

// Kind says what a store's place survives.
type Kind int

// Kinds of places.
const (
	// KindLocal is a file system of this host: a volume there is lost with the host.
	KindLocal Kind = iota
	// KindNetwork is a network file system, which another host can mount.
	KindNetwork
	// KindVolatile is a file system in memory: it is lost when the host restarts.
	KindVolatile
	// KindS3 is an S3 bucket.
	KindS3
	// KindUnproven is a file system of which nobody can tell from here whether a sync returns only when the data are safe: it may have a
	// write cache.
	KindUnproven
	// KindLies is a file system that returns from a sync before the data are safe. A volume there may lose what its log no longer has.
	KindLies
)

// Place describes where a store is.
type Place struct {
	Kind Kind
	// Text is a noun phrase for users, such as "ext4 on this host".
	Text string
}

// Describe says what kind of place a location is. The folder must exist; S3 is not asked.
func Describe(l Location) (Place, error) {
	if l.Dir == "" {
		place := "bucket " + l.Bucket
		if l.Endpoint != "" {
			place += " at " + l.Endpoint
		}
		return Place{KindS3, place}, nil
	}
	var fs unix.Statfs_t
	if err := unix.Statfs(l.Dir, &fs); err != nil {
		return Place{}, fmt.Errorf("find the file system of %s: %w", l.Dir, err)
	}
	name := ""
	if fs.Type == unix.FUSE_SUPER_MAGIC {
		name = fuseName(l.Dir)
	}
	return describe(int64(uint32(fs.Type)), name), nil
}

// describe names a file system by the number that statfs returns, or one in user space by its type.
func describe(magic int64, fuse string) Place {
	network := func(name string) Place { return Place{KindNetwork, name + ", a network file system"} }
	local := func(name string) Place { return Place{KindLocal, name + " on this host"} }
	volatile := func(name string) Place {
		return Place{KindVolatile, name + ", in this host's memory until it restarts"}
	}
	switch magic {
	case unix.NFS_SUPER_MAGIC:
		return network("NFS")
	case unix.CIFS_SUPER_MAGIC, unix.SMB2_SUPER_MAGIC, unix.SMB_SUPER_MAGIC:
		return network("SMB")
	case unix.CEPH_SUPER_MAGIC:
		return network("CephFS")
	case unix.AFS_SUPER_MAGIC, unix.AFS_FS_MAGIC:
		return network("AFS")
	case 0x0bd00bd0:
		return network("Lustre")
	case 0x19830326:
		return network("BeeGFS")
	case 0x47504653:
		return network("GPFS")
	case 0x01161970:
		return network("GFS2")
	case unix.OCFS2_SUPER_MAGIC:
		return network("OCFS2")
	case unix.TMPFS_MAGIC:
		return volatile("tmpfs")
	case unix.RAMFS_MAGIC:
		return volatile("ramfs")
	case unix.EXT4_SUPER_MAGIC:
		return local("ext4")
	case unix.XFS_SUPER_MAGIC:
		return local("XFS")
	case unix.BTRFS_SUPER_MAGIC:
		return local("Btrfs")
	case 0x2fc12fc1:
		return local("ZFS")
	case unix.OVERLAYFS_SUPER_MAGIC:
		return local("overlayfs, usually a container's own files,")
	case unix.FUSE_SUPER_MAGIC:
		kind := strings.TrimPrefix(fuse, "fuse.")
		switch kind {
		case "glusterfs", "ceph", "ceph-fuse", "moosefs", "mfs", "lizardfs":
			return network(kind)
		case "rclone": // with a write cache, as most mounts need one, it uploads some time after the sync
			return Place{KindLies, "an rclone mount"}
		case "fuseblk":
			return local("a FUSE file system (" + kind + ")")
		}
		return Place{KindUnproven, "a FUSE file system (" + kind + ")"}
	}
	return local(fmt.Sprintf("a file system (type %#x)", magic))
}

// fuseName returns the type under which a FUSE file system is mounted, or an empty string.
func fuseName(dir string) string {
	var info unix.Stat_t
	mounts, err := mountinfo.GetMounts(nil)
	if err != nil || unix.Stat(dir, &info) != nil {
		return ""
	}
	return mountType(mounts, info.Dev)
}

// mountType finds the type of the file system on a device.
func mountType(mounts []*mountinfo.Info, device uint64) string {
	for _, m := range mounts {
		if unix.Mkdev(uint32(m.Major), uint32(m.Minor)) == device {
			return m.FSType
		}
	}
	return ""
}
