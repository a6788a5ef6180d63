package copies

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"

	"github.com/google/uuid"
	"golang.org/x/sys/unix"
)

// markerName is the file by which a disk is recognized: an unmounted one looks like an empty folder.
const markerName = "graven-disk"

// setAside is the advice for a folder that can't be used as it is.
const setAside = "move the folder's files to another place and keep them, since they may be the only copy of volumes (`graven store ls` lists those)"

// marker is the content of that file.
type marker struct {
	Incarnation
	Daemon string `json:"daemon,omitempty"` // to which the disk belongs; "" before its first Open, and after Release
}

// Format makes an existing, empty folder a disk, and returns its new ID. If a disk is there that was never opened, it returns that one's.
func Format(dir string) (string, error) {
	root, lock, err := enter(dir)
	if err != nil {
		return "", err
	}
	defer func() { _ = errors.Join(leave(lock), root.Close()) }() // nothing was written to them
	var m marker
	switch err := load(root, markerName, &m); {
	case err == nil && m.Opens == 0:
		return m.Disk, syncFolder(root, ".")
	case err == nil:
		return "", fmt.Errorf("%w: %s is disk %s; start its agent with it, or for a new disk, %s", ErrIsDisk, dir, m.Disk, setAside)
	case !errors.Is(err, fs.ErrNotExist):
		return "", fmt.Errorf("%w; for a new disk, %s", err, setAside)
	}
	files, err := fs.ReadDir(root.FS(), ".")
	if err != nil {
		return "", fmt.Errorf("read the folder %s: %w", dir, err)
	}
	if i := slices.IndexFunc(files, func(f fs.DirEntry) bool { return f.Name() != "lost+found" && f.Name() != markerName+beingMade }); i >= 0 {
		return "", fmt.Errorf("%w: %s has %s in it; give an empty folder, on a file system of its own if possible", ErrNotEmpty, dir, files[i].Name())
	}
	m.Disk = uuid.NewString()
	if err := save(root, markerName, &m); err != nil {
		return "", fmt.Errorf("write to %s: %w; %s", dir, err, remedy(err))
	}
	return m.Disk, nil
}

// enter opens a disk's folder and locks it, until the file is closed.
func enter(dir string) (*os.Root, *os.File, error) {
	root, err := os.OpenRoot(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil, fmt.Errorf("%w: there is no folder %s; create it, and mount the disk's file system there", ErrNoDisk, dir)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("open the disk's folder: %w; give a folder that this user may write to", err)
	}
	lock, err := root.Open(".")
	if err == nil {
		if err = unix.Flock(int(lock.Fd()), unix.LOCK_EX|unix.LOCK_NB); err == nil {
			return root, lock, nil
		}
		_ = lock.Close()
	}
	_ = root.Close()
	if errors.Is(err, unix.EWOULDBLOCK) {
		return nil, nil, fmt.Errorf("%w: another process has %s open; stop it, or give each agent a disk of its own", ErrInUse, dir)
	}
	return nil, nil, fmt.Errorf("lock the folder %s: %w", dir, err)
}

// leave unlocks a disk's folder. A program that another goroutine is starting may have the file too, for a moment, and keep the lock.
func leave(lock *os.File) error {
	return errors.Join(unix.Flock(int(lock.Fd()), unix.LOCK_UN), lock.Close())
}

// remedy says what to do about an error of a write.
func remedy(err error) string {
	switch {
	case errors.Is(err, unix.EROFS):
		return "mount its file system for reading and writing"
	case errors.Is(err, fs.ErrPermission):
		return "give this user the right to write there"
	case errors.Is(err, unix.ENOSPC), errors.Is(err, unix.EDQUOT):
		return "free some space there"
	}
	return "see whether the kernel reports errors of the disk"
}
