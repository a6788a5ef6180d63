package objects

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"strings"

	"golang.org/x/sys/unix"
)

// failed names the file in an error, and adds what kind of error it is.
func (f *Folder) failed(what, name string, err error) error {
	if p := (*fs.PathError)(nil); errors.As(err, &p) && p.Error() == err.Error() {
		err = p.Err // the path is said once
	}
	switch {
	case err == nil:
		return nil
	case errors.Is(err, fs.ErrNotExist):
		err = ErrNotExist
	case isFull(err):
		err = fmt.Errorf("%w: %w", ErrFull, err)
	}
	return fmt.Errorf("%s %s: %w", what, path.Join(f.path, name), err)
}

// isRefused reports whether a file is there that can't be opened as one: for lack of permission, since it is a folder, or a link that leads
// out of the store.
func isRefused(err error) bool {
	return errors.Is(err, fs.ErrPermission) || errors.Is(err, unix.EISDIR) || errors.Is(err, unix.ELOOP) ||
		err != nil && strings.Contains(err.Error(), "path escapes from parent") // os.Root has no error of its own for it
}

func isFull(err error) bool {
	return errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) || errors.Is(err, unix.EFBIG)
}

// readable calls read. If the medium fails, it finds out whether that is so for all of the store, which may come back, or only for
// this part of the object.
func (f *Folder) readable(name string, read func() error) error {
	err := f.sparing(read)
	if isRefused(err) && f.works(name) {
		return fmt.Errorf("%w: %w", ErrRefused, err)
	}
	if !mediumFailed(err) || !f.works(name) {
		return err
	}
	if err = read(); mediumFailed(err) {
		err = fmt.Errorf("%w: %w", ErrUnreadable, err)
	}
	return err
}

// works reports whether the medium takes another file, or if the file system is full or read-only, whether it can read the first or
// the last block of an object.
func (f *Folder) works(name string) bool {
	probe := markerName + unfinished + rand.Text()
	err := errors.Join(f.write(probe, nil), ignore(f.root().Remove(probe), fs.ErrNotExist))
	if err == nil || !errors.Is(err, unix.EROFS) && !isFull(err) {
		return err == nil
	}
	file, err := f.root().OpenFile(name, os.O_RDONLY|unix.O_DIRECT, 0) // past the system's cache
	if err != nil {
		return false
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return false
	}
	const sector = 4096
	b, err := unix.Mmap(-1, 0, sector, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE) // aligned
	if err != nil {
		return false
	}
	defer func() { _ = unix.Munmap(b) }()
	for _, off := range []int64{0, max(0, info.Size()-1) / sector * sector} {
		if n, _ := f.read(file, b, off); n > 0 {
			return true
		}
	}
	return false
}

// mediumFailed reports whether an error is one of a bad sector, or of a checksum of the file system.
func mediumFailed(err error) bool {
	for _, e := range []error{unix.EIO, unix.ENODATA, unix.EUCLEAN, unix.EBADMSG} {
		if errors.Is(err, e) {
			return true
		}
	}
	return false
}

// sparing repeats what fails because the process has too many files open, after it has closed some that are kept for reads, or because
// the file system has gone and is mounted again.
func (f *Folder) sparing(do func() error) error {
	for again := true; ; {
		used := f.root()
		err := do()
		switch {
		case (errors.Is(err, unix.EMFILE) || errors.Is(err, unix.ENFILE)) && f.files.Len() > 0:
			for range f.files.Len()/2 + 1 {
				f.files.RemoveOldest()
			}
		case again && hasGone(err) && f.reopen(used):
			again = false
		default:
			return err
		}
	}
}

// hasGone reports whether an error is that of a file system that was unmounted by force, whose server forgot it, or whose process died.
func hasGone(err error) bool {
	return errors.Is(err, unix.ENOTCONN) || errors.Is(err, unix.ESTALE) || errors.Is(err, unix.ENODEV) || errors.Is(err, fs.ErrClosed)
}

// reopen opens the folder at its path again, if the same store is there. It reports whether there is another one to try than the one
// that was used.
func (f *Folder) reopen(used *os.Root) bool {
	if f.root() != used {
		return true
	}
	if f.store == "" {
		return false
	}
	root, err := os.OpenRoot(f.path)
	if err != nil {
		return false
	}
	b, err := root.ReadFile(markerName)
	if err == nil {
		var id string
		if id, err = parseMarker(b, f.path); err == nil && id != f.store {
			err = ErrForeign
		}
	}
	if err != nil {
		_ = root.Close()
		return false
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.root() != used { // another call was faster
		_ = root.Close()
		return true
	}
	f.now.Store(root)
	f.files.Purge()
	clear(f.synced)
	_ = used.Close() // whoever still uses it tries again
	return true
}
