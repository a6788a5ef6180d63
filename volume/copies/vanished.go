package copies

import (
	"errors"
	"io/fs"
	"maps"
	"slices"
)

// findVanished marks the copies whose folders are gone, and unmarks those that are back.
func (d *Disk) findVanished() {
	d.mu.Lock()
	all := slices.Collect(maps.Values(d.copies))
	d.mu.Unlock()
	for _, c := range all {
		gone := d.lacksFolder(c)
		d.mu.Lock()
		c.vanished = gone
		d.mu.Unlock()
	}
}

func (d *Disk) lacksFolder(c *volumeCopy) bool {
	_, err := d.root.Lstat(c.dir())
	return errors.Is(err, fs.ErrNotExist)
}

// forgetIfVanished drops a copy whose folder is gone, as a restart would. The caller holds d.creating.
func (d *Disk) forgetIfVanished(id string) {
	d.mu.Lock()
	c := d.copies[id]
	d.mu.Unlock()
	if c == nil || !d.lacksFolder(c) {
		return
	}
	c.visible.Lock()
	defer c.visible.Unlock()
	d.mu.Lock()
	defer d.mu.Unlock()
	if !c.removing { // which also ends the requests that still have it
		c.removing, d.used = true, d.used-c.bytes
		delete(d.copies, id)
	}
}
