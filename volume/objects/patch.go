package objects

import (
	"errors"
	"os"
	"path"

	"golang.org/x/sys/unix"
)

// Patch changes a part of an existing file, which no reader may depend on yet. It belongs to one goroutine, which
// has to call Commit or Abort in the end.
type Patch struct {
	f      *Folder
	name   string
	file   *os.File
	direct bool
}

// Patch begins to change a file. With direct, aligned writes pass the system's cache if the file system allows that.
func (f *Folder) Patch(name string, direct bool) (*Patch, error) {
	p := &Patch{f: f, name: name}
	err := f.sparing(func() (err error) {
		p.file, err = f.root().OpenFile(name, os.O_WRONLY, 0)
		return err
	})
	if err != nil {
		return nil, f.failed("write", name, err)
	}
	p.direct = direct && !f.noDirect.Load() && !isBtrfs(p.file) && p.setFlags(unix.O_DIRECT) == nil
	return p, nil
}

// isBtrfs reports whether a file is on Btrfs, which compresses neither direct writes nor what was allocated ahead.
func isBtrfs(file *os.File) bool {
	var fs unix.Statfs_t
	return control(file, func(fd int) error { return unix.Fstatfs(fd, &fs) }) == nil && uint32(fs.Type) == unix.BTRFS_SUPER_MAGIC
}

func (p *Patch) setFlags(flags int) error {
	return control(p.file, func(fd int) error { _, err := unix.FcntlInt(uintptr(fd), unix.F_SETFL, flags); return err })
}

// WriteAt writes all of b.
func (p *Patch) WriteAt(b []byte, off int64) error {
	_, err := p.file.WriteAt(b, off)
	if p.direct && errors.Is(err, unix.EINVAL) { // the file system has larger blocks
		if p.direct, err = false, p.setFlags(0); err == nil {
			_, err = p.file.WriteAt(b, off)
		}
	}
	return p.f.failed("write", p.name, err)
}

// Truncate sets the file's size.
func (p *Patch) Truncate(size int64) error { return p.f.failed("write", p.name, p.file.Truncate(size)) }

// Commit makes the changes durable.
func (p *Patch) Commit() error {
	err := control(p.file, func(fd int) error { return os.NewSyscallError("fdatasync", unix.Fdatasync(fd)) })
	return p.f.failed("write", p.name, errors.Join(err, p.file.Close()))
}

// Abort ends the patch. Any of its changes may stay.
func (p *Patch) Abort() error { return p.f.failed("write", p.name, p.file.Close()) }

// Link gives a durable file a further name, durably. That name must not exist.
func (f *Folder) Link(existing, name string) error {
	dir := path.Dir(name)
	if err := f.makeFolders(dir); err != nil {
		return f.failed("create", dir, err)
	}
	if err := f.root().Link(existing, name); err != nil {
		return f.failed("link", name, err)
	}
	return f.failed("sync the folder of", name, f.syncFolder(dir))
}
