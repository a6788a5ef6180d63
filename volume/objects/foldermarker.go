package objects

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"strings"
)

// markerName is the file with the store's UUID.
const markerName = "graven-store"

// CreateFolder returns the ID of the store in an existing folder, and makes the folder a store if it is
// none. An empty id means a new one.
func CreateFolder(dir, id string) (string, error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return "", fmt.Errorf("open the store's folder: %w; create it, or mount its file system", err)
	}
	f := folderIn(dir, root)
	defer f.Close()
	have, err := f.id()
	switch {
	case err == nil:
		return have, nil
	case !errors.Is(err, ErrNoStore):
		return "", err
	}
	if id == "" {
		id = newUUID()
	}
	if err := f.Mark(id); err != nil {
		return "", f.failed("write", markerName, err)
	}
	return f.id() // another's, if two made the store at the same time
}

// Mark makes the folder a store with this ID, unless it has become one meanwhile.
func (f *Folder) Mark(id string) error {
	temporary := markerName + unfinished + rand.Text()
	err := f.write(temporary, []byte(id+"\n"))
	if err == nil {
		err = f.root().Link(temporary, markerName)
	}
	if errors.Is(err, errors.ErrUnsupported) || errors.Is(err, fs.ErrPermission) { // a file system without links
		err = f.root().Rename(temporary, markerName)
	}
	err = errors.Join(ignore(err, fs.ErrExist), ignore(f.root().Remove(temporary), fs.ErrNotExist))
	if err != nil {
		return err
	}
	return f.syncFolder(".")
}

// OpenFolder opens the store with this ID in a folder.
func OpenFolder(dir, id string) (*Folder, error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, fmt.Errorf("open the store's folder: %w; mount its file system", err)
	}
	f := folderIn(dir, root)
	have, err := f.id()
	switch {
	case errors.Is(err, ErrNoStore):
		err = fmt.Errorf("%w: %s has no file %s; is its file system mounted?", ErrNoStore, dir, markerName)
	case err == nil && have != id:
		err = fmt.Errorf("%w: %s holds store %s, not %s", ErrForeign, dir, have, id)
	}
	if err != nil {
		return nil, errors.Join(err, root.Close())
	}
	f.store = id
	return f, nil
}

func (f *Folder) id() (string, error) {
	b, err := f.root().ReadFile(markerName)
	if errors.Is(err, fs.ErrNotExist) {
		return "", ErrNoStore
	}
	if err != nil {
		return "", fmt.Errorf("read %s: %w", path.Join(f.path, markerName), err)
	}
	return parseMarker(b, path.Join(f.path, markerName))
}

// parseMarker returns the store's ID, as the marker has it.
func parseMarker(b []byte, path string) (string, error) {
	id := string(bytes.TrimSpace(b))
	if len(id) != 36 || strings.Trim(id, "0123456789abcdef-") != "" {
		return "", fmt.Errorf("%w: %s has %.40q instead of a UUID", ErrForeign, path, id)
	}
	return id, nil
}

func newUUID() string {
	var b [16]byte
	_, _ = rand.Read(b[:]) // never fails
	b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}
