package copies

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/gravenio/graven/internal/auth/grant"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

const (
	// MaxCopies is how many copies a disk can have.
	MaxCopies = 4096

	copiesDir    = "copies"
	recordName   = "graven-copy"
	removedStart = "removed-" // begins the name of a copy's folder while its objects are removed
	kinds        = "cdmpst"   // of objects, in the order of lists
)

// Errors of requests for a copy; test with errors.Is.
var (
	// ErrNoCopy: the disk does not have the copy. That says nothing about the volume's objects.
	ErrNoCopy = errors.New("the disk has no such copy")
	// ErrTooMany: the disk has MaxCopies copies.
	ErrTooMany = errors.New("the disk has the maximum number of copies")
)

// Copy describes a copy of a volume.
type Copy struct {
	ID, Volume     string
	Bytes, Objects uint64
	Damaged        []string // names of damaged and missing objects, in order
	Missing        int      // how many of them are missing
	MissingSum     uint32   // a checksum of the names of the missing ones
	Audited        int64    // the round of the last audit, or 0 if one is due; see [Disk.Audit]
	Described      uint32   // the CRC32C of its description, or 0; see [Disk.Describe]
	Removing       bool     // Remove has begun, and has to be called again
	// Err says why the copy can't be used, if its own file is damaged.
	Err error
}

// volumeCopy is a copy on the disk.
type volumeCopy struct {
	id       string
	volume   format.ID
	err      error        // see Copy
	visible  sync.RWMutex // held for reading while an object appears or disappears, for writing when the copy disappears
	removing bool         // guarded by visible and by the disk's lock

	keeping sync.Mutex // held while the record is stored

	// These are guarded by the disk's lock.
	bytes, objects uint64
	damaged        map[string]struct{} // by name
	grants         []string            // see record
	owners         grant.Owners        // the same
	cluster        string              // the same
	described      uint32              // see Copy
	scrub          progress
	audit          audit
	resumes        time.Time // when its background work may go on
	changed        bool      // the record has to be stored
	vanished       bool      // its folder was gone at the last probe
}

// Folder returns the folder of a copy on the disk in dir. A gateway on the same host can read there with [objects.OpenFolder], whose ID is the copy's.
func Folder(dir, id string) string { return filepath.Join(dir, copiesDir, id) }

// dir returns the path of the copy's folder on the disk.
func (c *volumeCopy) dir() string { return copiesDir + "/" + c.id }

// find returns a copy that can be used.
func (d *Disk) find(id string) (*volumeCopy, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	c := d.copies[id]
	if c == nil || c.removing {
		return nil, fmt.Errorf("%w: %.40q on disk %s", ErrNoCopy, id, d.marker.Disk)
	}
	return c, c.err
}

// isThere returns ErrNoCopy if somebody has removed the copy's folder: then its objects are lost, and not absent.
func (c *volumeCopy) isThere(d *Disk) error {
	_, err := d.root.Stat(path.Join(c.dir(), recordName))
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w: %s was removed from the disk %s", ErrNoCopy, c.id, d.dir)
	}
	return err
}

// Create adds an empty copy of a volume. Both IDs are UUIDs. If the copy exists already, that is a success.
func (d *Disk) Create(id, volume string) error {
	v, ok := format.ParseID(volume)
	if _, valid := format.ParseID(id); !ok || !valid {
		return fmt.Errorf("%w: create copy %.40q of volume %.40q: both IDs must be UUIDs in lower case", ErrRequest, id, volume)
	}
	d.creating.Lock()
	defer d.creating.Unlock()
	d.forgetIfVanished(id)
	d.mu.Lock()
	had, n := d.copies[id], len(d.copies)
	d.mu.Unlock()
	switch {
	case had != nil && had.err != nil:
		return had.err
	case had != nil && had.removing:
		return fmt.Errorf("%w: create copy %s: the disk removes one under this ID; choose another", ErrRequest, id)
	case had != nil && had.volume != v:
		return fmt.Errorf("%w: create copy %s of volume %s: the disk has one of volume %s under this ID; choose another", ErrRequest, id, volume, had.volume)
	case had != nil:
		return syncFolder(d.root, copiesDir)
	case d.unneeded != nil && d.unneeded(id): // the request was delayed, and nobody would remove the copy
		return fmt.Errorf("%w: create copy %s: its volume no longer needs it", ErrRequest, id)
	case n >= MaxCopies:
		return fmt.Errorf("%w, which is %d; remove some, or use another host", ErrTooMany, MaxCopies)
	}
	if err := d.isThere(); err != nil {
		return err
	}
	c := &volumeCopy{id: id, volume: v, scrub: progress{Done: time.Now()}, audit: audit{round: notAsked}}
	if err := d.makeCopy(c); err != nil {
		return fmt.Errorf("create copy %s in %s: %w; %s", id, d.dir, err, remedy(err))
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.copies[id] = c
	return nil
}

// makeCopy makes the folder under another name, so that it appears with all that it needs.
func (d *Disk) makeCopy(c *volumeCopy) error {
	temporary := c.dir() + beingMade
	if err := errors.Join(d.root.RemoveAll(temporary), d.root.MkdirAll(temporary, 0o700), syncFolder(d.root, ".")); err != nil {
		return err
	}
	root, err := d.root.OpenRoot(temporary)
	if err != nil {
		return err
	}
	store := objects.FolderIn(root)
	err = errors.Join(store.Mark(c.id), save(root, recordName, c.record()), store.Close())
	if err == nil {
		err = d.root.Rename(temporary, c.dir())
	}
	if err != nil {
		return errors.Join(err, d.root.RemoveAll(temporary))
	}
	return syncFolder(d.root, copiesDir)
}

// Copies lists the copies in the order of their IDs. It omits those whose folders [Disk.Probe] has missed.
func (d *Disk) Copies() []Copy {
	d.mu.Lock()
	defer d.mu.Unlock()
	all := make([]Copy, 0, len(d.copies))
	for _, c := range d.copies {
		if c.vanished && !c.removing {
			continue
		}
		c.audit.heed()
		all = append(all, Copy{
			ID: c.id, Volume: c.volume.String(), Bytes: c.bytes, Objects: c.objects,
			Damaged: c.toRepair(), Missing: len(c.audit.missing), MissingSum: c.audit.sum(),
			Audited: c.audit.round, Described: c.described, Removing: c.removing, Err: c.err,
		})
	}
	slices.SortFunc(all, func(a, b Copy) int { return cmp.Compare(a.ID, b.ID) })
	return all
}
