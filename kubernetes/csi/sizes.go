package csi

import (
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// smallestDisk is the size from which mkfs makes a file system. A smaller claim is refused: if it got a larger disk, its snapshots could not be restored
// into a claim of its size.
func smallestDisk(fs string) int64 {
	switch fs {
	case "xfs":
		return 300 << 20
	case "ext4":
		return 256 << 10
	}
	return 0
}

func tooSmall(code codes.Code, fs string, size int64) error {
	least := smallestDisk(fs)
	if fs == "xfs" {
		return status.Errorf(code, "the disk has %d bytes, too few for XFS: request %dMi or more, or use ext4", size, least>>20)
	}
	return status.Errorf(code, "the disk has %d bytes, too few for %s: request %dKi or more", size, fs, least>>10)
}

// restoreSize is the size that a snapshot of a disk reports. Kubernetes restores it only into a claim that requests as much, but a claim such as 300M was
// rounded up to whole blocks. So it is the smallest request that gives this disk, unless the size is whole MiB and no claim in M gives it.
func restoreSize(disk int64) int64 {
	if rest := disk % 1e6; disk%(1<<20) == 0 && (rest == 0 || rest >= blockSize) {
		return disk
	}
	return disk - blockSize + 1
}
