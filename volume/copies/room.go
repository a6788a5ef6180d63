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

// space is a file system's bytes: those that are free for copies, those that any files take, and all.
type space struct{ free, taken, all uint64 }

func (d *Disk) statfs() (space, error) {
	s, err := d.fileSystem()
	if err != nil {
		return space{}, fmt.Errorf("find the free space of %s: %w", d.dir, err)
	}
	block := uint64(s.Bsize)
	fs := space{free: s.Bavail * block, taken: (s.Blocks - min(s.Blocks, s.Bfree)) * block, all: s.Blocks * block}
	if d.spare != nil {
		fs.free -= min(fs.free, d.spare())
	}
	if hasFewInodes(&s) {
		fs.free = min(fs.free, s.Ffree*bytesPerInode)
	}
	return fs, nil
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

// fill returns the disk's used and free bytes, both by the same measure. Options.Size limits the lengths of the
// objects. A file system that compresses needs fewer bytes, and can hold more than its size. The lock is held.
func (d *Disk) fill(fs space) (used, free uint64) {
	if left := d.size - min(d.size, d.used); d.size > 0 && left < fs.free {
		return d.used, left
	}
	return min(d.used, fs.taken), fs.free
}

// left returns how many bytes can be stored besides the objects that are being put. The lock is held.
func (d *Disk) left(fs space) uint64 {
	written := min(d.reserved, fs.taken-min(fs.taken, d.used)) // at most
	left := fs.free - min(fs.free, d.reserved-written)
	if d.size > 0 {
		left = min(left, d.size-min(d.size, d.used+d.reserved))
	}
	return left
}

// reserve keeps room for an object that is being put, until the returned function is called. The last room is for the objects of checkpoints.
func (d *Disk) reserve(kind format.Kind, bytes int64, class reserve.Class) (release func(), err error) {
	fs, err := d.statfs()
	if err != nil {
		return nil, err
	}
	n, size := uint64(bytes), d.sizeIn(fs.all)
	d.mu.Lock()
	defer d.mu.Unlock()
	if class == reserve.Background {
		if err := d.admitBackground(fs, n); err != nil {
			return nil, err
		}
	}
	left := d.left(fs)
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
