package objects

import (
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path"
	"syscall"

	"golang.org/x/sys/unix"
)

// FolderIn returns a store in a folder that the caller has opened, and knows to be the right one: it needs no marker. If its file system
// goes, it is not opened again. The store closes the folder.
func FolderIn(root *os.Root) *Folder { return folderIn(root.Name(), root) }

// Upload is an object that is being written to a folder. It is not visible before Commit. It belongs to one goroutine, which has to call
// Commit or Abort in the end.
type Upload struct {
	f         *Folder
	name      string
	temporary string
	file      *os.File
	size      int64
	started   int64 // up to here, the disk has been asked to write
	lost      error // of a write by the disk; the kernel reports it only once
}

// Upload begins an object, for one that comes in parts.
func (f *Folder) Upload(name string) (u *Upload, err error) {
	err = f.sparing(func() error { u, err = f.upload(name); return err })
	return u, err
}

func (f *Folder) upload(name string) (*Upload, error) {
	if err := f.makeFolders(path.Dir(name)); err != nil {
		return nil, f.failed("create", path.Dir(name), err)
	}
	temporary := name + unfinished + rand.Text()
	file, err := f.root().OpenFile(temporary, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, fs.ErrNotExist) { // somebody has removed the folder: the next one makes it again
		f.mu.Lock()
		clear(f.synced)
		f.mu.Unlock()
	}
	if err != nil {
		return nil, f.failed("write", name, err)
	}
	return &Upload{f: f, name: name, temporary: temporary, file: file}, nil
}

// Write appends to the object.
func (u *Upload) Write(b []byte) (int, error) {
	n, err := u.file.Write(b)
	if u.size += int64(n); err == nil && u.size-u.started >= writeBehind {
		err = control(u.file, u.startWriteback)
		u.lost = errors.Join(u.lost, err)
	}
	return n, u.f.failed("write", u.name, err)
}

// writeBehind is how many bytes of an upload are handed to the disk at a time. If Commit handed over
// a whole object, the syncs of a log on the same disk would wait behind it.
const writeBehind = 256 << 10

// startWriteback waits for the bytes that the disk got before, and hands it the whole pages that
// have been written since. That makes nothing durable.
func (u *Upload) startWriteback(fd int) (err error) {
	from, to := u.started, u.size/directUnit*directUnit
	if u.started = to; from > 0 { // a length of 0 means the whole file
		err = u.f.syncRange(fd, 0, from, unix.SYNC_FILE_RANGE_WAIT_BEFORE)
	}
	if err == nil {
		err = u.f.syncRange(fd, from, to-from, unix.SYNC_FILE_RANGE_WRITE)
	}
	if errors.Is(err, errors.ErrUnsupported) { // some sandboxes lack the call
		return nil
	}
	return os.NewSyscallError("sync_file_range", err)
}

// Allocate makes the object so many zeroes, and reserves their space if the file system can.
func (u *Upload) Allocate(size int64) error {
	err := errors.ErrUnsupported
	if !isBtrfs(u.file) {
		err = control(u.file, func(fd int) error { return os.NewSyscallError("fallocate", unix.Fallocate(fd, 0, 0, size)) })
	}
	if errors.Is(err, errors.ErrUnsupported) {
		err = u.file.Truncate(size)
	}
	u.size = size
	return u.f.failed("write", u.name, err)
}

// ReadAt reads what was written.
func (u *Upload) ReadAt(p []byte, off int64) (int, error) { return u.file.ReadAt(p, off) }

// Commit makes the object durable and visible. It replaces another one of its name.
func (u *Upload) Commit() error {
	f := u.f
	if err := errors.Join(u.lost, u.file.Sync(), u.file.Close()); err != nil {
		return f.failed("write", u.name, errors.Join(err, u.remove()))
	}
	if err := f.root().Rename(u.temporary, u.name); err != nil {
		// Over NFS, a rename may have been done although it returns an error.
		if info, serr := f.root().Stat(u.name); serr != nil || info.Size() != u.size {
			return f.failed("rename", u.name, errors.Join(err, u.remove()))
		}
	}
	return f.failed("sync the folder of", u.name, f.syncFolder(path.Dir(u.name)))
}

// Abort removes what was written.
func (u *Upload) Abort() error {
	return u.f.failed("remove what was written of", u.name, errors.Join(u.file.Close(), u.remove()))
}

func (u *Upload) remove() error { return ignore(u.f.root().Remove(u.temporary), fs.ErrNotExist) }

// Size returns how many bytes an object has. Unlike Get, it notices that another program has
// removed or replaced an object that is open.
func (f *Folder) Size(name string) (n int64, err error) {
	err = f.readable(name, func() error {
		for reopened := false; ; {
			file, err := f.open(name)
			if err != nil {
				return err
			}
			info, err := file.Stat()
			if errors.Is(err, fs.ErrClosed) {
				continue // it has just left the cache
			}
			if err == nil && !reopened && isUnlinked(info) { // only once: some file systems count no links
				f.Forget(name)
				reopened = true
				continue
			}
			if err == nil {
				n = info.Size()
			}
			return err
		}
	})
	return n, f.failed("read", name, err)
}

func isUnlinked(info fs.FileInfo) bool {
	s, ok := info.Sys().(*syscall.Stat_t)
	return ok && s.Nlink == 0
}
