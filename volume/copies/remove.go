package copies

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
)

// removals is how many files one call of Remove removes.
const removals = 4096

// Remove removes a copy with its objects. The copy is gone when the first call returns nil. Each call does a bounded part of the work, and
// returns whether there is more: then call it again, also after a restart. A copy that does not exist is a success.
func (d *Disk) Remove(id string) (more bool, err error) {
	d.creating.Lock()
	defer d.creating.Unlock()
	d.mu.Lock()
	c := d.copies[id]
	d.mu.Unlock()
	if c == nil {
		return false, nil
	}
	if more, err = d.remove(c); err != nil {
		return true, fmt.Errorf("remove copy %s from %s: %w; %s", id, d.dir, err, remedy(err))
	}
	if !more {
		d.mu.Lock()
		defer d.mu.Unlock()
		delete(d.copies, id)
	}
	return more, nil
}

func (d *Disk) remove(c *volumeCopy) (more bool, err error) {
	going := path.Join(copiesDir, removedStart+c.id)
	if err := d.hide(c, going); err != nil {
		return false, err
	}
	left := removals
	if err := d.empty(c, going, "", &left); err != nil || left == 0 {
		return left == 0, err
	}
	return false, errors.Join(d.root.RemoveAll(going), syncFolder(d.root, copiesDir))
}

// hide makes the copy unknown, durably.
func (d *Disk) hide(c *volumeCopy, going string) error {
	c.visible.Lock()
	defer c.visible.Unlock()
	if !c.removing {
		if err := d.root.Rename(c.dir(), going); ignore(err, fs.ErrNotExist) != nil { // somebody may have removed it
			return err
		}
		d.mu.Lock()
		c.removing, c.grants, c.damaged, c.audit = true, nil, nil, audit{}
		d.used -= c.bytes
		c.bytes, c.objects = 0, 0
		d.mu.Unlock()
	}
	return syncFolder(d.root, copiesDir)
}

// empty removes files in a folder of the copy, until none is left to be removed by this call.
func (d *Disk) empty(c *volumeCopy, going, dir string, left *int) error {
	f, err := d.root.Open(path.Join(going, dir))
	if err != nil {
		return ignore(err, fs.ErrNotExist)
	}
	defer f.Close()
	for *left > 0 {
		files, err := f.ReadDir(min(*left, 256))
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		for _, file := range files {
			if *left == 0 {
				return nil
			}
			name := path.Join(dir, file.Name())
			if file.IsDir() {
				if err := d.empty(c, going, name, left); err != nil {
					return err
				}
				continue
			}
			if err := d.root.Remove(path.Join(going, name)); ignore(err, fs.ErrNotExist) != nil {
				return err
			}
			d.folder.Forget(path.Join(c.dir(), name)) // an open file takes its space
			*left--
		}
	}
	return nil
}
