package agent

import (
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"sync"

	"github.com/gravenio/graven/volume/copies"
)

const (
	diskName    = "store-disk.json"
	diskFormat  = 0
	maxDiskFile = 1 << 20 // bytes
	maxReplaced = 64      // disks in that file
)

// diskFile is the content of the file that tells the store disk from its older images, and an unmounted one from a wrong folder.
type diskFile struct {
	Version int                `json:"version"`
	Dir     string             `json:"dir"`
	Disk    copies.Incarnation `json:"disk"`
	// Others has the disks in other folders.
	Others map[string]copies.Incarnation `json:"others,omitempty"`
	// Replaced has the disks whose folders got new disks, the oldest first.
	Replaced []replacedDisk `json:"replaced,omitempty"`
}

type replacedDisk struct {
	copies.Incarnation
	Dir string `json:"dir"`
}

// knownDisks are the disks that the daemon has used. A disk is known by its ID, and may turn up in any folder.
type knownDisks struct {
	home string   // the daemon's own folder; "" if it has none
	dirs []string // the folders in the options

	mu       sync.Mutex                    // never held during I/O
	expected map[string]copies.Incarnation // by folder
	replaced []replacedDisk
}

// loadKnownDisks returns an empty record with an error.
func loadKnownDisks(home string, dirs []string) (*knownDisks, error) {
	f, err := readDiskFile(home)
	k := &knownDisks{home: home, dirs: dirs, expected: maps.Collect(maps.All(f.Others)), replaced: f.Replaced}
	if f.Dir != "" {
		k.expected[f.Dir] = f.Disk
	}
	return k, err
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

// recall returns the newest incarnation of the disk that was found in a folder, or else of the disk that is expected
// there. A disk that was replaced in this folder does not count: it may lie below its successor's mount point.
func (k *knownDisks) recall(dir, id string) (newest copies.Incarnation) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, r := range k.replaced {
		if r.Disk == id && (r.Dir != dir || k.expected[dir].Disk == "") {
			return r.Incarnation
		}
	}
	for _, disk := range k.expected {
		if disk.Disk == id && disk.Opens >= newest.Opens {
			newest = disk
		}
	}
	if newest.Disk == "" {
		return k.expected[dir]
	}
	return newest
}

// opened notes a disk in a folder. If it has come from another folder, the two folders exchange their disks, so that
// the displaced disk is still reported. opened returns that folder then, and otherwise "".
func (k *knownDisks) opened(dir string, disk copies.Incarnation) (exchanged string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	displaced := k.expected[dir]
	delete(k.expected, dir)
	maps.DeleteFunc(k.expected, func(other string, was copies.Incarnation) bool {
		return !slices.Contains(k.dirs, other) && (was.Disk == disk.Disk || len(k.dirs) == 1)
	})
	k.replaced = slices.DeleteFunc(k.replaced, func(r replacedDisk) bool { return r.Disk == disk.Disk })
	switch from := k.folderOf(disk.Disk); {
	case displaced.Disk == "", displaced.Disk == disk.Disk, k.folderOf(displaced.Disk) != "":
	case from != "":
		k.expected[from], exchanged = displaced, from
	default:
		k.replaced = append(k.replaced[max(0, len(k.replaced)+1-maxReplaced):], replacedDisk{displaced, dir})
	}
	k.expected[dir] = disk
	return exchanged
}

// folderOf returns a folder in which a disk is expected, or "". The lock is held.
func (k *knownDisks) folderOf(id string) string {
	for dir, disk := range k.expected {
		if disk.Disk == id {
			return dir
		}
	}
	return ""
}

// save stores the record, after a call of opened. Calls must not overlap.
func (k *knownDisks) save() error {
	if k.home == "" {
		return nil
	}
	k.mu.Lock()
	f := diskFile{Version: diskFormat, Others: maps.Clone(k.expected), Replaced: slices.Clone(k.replaced)}
	k.mu.Unlock()
	f.Dir = slices.Min(slices.Collect(maps.Keys(f.Others)))
	f.Disk = f.Others[f.Dir]
	delete(f.Others, f.Dir)
	b, err := json.Marshal(f)
	if err != nil {
		return err
	}
	return replaceFile(k.home, diskName, b)
}
