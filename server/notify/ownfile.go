package notify

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

// What a server tells about etcd, it can't record in etcd. Without a record, a restart would forget to tell the end. So
// the record is a file, which exists only while there is something to remember. Several servers may share the folder.
// Each keeps its file locked, so a file without a lock is that of a server that has ended.

// maxOwnFile is above the limits of a record.
const maxOwnFile = 4 << 20

// ownFile is the file of one destination on one server.
type ownFile struct {
	folder, destination, server string

	path   string
	locked *os.File // nil without a file
}

func (f *ownFile) prefix() string { return ".told-" + f.destination + "@" }

// adopt takes the file of a server that has ended, and returns its content, or nil.
func (f *ownFile) adopt() []byte {
	entries, _ := os.ReadDir(f.folder) // write reports a folder that does not work
	for _, e := range entries {
		if f.locked != nil || !strings.HasPrefix(e.Name(), f.prefix()) {
			continue
		}
		path := filepath.Join(f.folder, e.Name())
		file, err := os.Open(path)
		if err != nil {
			continue
		}
		if lock(file) == nil && isAt(file, path) { // its owner may have replaced it meanwhile
			if content, err := io.ReadAll(io.LimitReader(file, maxOwnFile)); err == nil {
				f.path, f.locked = path, file
				return content
			}
		}
		unlock(file)
	}
	return nil
}

// write replaces the content. The new file is locked before it has its name.
func (f *ownFile) write(content []byte) error {
	file, err := os.CreateTemp(f.folder, ".new-")
	if err != nil {
		return err
	}
	if f.locked == nil {
		f.path = filepath.Join(f.folder, f.prefix()+f.server)
	}
	_, err = file.Write(content)
	if err = errors.Join(err, file.Sync(), lock(file)); err == nil {
		err = os.Rename(file.Name(), f.path)
	}
	if err != nil {
		unlock(file)
		return errors.Join(err, os.Remove(file.Name()))
	}
	f.close()
	f.locked = file

	folder, err := os.Open(f.folder)
	if err != nil {
		return err
	}
	return errors.Join(folder.Sync(), folder.Close())
}

func (f *ownFile) remove() error {
	if f.locked == nil {
		return nil
	}
	if err := os.Remove(f.path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err // the lock stays, or the next look would adopt the file
	}
	f.close()
	return nil
}

// close leaves the file to the next server.
func (f *ownFile) close() {
	if f.locked != nil {
		unlock(f.locked)
	}
	f.locked = nil
}

func lock(file *os.File) error { return syscall.Flock(int(file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) }

// unlock also closes a file, which has no unwritten data.
func unlock(file *os.File) {
	_ = syscall.Flock(int(file.Fd()), syscall.LOCK_UN) // a child process may have a copy of the descriptor
	_ = file.Close()
}

func isAt(file *os.File, path string) bool {
	opened, err := file.Stat()
	named, other := os.Stat(path)
	return err == nil && other == nil && os.SameFile(opened, named)
}
