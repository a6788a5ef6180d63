package secretfolder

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

	"github.com/gravenio/graven/internal/files/atomicfile"
)

// Names returns the sorted names, without the suffix, of the files whose names pass a check. A missing folder has none.
func Names(folder, suffix string, check func(name string) error) (names []string, _ error) {
	entries, err := os.ReadDir(folder)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for _, e := range entries {
		if name, ok := strings.CutSuffix(e.Name(), suffix); ok && !e.IsDir() && check(name) == nil {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names, nil
}

// Write creates or replaces a file, and creates its folder if necessary.
func Write(path string, content []byte) error {
	if err := create(filepath.Dir(path)); err != nil {
		return fmt.Errorf("create the folder: %w", err)
	}
	var o atomicfile.Options
	if gid := servicesGroup(); gid != 0 {
		o.New = &atomicfile.Access{GID: gid, Mode: 0o640}
	}
	return atomicfile.Replace(path, o, atomicfile.Bytes(content))
}

func create(folder string) error {
	if _, err := os.Stat(folder); err == nil {
		return nil
	}
	err := errors.Join(os.MkdirAll(filepath.Dir(folder), 0o755), os.MkdirAll(folder, 0o700))
	if gid := servicesGroup(); err == nil && gid != 0 {
		err = errors.Join(os.Chown(folder, 0, gid), os.Chmod(folder, 0o750))
	}
	return err
}

// servicesGroup returns the group of the packaged services if root runs this process, and otherwise 0.
func servicesGroup() int {
	group, err := user.LookupGroup("graven")
	if os.Geteuid() != 0 || err != nil {
		return 0
	}
	gid, _ := strconv.Atoi(group.Gid)
	return gid
}
