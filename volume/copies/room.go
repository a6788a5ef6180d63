package copies

import (
	"fmt"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/reserve"
	"github.com/gravenio/graven/volume/objects"
)

// zfsMagic is the type that statfs returns for ZFS.
const zfsMagic = 0x2fc12fc1

func (d *Disk) fileSystem() (s unix.Statfs_t, err error) {
	if d.fs != nil {
		err = d.fs(&s)
	} else {
		err = unix.Fstatfs(int(d.lock.Fd()), &s)
	}
	return s, err
}

// statfs returns how many bytes the file system has free for copies, and how many in all.
func (d *Disk) statfs() (free, all uint64, err error) {
	s, err := d.fileSystem()
	if err != nil {
		return 0, 0, fmt.Errorf("find the free space of %s: %w", d.dir, err)
	}
	free, all = s.Bavail*uint64(s.Bsize), s.Blocks*uint64(s.Bsize)
	if d.spare != nil {
		free -= min(free, d.spare())
	}
	if hasFewInodes(&s) {
		free = min(free, s.Ffree*bytesPerInode)
	}
	return free, all, nil
}

// Each object takes an inode. Below fewInodes, an inode counts as bytesPerInode of room, so the disk
// is full for segments while checkpoints, which free inodes, still fit.
const (
	fewInodes     = 512
	bytesPerInode = 128 << 10
)

// hasFewInodes is false for a file system that does not count its inodes.
func hasFewInodes(s *unix.Statfs_t) bool { return s.Files > 0 && s.Ffree < min(fewInodes, s.Files/2) }

// sizeVaries reports whether the file system is a ZFS dataset: that is as large as what it holds and what other datasets leave.
func (d *Disk) sizeVaries() bool {
	s, err := d.fileSystem()
	return err == nil && s.Type == zfsMagic
}

// sizeIn returns how many bytes the copies may take of a file system that has so many now. It may have been resized since the disk was opened.
func (d *Disk) sizeIn(all uint64) uint64 {
	if d.size == 0 || all > 0 && all < d.size {
		return all
	}
	return d.size
}

// left returns how many bytes can still be stored, of those that the file system has free. The lock is held.
func (d *Disk) left(free, size uint64) uint64 {
	return min(free, size-min(size, d.used+d.reserved))
}

// reserve keeps room for an object that is being put, until the returned function is called. The last room is for the objects of checkpoints.
func (d *Disk) reserve(kind format.Kind, bytes int64) (release func(), err error) {
	free, all, err := d.statfs()
	if err != nil {
		return nil, err
	}
	n, size := uint64(bytes), d.sizeIn(all)
	d.mu.Lock()
	defer d.mu.Unlock()
	left := d.left(free, size)
	if left -= min(left, reserve.OfDisk(size, kind, bytes)); left < n {
		return nil, fmt.Errorf("%w: %s has room for %d bytes, and the object has %d", objects.ErrFull, d.dir, left, n)
	}
	d.reserved += n
	return func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.reserved -= n
	}, nil
}
