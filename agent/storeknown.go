package agent

import (
	"encoding/json"
	"fmt"
	"path/filepath"

	"github.com/gravenio/graven/volume/copies"
)

const (
	diskName    = "store-disk.json"
	diskFormat  = 0
	maxDiskFile = 8 << 10 // bytes
)

// diskFile is the content of the file that tells the store disk from its older images, and an unmounted one from a wrong folder.
type diskFile struct {
	Version int                `json:"version"`
	Dir     string             `json:"dir"`
	Disk    copies.Incarnation `json:"disk"`
}

// loadDisk returns the disk that the daemon has last used in a folder, if any. dir is the daemon's own folder.
func loadDisk(dir, storeDir string) (copies.Incarnation, error) {
	var f diskFile
	if dir == "" {
		return f.Disk, nil
	}
	b, err := readBounded(dir, diskName, maxDiskFile)
	if b == nil || err != nil {
		return f.Disk, err
	}
	if err = json.Unmarshal(b, &f); err == nil && f.Version != diskFormat {
		err = fmt.Errorf("version %d, this program reads version %d", f.Version, diskFormat)
	}
	if err != nil {
		return copies.Incarnation{}, fmt.Errorf("%s: %w", filepath.Join(dir, diskName), err)
	}
	if f.Dir != storeDir {
		return copies.Incarnation{}, nil
	}
	return f.Disk, nil
}

func saveDisk(dir, storeDir string, disk copies.Incarnation) error {
	if dir == "" {
		return nil
	}
	b, err := json.Marshal(diskFile{Version: diskFormat, Dir: storeDir, Disk: disk})
	if err != nil {
		return err
	}
	return replaceFile(dir, diskName, b)
}
