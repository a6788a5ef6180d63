package atomicfile

import (
	"errors"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

const (
	lockPatience = time.Minute
	lockPause    = 5 * time.Millisecond
)

// Lock waits until no other caller has locked a file in the same folder. It locks the folder, because
// the file may not exist, and is another file after each replacement.
func Lock(path string) (unlock func(), err error) {
	name, _, err := resolve(path)
	if err != nil {
		return nil, fmt.Errorf("lock %s: %w", path, err)
	}
	dir, err := os.Open(name)
	if err != nil {
		return nil, fmt.Errorf("lock %s: %w", path, err)
	}
	tick := time.NewTicker(lockPause)
	defer tick.Stop()
	for end := time.Now().Add(lockPatience); time.Now().Before(end); <-tick.C {
		// A file system without such locks, such as NFS, gets none.
		if !errors.Is(unix.Flock(int(dir.Fd()), unix.LOCK_EX|unix.LOCK_NB), unix.EWOULDBLOCK) {
			// A child may have a copy of the descriptor.
			return func() { _, _ = unix.Flock(int(dir.Fd()), unix.LOCK_UN), dir.Close() }, nil
		}
	}
	return nil, errors.Join(fmt.Errorf("lock %s: another process keeps its folder locked", path), dir.Close())
}
