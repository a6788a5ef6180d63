package atomicfile

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// Unfinished begins the names of files that are being written. A crash may leave such a file.
const Unfinished = ".new-"

// Access says who may use a file.
type Access struct {
	UID, GID int
	Mode     fs.FileMode
}

// Options are the details of a replacement. With the zero value, a new file belongs to the caller,
// and has the mode 0600.
type Options struct {
	// New is the access to a file that does not exist yet.
	New *Access
	// Temporary is the name of the unfinished file in the same folder, so that crashes leave at most
	// one. Only one call at a time may use the name. By default, the name is random.
	Temporary string
}

// Write replaces or creates a file.
func Write(path string, content []byte) error { return Replace(path, Options{}, Bytes(content)) }

// Bytes returns a fill function that writes b.
func Bytes(b []byte) func(io.Writer) error {
	return func(w io.Writer) error {
		_, err := w.Write(b)
		return err
	}
}

// Replace replaces a file by what fill writes. If fill fails, the file stays as it was.
func Replace(path string, o Options, fill func(io.Writer) error) error {
	dir, name, err := resolve(path)
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	defer root.Close()
	if err := ReplaceIn(root, name, o, fill); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}

// ReplaceIn is Replace for a file below an open folder. It refuses a symbolic link.
func ReplaceIn(root *os.Root, name string, o Options, fill func(io.Writer) error) error {
	old, err := inspect(root, name)
	if err != nil {
		return err
	}
	temporary := filepath.Join(filepath.Dir(name), cmp.Or(o.Temporary, Unfinished+rand.Text()))
	if o.Temporary != "" {
		_ = root.Remove(temporary) // if one stays, the creation fails
	}
	f, err := root.OpenFile(temporary, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	if old != nil {
		err = old.passTo(f)
	} else if o.New != nil {
		err = errors.Join(f.Chown(o.New.UID, o.New.GID), f.Chmod(o.New.Mode))
	}
	if err == nil {
		err = fill(f)
	}
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err == nil {
		err = root.Rename(temporary, name)
	}
	if err != nil {
		_ = root.Remove(temporary) // the first error matters more
		return err
	}
	return syncAndClose(root.Open(filepath.Dir(name)))
}

// oldFile has what a file passes on to its successor.
type oldFile struct {
	Access
	list, label []byte // its access list and SELinux label; nil without
}

// inspect returns nil if the file does not exist.
func inspect(root *os.Root, name string) (*oldFile, error) {
	info, err := root.Lstat(name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case err != nil:
		return nil, err
	case !info.Mode().IsRegular():
		return nil, fmt.Errorf("%s is not a regular file", name)
	}
	old := &oldFile{Access: accessOf(info)}
	return old, old.readAttributes(root, name)
}

// SyncDir makes the names in a folder durable.
func SyncDir(path string) error { return syncAndClose(os.Open(path)) }

func syncAndClose(dir *os.File, err error) error {
	if err != nil {
		return err
	}
	return errors.Join(syncFolder(dir), dir.Close())
}

// maxLinks is how many symbolic links Linux follows.
const maxLinks = 40

// resolve follows symbolic links to the file that they name, which may not exist.
func resolve(path string) (dir, name string, err error) {
	var owners []int // of the links
	for range maxLinks {
		// The kernel resolves the folder: Dir would drop "link/..", and links in /proc may name no path.
		dir, name = filepath.Split(path)
		dir = cmp.Or(dir, "./")
		info, err := os.Lstat(path)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			return dir, name, trustLinks(owners, 0)
		case err != nil:
			return "", "", err
		case info.Mode()&fs.ModeSymlink == 0:
			return dir, name, trustLinks(owners, accessOf(info).UID)
		}
		owners = append(owners, accessOf(info).UID)
		if path, err = os.Readlink(path); err != nil {
			return "", "", err
		}
		if !filepath.IsAbs(path) {
			path = dir + path
		}
	}
	return "", "", errors.New("too many symbolic links")
}

// trustLinks keeps a user from having root replace another user's file.
func trustLinks(owners []int, targetOwner int) error {
	for _, uid := range owners {
		if uid != 0 && uid != os.Geteuid() && uid != targetOwner {
			return fmt.Errorf("it is a symbolic link of user %d, who does not own its target: name the target itself", uid)
		}
	}
	return nil
}
