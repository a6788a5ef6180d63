package agent

import (
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"
)

// shared is how many bytes copies of volumes leave free, if the store disk has no file system of its own: others, such as etcd, need some. It
// is a 20th of the file system at most.
const shared = 10 << 30

// spare returns how many free bytes of the store disk's file system copies of volumes must not take. If the pool is there too, its file will
// still grow to its full size.
func (a *Agent) spare() uint64 {
	dir := absolute(a.opts.StoreDir)
	disk, err := os.Stat(dir)
	if err != nil {
		return 0
	}
	var spare uint64
	if above, err := os.Stat(filepath.Dir(dir)); err == nil && sameDevice(disk, above) {
		var all unix.Statfs_t
		if err := unix.Statfs(dir, &all); err == nil {
			spare = min(shared, all.Blocks*uint64(all.Bsize)/20)
		}
	}
	if pool, err := os.Stat(a.opts.poolPath()); err == nil && pool.Mode().IsRegular() && sameDevice(disk, pool) {
		const block = 512 // bytes, whatever the file system uses
		spare += uint64(max(0, pool.Size()-pool.Sys().(*syscall.Stat_t).Blocks*block))
	}
	return spare
}

// sameDevice reports whether two files are on one file system.
func sameDevice(a, b os.FileInfo) bool {
	return a.Sys().(*syscall.Stat_t).Dev == b.Sys().(*syscall.Stat_t).Dev
}
