package supervisor

import (
	"errors"
	"os"
	"path/filepath"
	"slices"

	"github.com/gravenio/graven/internal/files/atomicfile"
)

// marks is a folder with an empty file for each unit of a set.
type marks string

func (m marks) all() (names []string) {
	entries, _ := os.ReadDir(string(m)) // a missing folder is empty
	for _, e := range entries {
		if unitName.MatchString(e.Name()) {
			names = append(names, e.Name())
		}
	}
	return names
}

func (m marks) add(name string) error {
	if err := os.MkdirAll(string(m), 0o700); err != nil {
		return err
	}
	err := atomicfile.Write(filepath.Join(string(m), name), nil)
	return errors.Join(err, atomicfile.SyncDir(filepath.Dir(string(m))))
}

func (m marks) remove(name string) error {
	if !slices.Contains(m.all(), name) {
		return nil
	}
	return errors.Join(os.Remove(filepath.Join(string(m), name)), atomicfile.SyncDir(string(m)))
}
