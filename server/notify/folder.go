package notify

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/gravenio/graven/internal/files/secretfolder"
	"github.com/gravenio/graven/internal/files/smallfile"
)

// Folder is the path of a folder with the files of destinations. The empty path has none.
type Folder string

const (
	// DefaultFolder is the folder unless the setting --destinations names another one.
	DefaultFolder Folder = "/etc/graven/destinations"
	// MaxDestinations is how many destinations a server uses.
	MaxDestinations = 32
	suffix          = ".yaml"
)

// Path returns where a destination's file is.
func (f Folder) Path(name string) string { return filepath.Join(string(f), name+suffix) }

// Names returns the sorted names of the destinations.
func (f Folder) Names() ([]string, error) { return secretfolder.Names(string(f), suffix, CheckName) }

// Read reads a destination's file. The error is fs.ErrNotExist if there is none.
func (f Folder) Read(name string) (*Destination, error) {
	if f == "" || CheckName(name) != nil {
		return nil, os.ErrNotExist
	}
	content, err := smallfile.Read(f.Path(name), smallfile.MaxSecret)
	if err != nil {
		return nil, err
	}
	d, err := Parse(name, content)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", f.Path(name), err)
	}
	return d, nil
}

// Write creates or replaces a destination's file.
func (f Folder) Write(d *Destination) error { return secretfolder.Write(f.Path(d.Name), d.Encode()) }

// Remove deletes a destination's file. The error is fs.ErrNotExist if there is none.
func (f Folder) Remove(name string) error { return os.Remove(f.Path(name)) }
