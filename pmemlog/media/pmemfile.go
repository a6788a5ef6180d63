package media

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// OpenPMem maps a file or a device-dax and locks it. It returns a [LockedError] if another
// process, or another medium of this one, has locked it, and ErrNotPersistent if neither
// the system nor the operator guarantees that stores are persistent: see [Durability]. For
// a file it drops the page cache first, as [OpenFile] does.
func OpenPMem(path string, d Durability) (*PMem, error) {
	m, err := OpenMapping(path, d)
	if err != nil {
		return nil, err
	}
	return NewPMem(m), nil
}

// OpenMapping is [OpenPMem], but returns the memory, not a medium.
func OpenMapping(path string, d Durability) (Mapping, error) {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return nil, fmt.Errorf("pmemlog: open pool: %w", Advise(err))
	}
	m, err := lockMapping(f, d)
	if err != nil {
		return nil, errors.Join(err, closeFile(f))
	}
	return m, nil
}

// lockMapping locks and maps f. If it fails, the caller must close f.
func lockMapping(f *os.File, d Durability) (*mapping, error) {
	info, err := f.Stat()
	if err != nil {
		return nil, fmt.Errorf("pmemlog: open pool: %w", err)
	}
	if err := exclusive(f, info); err != nil {
		return nil, err
	}
	return mapLocked(f, d)
}

// mapLocked maps f, which the caller has locked.
func mapLocked(f *os.File, d Durability) (*mapping, error) {
	var st unix.Stat_t
	if err := unix.Fstat(int(f.Fd()), &st); err != nil {
		return nil, fmt.Errorf("pmemlog: open pool: %w", os.NewSyscallError("fstat", err))
	}
	size := st.Size
	switch st.Mode & unix.S_IFMT {
	case unix.S_IFREG: // rule: cache given up, before anything is mapped
		if err := forgetCache(f, 0, 0); err != nil {
			return nil, fmt.Errorf("pmemlog: open pool: %w", err)
		}
	case unix.S_IFCHR:
		var err error
		if size, err = deviceSize(sysRoot, &st); err != nil {
			return nil, fmt.Errorf("%s: %w", f.Name(), err)
		}
	default:
		return nil, fmt.Errorf("%w: %s is neither a regular file nor a device-dax; for a block device, use medium file", ErrNoPool, f.Name())
	}
	return mapFile(f, size, &st, d)
}
