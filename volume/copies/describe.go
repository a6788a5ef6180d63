package copies

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path"
	"time"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

const descriptionName = "graven-volume"

// Description is what the control plane has said about a copy's volume, for the day when etcd is lost. This package does not read the text.
type Description struct {
	Text string    `json:"text"`
	At   time.Time `json:"at"` // when it was stored
}

func descriptionSum(text string) uint32 { return crc32.Checksum([]byte(text), castagnoli) }

// Describe stores the description of a copy's volume durably.
func (d *Disk) Describe(id, text string) error {
	c, err := d.find(id)
	if err != nil {
		return err
	}
	c.keeping.Lock()
	defer c.keeping.Unlock()
	c.visible.RLock()
	defer c.visible.RUnlock()
	if c.removing {
		return fmt.Errorf("%w: %s is being removed", ErrNoCopy, id)
	}
	if err := save(d.root, path.Join(c.dir(), descriptionName), Description{text, time.Now().UTC()}); err != nil {
		return fmt.Errorf("store the description of copy %s: %w", id, err)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	c.described = descriptionSum(text)
	return nil
}

// OnDescriptionRead has f called whenever a client reads a description, which the client may expect to change. f must not wait.
func (d *Disk) OnDescriptionRead(f func()) { d.descriptionRead.Store(&f) }

// readDescription returns the description in a copy's folder. It is empty if there is none, or it is damaged.
func readDescription(root *os.Root, dir string) (about Description) {
	if load(root, path.Join(dir, descriptionName), &about) != nil {
		return Description{}
	}
	return about
}

func (h *handler) description(x *exchange) error {
	if x.snapshot != "" {
		return fmt.Errorf("%w: a clone may not read the description of its origin", ErrRights)
	}
	if read := h.disk.descriptionRead.Load(); read != nil {
		(*read)()
	}
	return x.answer(readDescription(h.disk.root, x.copy.dir()))
}

// Description returns the description of the copy's volume; an empty one if the copy has none.
func (c *Client) Description(ctx context.Context) (about Description, err error) {
	b, err := c.json(ctx, "/description", nil, maxAnswer)
	if err == nil {
		err = json.Unmarshal(b, &about)
	}
	return about, err
}

// Stored is a copy in the folder of a disk.
type Stored struct {
	Description Description
	Objects     *objects.Folder // which the caller closes
}

// Browse opens the copies in the folder of a disk for reading, whether or not an agent uses it. The error is ErrNoDisk if the folder has no copies and is no disk.
func Browse(dir string) (all []Stored, err error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNoDisk, err)
	}
	defer root.Close()
	folders, err := fs.ReadDir(root.FS(), copiesDir)
	if errors.Is(err, fs.ErrNotExist) {
		if _, err := root.Stat(markerName); err != nil {
			return nil, fmt.Errorf("%w: %s has no file %s", ErrNoDisk, dir, markerName)
		}
	} else if err != nil {
		return nil, fmt.Errorf("read the disk %s: %w", dir, err)
	}
	for _, f := range folders {
		if _, ok := format.ParseID(f.Name()); !ok {
			continue
		}
		in, err := root.OpenRoot(path.Join(copiesDir, f.Name()))
		if err != nil {
			for _, s := range all {
				_ = s.Objects.Close() // it was not used
			}
			return nil, fmt.Errorf("read the disk %s: %w", dir, err)
		}
		all = append(all, Stored{readDescription(in, "."), objects.FolderIn(in)})
	}
	return all, nil
}
