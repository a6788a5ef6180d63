package machine

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/internal/files/atomicfile"
	"github.com/gravenio/graven/internal/files/smallfile"
	"github.com/gravenio/graven/internal/wait"
)

// Readers says who may read a file, besides root.
type Readers int

// The readers.
const (
	OnlyRoot Readers = iota
	ServiceUser
	EtcdUser
	Everybody
)

func (m *Machine) access(r Readers) (group int, mode fs.FileMode) {
	switch r {
	case ServiceUser:
		return m.Service.GID, 0o640
	case EtcdUser:
		return m.Etcd.GID, 0o640
	case Everybody:
		return m.Admin.GID, 0o644
	}
	return m.Admin.GID, 0o600
}

// Read returns a file's contents.
func (m *Machine) Read(name string) ([]byte, error) { return os.ReadFile(m.Path(name)) }

// Has reports whether a file or folder exists.
func (m *Machine) Has(name string) bool {
	_, err := os.Lstat(m.Path(name))
	return !errors.Is(err, fs.ErrNotExist)
}

// Write replaces a file, unless it has these contents already. An existing file keeps its owner, group and mode.
func (m *Machine) Write(name string, r Readers, content []byte) error {
	if old, err := smallfile.Read(m.Path(name), int64(len(content))); err == nil && bytes.Equal(old, content) {
		return nil
	}
	return m.WriteFrom(name, r, atomicfile.Bytes(content))
}

// WriteFrom replaces a file by what fill writes. If fill fails, the file stays as it was.
func (m *Machine) WriteFrom(name string, r Readers, fill func(io.Writer) error) error {
	group, mode := m.access(r)
	o := atomicfile.Options{New: &atomicfile.Access{UID: m.Admin.UID, GID: group, Mode: mode}}
	return atomicfile.Replace(m.Path(name), o, fill)
}

// Share lets exactly these readers read a file that an operator has put in place, and enter its folder.
func (m *Machine) Share(name string, r Readers) error {
	group, mode := m.access(r)
	file, dir := m.Path(name), m.Path(filepath.Dir(name))
	return errors.Join(os.Chown(file, m.Admin.UID, group), os.Chmod(file, mode),
		os.Chown(dir, m.Admin.UID, group), os.Chmod(dir, mode|mode&0o444>>2))
}

// RemoveUnfinished removes the files that interrupted writes have left in a folder a day ago or earlier.
func (m *Machine) RemoveUnfinished(dir string) {
	left, _ := filepath.Glob(filepath.Join(m.Path(dir), atomicfile.Unfinished+"*"))
	for _, path := range left {
		if info, err := os.Stat(path); err == nil && time.Since(info.ModTime()) > 24*time.Hour {
			_ = os.Remove(path) // the next call tries again
		}
	}
}

// MakeDir creates a folder that root owns, and its parents. It leaves an existing folder as it is.
func (m *Machine) MakeDir(name string, r Readers) error {
	if m.Has(name) {
		return nil
	}
	if err := m.MakeDir(filepath.Dir(name), Everybody); err != nil {
		return err
	}
	group, mode := m.access(r)
	made, err := os.MkdirTemp(m.Path(filepath.Dir(name)), atomicfile.Unfinished) // so that a folder never exists with wrong rights
	if err != nil {
		return err
	}
	if err := errors.Join(os.Chown(made, m.Admin.UID, group), os.Chmod(made, mode|mode&0o444>>2), os.Rename(made, m.Path(name))); err != nil {
		_ = os.Remove(made)
		if !m.Has(name) {
			return err
		}
	}
	return atomicfile.SyncDir(filepath.Dir(made))
}

// Remove removes files and folders that may not exist.
func (m *Machine) Remove(names ...string) (err error) {
	for _, name := range names {
		err = errors.Join(err, os.RemoveAll(m.Path(name)))
	}
	return err
}

// give makes a user the owner of a folder and of all that is in it.
func give(path string, to User) error {
	return filepath.WalkDir(path, func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return os.Lchown(path, to.UID, to.GID)
	})
}

// Lock waits until no other process changes the machine.
func (m *Machine) Lock(ctx context.Context) (unlock func(), err error) {
	if err := m.MakeDir(ManagerDir, OnlyRoot); err != nil {
		return nil, err
	}
	dir, err := os.Open(m.Path(ManagerDir))
	if err != nil {
		return nil, err
	}
	for begun := time.Now(); err == nil; err = wait.Sleep(ctx, wait.PollPause(begun)) {
		if err = unix.Flock(int(dir.Fd()), unix.LOCK_EX|unix.LOCK_NB); err == nil {
			return func() { _, _ = unix.Flock(int(dir.Fd()), unix.LOCK_UN), dir.Close() }, nil // a child may have a copy of the descriptor
		}
		if !errors.Is(err, unix.EWOULDBLOCK) {
			break
		}
	}
	return nil, errors.Join(err, dir.Close())
}
