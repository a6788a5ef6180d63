package agent

import (
	"context"

	"github.com/gravenio/graven/volume/copies"
)

// maxFormer is how many unneeded copies a disk remembers.
const maxFormer = 4096

// formerCopy is a copy that a generation of the cluster no longer needs. A restored etcd may need it again.
type formerCopy struct {
	id         string
	generation int64
}

// generation returns the newest generation of the cluster that the daemon knows.
func (d *storeDisk) generation() int64 { return d.a.watermarks.highest().Life }

// isFormer reports whether the control plane has asked for a copy's removal. It forgets such a copy as soon as the
// reports lack it, and a gateway's request to create it can arrive later than that.
func (d *storeDisk) isFormer(id string) bool {
	return d.former.Contains(formerCopy{id, d.generation()})
}

// unneed has copies removed that the control plane no longer needs. It never waits. generation is from before the
// answer that names them.
func (d *storeDisk) unneed(ids []string, generation int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.unneeded = make(map[string]bool, len(ids))
	for _, id := range ids {
		d.unneeded[id] = true
		d.former.Add(formerCopy{id, generation}, struct{}{})
	}
	if len(ids) > 0 {
		d.removes.Notify()
	}
}

// remove removes copies until ctx ends: those that the control plane no longer needs, and no others.
func (d *storeDisk) remove(ctx context.Context) {
	for {
		select {
		case <-d.removes:
		case <-ctx.Done():
			return
		}
		disk := d.now()
		if disk == nil {
			continue // the control plane asks again
		}
		for _, c := range disk.Copies() {
			if ctx.Err() == nil && (c.Removing || d.isUnneeded(c.ID)) {
				d.removeCopy(ctx, disk, &c)
			}
		}
	}
}

func (d *storeDisk) isUnneeded(id string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.unneeded[id]
}

func (d *storeDisk) removeCopy(ctx context.Context, disk *copies.Disk, c *copies.Copy) {
	log := d.a.log.With("copy", c.ID, "volume", c.Volume, "bytes", c.Bytes)
	for more := true; more && ctx.Err() == nil; {
		var err error
		if more, err = disk.Remove(c.ID); err != nil && d.now() != disk {
			return // it was closed; the control plane asks again
		} else if err != nil {
			log.Error("can't remove a copy of a volume that is no longer needed; the agent tries again", "err", err)
			return
		}
	}
	log.Info("removed a copy of a volume that is no longer needed")
	d.news.Notify()
}
