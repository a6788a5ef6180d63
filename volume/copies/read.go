package copies

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

// maxDamaged is how many damaged objects are listed. The next scrub finds others.
const maxDamaged = 16 << 10

// length returns how many bytes an object has.
func (d *Disk) length(c *volumeCopy, name format.Name) (int64, error) {
	return d.folder.Size(path.Join(c.dir(), name.String()))
}

// read fills p with the object's bytes from off on. An object that the medium can't read is a damaged one.
func (d *Disk) read(c *volumeCopy, name format.Name, off int64, p []byte) error {
	return d.readIn(context.Background(), c, name, off, p)
}

// readIn is read with a context that may mark a stream.
func (d *Disk) readIn(ctx context.Context, c *volumeCopy, name format.Name, off int64, p []byte) error {
	defer d.speed.request(int64(len(p)))()
	err := d.folder.Get(ctx, c.dir()+"/"+name.String(), off, p)
	if errors.Is(err, objects.ErrUnreadable) || errors.Is(err, objects.ErrRefused) {
		d.isDamaged(c, name.String())
	}
	return err
}

// isDamaged notes a damaged object, until it is stored anew.
func (d *Disk) isDamaged(c *volumeCopy, name string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	known := 0
	for _, other := range d.copies {
		known += len(other.damaged)
	}
	if c.removing || known >= maxDamaged {
		return
	}
	if c.damaged == nil {
		c.damaged = map[string]struct{}{}
	}
	c.damaged[name] = struct{}{}
	c.changed = true
}

// isWhole notes that an object is no longer damaged. The disk's lock is held.
func (c *volumeCopy) isWhole(name string) {
	if _, was := c.damaged[name]; was {
		delete(c.damaged, name)
		c.changed = true
	}
}

// damagedOf returns the names of the copy's damaged and missing objects, in order and up to most.
func (d *Disk) damagedOf(c *volumeCopy, most int) []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	names := c.toRepair()
	return names[:min(len(names), most)]
}

// toRepair returns the names of the copy's damaged and missing objects, in order. The disk's lock is held.
func (c *volumeCopy) toRepair() []string {
	names := slices.AppendSeq(slices.Clone(c.audit.missing), maps.Keys(c.damaged))
	slices.Sort(names)
	return slices.Compact(names)
}

// doubtsOf returns a text that changes whenever the copy may have lost something.
func (d *Disk) doubtsOf(c *volumeCopy) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	c.audit.heed()
	return fmt.Sprintf("%x-%d", d.opened, c.audit.doubts)
}
