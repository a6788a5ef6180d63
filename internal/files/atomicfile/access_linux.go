package atomicfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

func accessOf(info fs.FileInfo) Access {
	st, _ := info.Sys().(*syscall.Stat_t) // package os returns no other type
	return Access{UID: int(st.Uid), GID: int(st.Gid), Mode: info.Mode().Perm()}
}

// The extended attributes that grant access.
const (
	listAttribute  = "system.posix_acl_access"
	labelAttribute = "security.selinux"
)

func (old *oldFile) readAttributes(root *os.Root, name string) error {
	f, err := root.OpenFile(name, os.O_RDONLY|unix.O_NONBLOCK, 0)
	if errors.Is(err, fs.ErrPermission) { // the folder decides who may replace a file
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close()
	old.list, old.label = attribute(f, listAttribute), attribute(f, labelAttribute)
	return nil
}

// attribute returns nil if the file or its file system has no such attribute.
func attribute(f *os.File, name string) []byte {
	size, err := unix.Fgetxattr(int(f.Fd()), name, nil)
	if err != nil {
		return nil
	}
	value := make([]byte, size)
	if size, err = unix.Fgetxattr(int(f.Fd()), name, value); err != nil {
		return nil
	}
	return value[:size]
}

// passTo gives a new file the same access. An unprivileged caller can't give files away. That fails
// only if a user would lose or gain access: root needs no ownership, and a group may have no rights
// of its own.
func (old *oldFile) passTo(f *os.File) error {
	info, err := f.Stat()
	if err != nil {
		return err
	}
	now := accessOf(info)
	if now.UID != old.UID {
		if err := f.Chown(old.UID, -1); err != nil && old.UID != 0 {
			return fmt.Errorf("keep its owner %d: %w; run the command as that user, or as root", old.UID, errors.Unwrap(err))
		}
	}
	if now.GID != old.GID {
		if err := f.Chown(-1, old.GID); err != nil && old.Mode>>3&7 != old.Mode&7 {
			return fmt.Errorf("keep its group %d: %w; run the command as root", old.GID, errors.Unwrap(err))
		}
	}
	if old.label != nil {
		_ = unix.Fsetxattr(int(f.Fd()), labelAttribute, old.label, 0) // else it has the label that the policy gives it
	}
	if old.list == nil {
		_ = unix.Fremovexattr(int(f.Fd()), listAttribute) // it has one only if the folder has a default
	} else if err := unix.Fsetxattr(int(f.Fd()), listAttribute, old.list, 0); err != nil {
		return fmt.Errorf("keep its access list: %w", err)
	}
	if now.Mode == old.Mode { // some file systems have fixed modes
		return nil
	}
	return f.Chmod(old.Mode)
}

func syncFolder(dir *os.File) error { return dir.Sync() }
