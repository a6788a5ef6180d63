package targetfile

import (
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/files/secretfolder"
)

// Folder is the path of a folder with the files of targets. The empty path has no targets.
type Folder string

const (
	// Default is the folder unless the setting --targets names another one.
	Default Folder = "/etc/graven/targets"
	// Max is how many targets an agent announces.
	Max    = 64
	suffix = ".yaml"
)

// Path returns where a target's file is.
func (d Folder) Path(name string) string { return filepath.Join(string(d), name+suffix) }

// Names returns the sorted names of the targets. A missing folder has none.
func (d Folder) Names() ([]string, error) {
	names, err := secretfolder.Names(string(d), suffix, CheckName)
	if err != nil {
		return nil, fmt.Errorf("list the targets: %w", err)
	}
	return names, nil
}

// Read reads a target's file. The error is fs.ErrNotExist if there is none.
func (d Folder) Read(name string) (*File, error) {
	if err := CheckName(name); err != nil {
		return nil, err
	}
	if d == "" {
		return nil, fmt.Errorf("read the file of target %s: %w", name, fs.ErrNotExist)
	}
	return Read(d.Path(name))
}

// Write creates or replaces a target's file. If root writes the file, the group graven may read it. The error is
// fs.ErrExist if the present file has another identity.
func (d Folder) Write(f *File) error {
	if err := CheckName(f.Name); err != nil {
		return err
	}
	if old, err := d.Read(f.Name); err == nil && old.Identity != f.Identity {
		err := fault.Mark(fmt.Errorf("%s has the key of another target", d.Path(f.Name)), fs.ErrExist)
		return fault.WithHint(err, "choose another name, or move that file to a safe place")
	}
	return secretfolder.Write(d.Path(f.Name), f.Encode())
}
