package direct

import (
	"context"
	"errors"
	"os"
	"sync/atomic"

	"golang.org/x/sys/unix"
)

// Store is a store that may have objects on this host.
type Store interface {
	// Direct returns an object's file if a Batch should read this range of it, or else nil. It does not wait.
	Direct(name string, off int64, n int) *File
}

type markKey struct{}

// Mark marks long reads that should bypass the page cache unless they are repeated.
func Mark(ctx context.Context) context.Context { return context.WithValue(ctx, markKey{}, true) }

// IsMarked reports whether Mark has marked a read.
func IsMarked(ctx context.Context) bool { return ctx.Value(markKey{}) != nil }

// Disk is what the files of one file system share. The zero value is ready.
type Disk struct {
	overdue atomic.Int64 // reads that were given up, and that the kernel still has
	refused atomic.Bool  // the file system does not take the reads of a Batch

	admission admission
	seeks     seeking
}

// noteResult takes the error of an operation of AIO, or nil.
func (d *Disk) noteResult(err error) {
	if errors.Is(err, unix.EINVAL) || errors.Is(err, unix.EOPNOTSUPP) { // such as a disk with larger blocks
		d.refused.Store(true)
	}
}

// Hangs reports whether a read was given up, and has still not completed.
func (d *Disk) Hangs() bool { return d.overdue.Load() > 0 }

// maxOpen is how many files a process keeps open: a quarter of the usual vm.max_map_count, because each is mapped.
const maxOpen = 16 << 10

// opened counts the open files of all disks. The variable is read-only.
var opened = new(atomic.Int64)

// HasRoom reports whether another file may stay open. All together take an eighth of the files that the process may open.
func HasRoom() bool {
	var limit unix.Rlimit
	return unix.Getrlimit(unix.RLIMIT_NOFILE, &limit) == nil && uint64(opened.Load()) < min(maxOpen, limit.Cur/8)
}

// Open opens an object for direct reads. It fails with EINVAL if the file system has none.
func (d *Disk) Open(root *os.Root, name string) (*File, error) {
	const flags = os.O_RDONLY | unix.O_DIRECT
	file, err := root.OpenFile(name, flags|unix.O_NOATIME, 0)
	keepsAtime := errors.Is(err, unix.EPERM) // it is another user's
	if keepsAtime {
		file, err = root.OpenFile(name, flags, 0)
	}
	if err != nil {
		return nil, err
	}
	f := &File{File: file, disk: d}
	if err := f.inspect(int(file.Fd()), keepsAtime); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	opened.Add(1)
	return f, nil
}
