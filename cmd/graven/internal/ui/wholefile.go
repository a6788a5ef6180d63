package ui

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/internal/fault"
)

// WriteWhole creates a file atomically: the file appears under its name only when it is complete.
func WriteWhole(path string, fill func(*os.File) error) error {
	if err := WantNoFile(path); err != nil {
		return err
	}
	if f, err := createUnnamed(path); err == nil {
		return errors.Join(fillUnnamed(f, path, fill), f.Close())
	}
	f, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+".part-")
	if err != nil {
		return err
	}
	err = fill(f)
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err == nil {
		err = WantNoFile(path)
	}
	if err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return nil
}

// createUnnamed creates an unnamed file (O_TMPFILE) in the path's folder, so that a killed process
// leaves nothing behind. Not all file systems support unnamed files.
func createUnnamed(path string) (*os.File, error) {
	if _, err := os.Stat("/proc/self/fd"); err != nil { // needed to link the file to its name
		return nil, err
	}
	return os.OpenFile(filepath.Dir(path), os.O_RDWR|unix.O_TMPFILE, 0o600)
}

func fillUnnamed(f *os.File, path string, fill func(*os.File) error) error {
	if err := fill(f); err != nil {
		return err
	}
	if err := f.Sync(); err != nil {
		return err
	}
	if err := unix.Linkat(unix.AT_FDCWD, fmt.Sprintf("/proc/self/fd/%d", f.Fd()), unix.AT_FDCWD, path, unix.AT_SYMLINK_FOLLOW); err != nil {
		return cmp.Or(WantNoFile(path), fmt.Errorf("create %s: %w", path, err))
	}
	return nil
}

// WantNoFile returns an error if the path exists.
func WantNoFile(path string) error {
	if _, err := os.Lstat(path); err == nil {
		return fault.WithHint(fmt.Errorf("%s already exists", path), "choose another file, or delete this one; to write to a device, redirect the standard output")
	}
	return nil
}
