package claim

import "strings"

const (
	// SharePrefix begins the name of a share: a volume whose file system the nodes mount by NFS. The name is all that
	// some calls of the CSI have, and backups keep it.
	SharePrefix = "csi-nfs-"

	diskSuffix = ":disk"
)

// IsShare reports whether the handle of a PersistentVolume stands for a share's NFS export.
func IsShare(handle string) bool {
	return strings.HasPrefix(handle, SharePrefix) && !strings.HasSuffix(handle, diskSuffix)
}

// DiskOf returns the handle under which a share's server mounts the volume itself. It differs from the export's,
// since a node can have both.
func DiskOf(share string) string { return share + diskSuffix }

// VolumeOf returns the name of a handle's volume.
func VolumeOf(handle string) string {
	if !strings.HasPrefix(handle, SharePrefix) {
		return handle
	}
	return strings.TrimSuffix(handle, diskSuffix)
}
