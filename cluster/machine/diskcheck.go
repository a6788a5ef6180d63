package machine

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/volume/copies"
)

const (
	// maxStoreDisks is the agent's limit.
	maxStoreDisks = 64
	// diskMarker begins the names of the files that [copies.Format] writes.
	diskMarker = "graven-disk"
)

// Disk is a folder that the agent can use as a store disk.
type Disk struct {
	Dir    string // as the agent's settings name it, or will
	ID     string // "" if the folder is empty, or in use
	Listed bool   // in the agent's settings
	Shares string // another store disk on the same file system, or ""
	InUse  bool   // an agent has it open
}

// IsStoreDisk reports whether a folder was prepared as a store disk.
func IsStoreDisk(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, diskMarker))
	return err == nil
}

// ExamineDisk checks that an absolute path is an empty folder or a store disk, with which the agent would start. It changes nothing.
func (m *Machine) ExamineDisk(path string) (d Disk, err error) {
	if d.Dir, err = diskFolder(path); err != nil {
		return d, err
	}
	given, err := m.readAgentSettings()
	if err != nil {
		return d, err
	}
	dirs := given.storeDirs()
	if i := slices.IndexFunc(dirs, func(dir string) bool { return SameFolder(dir, d.Dir) }); i >= 0 {
		d.Dir, d.Listed = dirs[i], true
	} else if err := m.checkFurtherDisk(&d, dirs); err != nil {
		return d, err
	}
	if err := m.checkPath("the folder", d.Dir); err != nil {
		return d, err
	}
	if err := checkStoreSize(d.Dir, given); err != nil {
		return d, err
	}
	if IsStoreDisk(d.Dir) {
		err = d.identify()
		return d, err
	}
	return d, m.checkEmptyDisk(d)
}

// diskFolder returns the folder to which a path leads.
func diskFolder(path string) (string, error) {
	switch info, err := os.Stat(path); {
	case errors.Is(err, fs.ErrNotExist):
		return "", fault.WithHint(fault.Invalidf("the folder %s does not exist", path), "create it, and mount the disk there through /etc/fstab")
	case err != nil:
		return "", err
	case info.Mode().Type() == fs.ModeDevice:
		return "", deviceError(path)
	case !info.IsDir():
		return "", fault.WithHint(fault.Invalidf("%s is not a folder", path), "name the folder at which the disk is mounted")
	}
	return filepath.EvalSymlinks(path)
}

// deviceError has the commands that make a block device a store disk.
func deviceError(device string) error {
	dir := "/srv/graven-" + strings.Map(func(r rune) rune {
		if plain.MatchString(string(r)) {
			return r
		}
		return '-'
	}, filepath.Base(device))
	return fault.WithHint(fault.Invalidf("%s is a device, and a store disk is a folder on a mounted file system", device),
		"if `lsblk -f %[1]s` shows nothing that you need, erase and format it: `mkfs.ext4 -m 0 %[1]s`; then run: "+
			"`mkdir %[2]s && echo \"UUID=$(blkid -s UUID -o value %[1]s) %[2]s auto nofail 0 2\" >>/etc/fstab && mount %[2]s && graven cluster disk add %[2]s`",
		words.Shell(device), dir)
}

func (m *Machine) checkFurtherDisk(d *Disk, others []string) error {
	if len(others) >= maxStoreDisks {
		return fault.WithHint(fmt.Errorf("this host has %d store disks, which is the maximum", len(others)), "remove one with `graven cluster disk remove`")
	}
	if SameFolder(d.Dir, m.Path(AgentDir)) {
		return fault.WithHint(fault.Invalidf("%s is the folder of the pool", d.Dir), "name an empty folder in it")
	}
	for _, other := range others {
		if isWithin(d.Dir, other) {
			return fault.WithHint(fault.Invalidf("%s is within the store disk %s", d.Dir, other), "mount the disk at a folder of its own, below /srv or /mnt")
		}
		if sameFileSystem(d.Dir, other) {
			d.Shares = other
		}
	}
	return nil
}

func sameFileSystem(a, b string) bool {
	var first, second unix.Stat_t
	return unix.Stat(a, &first) == nil && unix.Stat(b, &second) == nil && first.Dev == second.Dev
}

// checkStoreSize refuses a file system below the setting store-size, because the agent would not start. A dataset of ZFS may grow.
func checkStoreSize(dir string, given agentSettings) error {
	const zfs = 0x2fc12fc1
	limit, err := words.ParseSize(given.text("store-size"))
	var system unix.Statfs_t
	if err == nil && unix.Statfs(dir, &system) == nil && system.Type != zfs {
		if size := int64(system.Blocks) * system.Bsize; size < limit {
			return fault.WithHint(fmt.Errorf("the file system of %s has %s, and store-size is %s",
				dir, words.Size(size), words.Size(limit)),
				"lower or remove that setting in %s", given["store-size"].Where)
		}
	}
	return nil
}

// identify reads the ID of a store disk.
func (d *Disk) identify() error {
	err := copies.Examine(d.Dir, copies.Options{Recall: func(id string) (copies.Incarnation, error) {
		d.ID = id
		return copies.Incarnation{}, nil
	}})
	if d.InUse = errors.Is(err, copies.ErrInUse); d.InUse {
		return nil
	}
	return err
}

func (m *Machine) checkEmptyDisk(d Disk) error {
	if found := dataIn(d.Dir, nil); found != "" && !strings.HasPrefix(found, diskMarker) {
		return fault.WithHint(fmt.Errorf("%s has data, and is no store disk: %s", d.Dir, found), "name an empty folder")
	}
	if d.Listed && !isWithin(d.Dir, m.Path(AgentDir)) && sameFileSystem(d.Dir, m.Path("/")) {
		return fault.WithHint(fmt.Errorf("%s is a store disk of this host, but no disk is mounted there", d.Dir),
			"mount that disk or its replacement, or give it up with `graven cluster disk remove %s`", words.Shell(d.Dir))
	}
	if err := unix.Access(d.Dir, unix.W_OK); err != nil {
		return fault.WithHint(fmt.Errorf("write to %s: %w", d.Dir, err), "mount the disk for reading and writing")
	}
	return nil
}
