package direct

import (
	"errors"
	"os"
	"sync"
	"sync/atomic"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/internal/files/aio"
)

// # When a read can block
//
// A quiet gateway has one processor, and begins its reads with io_submit on the goroutine that serves the guest. That
// call is only asynchronous if the file system can find the blocks without I/O and without a lock. inspect sorts each
// file into one of three classes:
//
//	not async  Other file systems than ext4 and XFS may do the whole read inside the call. CanQueue refuses them.
//	async      The call can wait now and then: for the journal, if it updates the access time, or on ext4 for a
//	           block with the file's extents. Go's scheduler is told of the call, and gives the processor away.
//	prompt     Neither can happen. The scheduler is not told, which saves waking its monitor thread.
//
// A file that is wrongly taken for prompt stops the whole process while its disk hangs, also the renewal of leases.
// The opposite error costs only CPU time, so a file is prompt only by proof. On ext4 the proof is that the file takes
// no more blocks than its data needs: all its extents are then in the inode, which is in memory while the file is open.

// File is an object that is open with O_DIRECT.
type File struct {
	*os.File
	disk    *Disk
	mapping []byte // only for mincore; it is never touched
	release sync.Once
	async   bool // the file system begins a read without waiting for it
	prompt  bool // see aio.Op
	recent  recent

	shortReads  atomic.Uint32
	wasUncached atomic.Bool // at the last probe for a short read
}

func (f *File) inspect(fd int, keepsAtime bool) (err error) {
	var st unix.Stat_t
	var fs unix.Statfs_t
	if err := errors.Join(unix.Fstat(fd, &st), unix.Fstatfs(fd, &fs)); err != nil {
		return err
	}
	// An update of the access time may wait for the journal.
	switch fs.Type {
	case unix.XFS_SUPER_MAGIC:
		f.async, f.prompt = true, !keepsAtime
	case unix.EXT4_SUPER_MAGIC: // it ignores RWF_NOWAIT when it loads extents, which few files have outside of their inode
		f.async, f.prompt = true, !keepsAtime && uint64(st.Blocks)*512 < uint64(st.Size)+uint64(fs.Bsize)
	}
	if f.mapping, err = unix.Mmap(fd, 0, int(st.Size), unix.PROT_NONE, unix.MAP_SHARED); err != nil {
		return errors.ErrUnsupported // and not EINVAL, which is for all files
	}
	return nil
}

// Close does not wait for reads, which end as if the file were open.
func (f *File) Close() error {
	f.release.Do(func() {
		_ = unix.Munmap(f.mapping) // it fails only for an address that is not mapped
		opened.Add(-1)
	})
	return f.File.Close()
}

// CanQueue reports whether a Batch can read a range at present.
func (f *File) CanQueue(off int64, n int) bool {
	return n <= MaxQueued && f.canBegin(off, n)
}

func (f *File) canBegin(off int64, n int) bool {
	return f.async && (off|int64(n))%aio.Unit == 0 && !f.disk.refused.Load() && !f.disk.Hangs()
}

// IsCold reports whether a range should be read directly: the page cache seems to lack it, and is not to get it. A
// direct read leaves nothing in the cache, so some of the reads that are repeated go through the cache; see admit.go.
//
// IsCold therefore records the read. Call it once for each read: a second call takes the first for an earlier read. Ask
// CanQueue first, or a read that was never begun counts, too.
func (f *File) IsCold(off int64, n int) bool {
	if !f.has(off, n) {
		return false
	}
	if !f.recent.note(off/aio.Unit, int64(len(f.mapping))/aio.Unit+1) {
		return f.SeemsUncached(off, n)
	}
	if n > MaxQueued { // a thread waits for a long read either way
		return false
	}
	if !f.IsUncached(off, n) { // a sample would send blocks in demand to the disk
		f.disk.admission.noteHit()
		return false
	}
	return !f.disk.admission.admits()
}

func (f *File) has(off int64, n int) bool {
	return off >= 0 && n > 0 && off <= int64(len(f.mapping)-n)
}
