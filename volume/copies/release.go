package copies

import (
	"errors"
	"fmt"
)

// Release lets any other daemon open a disk whose own daemon is lost, and returns the disk's ID. The copies stay.
func Release(dir string) (string, error) {
	root, lock, err := enter(dir)
	if err != nil {
		return "", err
	}
	defer func() { _ = errors.Join(leave(lock), root.Close()) }() // nothing was written to them
	var m marker
	if err := load(root, markerName, &m); err != nil {
		return "", fmt.Errorf("%s is no disk of an agent: %w; mount the disk's file system there", dir, err)
	}
	m.Daemon = ""
	if err := save(root, markerName, &m); err != nil {
		return "", fmt.Errorf("write to %s: %w; %s", dir, err, remedy(err))
	}
	return m.Disk, nil
}
