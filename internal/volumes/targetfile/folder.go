package targetfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/files/atomicfile"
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
func (d Folder) Names() (names []string, _ error) {
	entries, err := os.ReadDir(string(d))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("list the targets: %w", err)
	}
	for _, e := range entries {
		if name, ok := strings.CutSuffix(e.Name(), suffix); ok && !e.IsDir() && CheckName(name) == nil {
			names = append(names, name)
		}
	}
	slices.Sort(names)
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
	if err := d.create(); err != nil {
		return fmt.Errorf("create the folder for targets: %w", err)
	}
	var o atomicfile.Options
	if gid := agentsGroup(); gid != 0 {
		o.New = &atomicfile.Access{GID: gid, Mode: 0o640}
	}
	return atomicfile.Replace(d.Path(f.Name), o, atomicfile.Bytes(f.Encode()))
}

func (d Folder) create() error {
	path := filepath.Clean(string(d))
	if _, err := os.Stat(path); err == nil {
		return nil
	}
	err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.MkdirAll(path, 0o700))
	if gid := agentsGroup(); err == nil && gid != 0 {
		err = errors.Join(os.Chown(path, 0, gid), os.Chmod(path, 0o750))
	}
	return err
}

// agentsGroup returns the group of the packaged agent if root runs this process, and otherwise 0.
func agentsGroup() int {
	group, err := user.LookupGroup("graven")
	if os.Geteuid() != 0 || err != nil {
		return 0
	}
	gid, _ := strconv.Atoi(group.Gid)
	return gid
}
