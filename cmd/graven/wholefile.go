package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// writeWhole creates a file that has its name only when it is complete.
func writeWhole(path string, fill func(*os.File) error) error {
	if err := wantNoFile(path); err != nil {
		return err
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
		err = wantNoFile(path)
	}
	if err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return nil
}

func wantNoFile(path string) error {
	if _, err := os.Lstat(path); err == nil {
		return withHint(fmt.Errorf("%s already exists", path), "choose another file, or delete this one; to write to a device, redirect the standard output")
	}
	return nil
}
