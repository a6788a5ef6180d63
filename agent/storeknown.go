package agent

import (
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"

	"github.com/gravenio/graven/volume/copies"
)

const (
	diskName    = "store-disk.json"
	diskFormat  = 0
	maxDiskFile = 1 << 20 // bytes
)

// diskFile is the content of the file that tells the store disk from its older images, and an unmounted one from a wrong folder.
type diskFile struct {
	Version int                `json:"version"`
	Dir     string             `json:"dir"`
	Disk    copies.Incarnation `json:"disk"`
	// Others has the disks in other folders.
	Others map[string]copies.Incarnation `json:"others,omitempty"`
}

// loadDisk returns the disk that the daemon has last used in a folder, if any. dir is the daemon's own folder.
func loadDisk(dir, storeDir string) (copies.Incarnation, error) {
	f, err := readDiskFile(dir)
	if f.Dir == storeDir {
		return f.Disk, err
	}
	return f.Others[storeDir], err
}

func readDiskFile(dir string) (f diskFile, _ error) {
	if dir == "" {
		return f, nil
	}
	b, err := readBounded(dir, diskName, maxDiskFile)
	if b == nil || err != nil {
		return f, err
	}
	if err = json.Unmarshal(b, &f); err == nil && f.Version != diskFormat {
		err = fmt.Errorf("version %d, this program reads version %d", f.Version, diskFormat)
	}
	if err != nil {
		return diskFile{}, fmt.Errorf("%s: %w", filepath.Join(dir, diskName), err)
	}
	return f, nil
}

// saveDisk records a disk. With only, it forgets all others. Calls must not overlap.
func saveDisk(dir, storeDir string, only bool, disk copies.Incarnation) error {
	if dir == "" {
		return nil
	}
	f, _ := readDiskFile(dir) // a damaged file is replaced
	switch {
	case only, f.Dir == "":
		f = diskFile{Version: diskFormat, Dir: storeDir, Disk: disk}
	case f.Dir == storeDir:
		f.Disk = disk
	default:
		f.Others = maps.Collect(maps.All(f.Others))
		f.Others[storeDir] = disk
	}
	b, err := json.Marshal(f)
	if err != nil {
		return err
	}
	return replaceFile(dir, diskName, b)
}
