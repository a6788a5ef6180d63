package agent

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/pmemlog"
	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/rdmaio"
)

// maxRemoved limits how many removed replicas are remembered. A writer of a deleted log must not
// create them again; one that is forgotten here would be quarantined. Replica IDs are never reused.
const maxRemoved = 4096

// catalog holds what the agent knows of each replica besides the pool.
type catalog struct {
	a *Agent

	mu         sync.Mutex // never held during I/O
	hosted     map[format.ID]*hosted
	creations  map[format.ID]*creation
	quarantine map[format.ID]bool
	removed    map[format.ID]bool
	order      []format.ID // of removed, the oldest first
}

func newCatalog(a *Agent) *catalog {
	return &catalog{
		a: a, hosted: map[format.ID]*hosted{}, creations: map[format.ID]*creation{},
		removed: map[format.ID]bool{},
	}
}

func (c *catalog) setQuarantine(ids map[format.ID]bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.quarantine = ids
}

// find returns a replica that is in the pool and may be served. If the pool has none, the error is
// pmemlog.ErrNotFound.
func (c *catalog) find(id format.ID) (*hosted, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.quarantine[id] {
		return nil, refuse(rdmaio.ErrUnknownLog, "replica %s is quarantined: the control plane does not know it", id)
	}
	if c.removed[id] {
		return nil, refuse(rdmaio.ErrUnknownLog, "replica %s has been removed", id)
	}
	r, err := c.a.pool.Replica(id)
	if err != nil {
		return nil, err
	}
	h := c.hosted[id]
	if h == nil {
		h = newHosted(c.a, r)
		c.hosted[id] = h
	}
	return h, nil
}

// findOrCreate returns a replica, and creates it if it doesn't exist. One caller creates it; the others
// wait.
func (c *catalog) findOrCreate(ctx context.Context, spec pmemlog.Spec) (h *hosted, created bool, err error) {
	for {
		h, err := c.find(spec.Replica)
		if !errors.Is(err, pmemlog.ErrNotFound) {
			return h, created, err
		}
		cr, mine := c.claim(ctx, spec)
		if cr == nil {
			continue // removed meanwhile
		}
		cr.hurry()
		if !mine {
			<-cr.over
		} else if err := c.create(cr); err != nil {
			return nil, false, err
		}
		created = mine
	}
}

// createInBackground creates a replica unless it exists, is being created, or was removed.
func (c *catalog) createInBackground(ctx context.Context, spec pmemlog.Spec) error {
	if _, err := c.find(spec.Replica); !errors.Is(err, pmemlog.ErrNotFound) {
		return nil //nolint:nilerr // writers get the error
	}
	cr, mine := c.claim(ctx, spec)
	if !mine {
		return nil
	}
	c.a.news.Notify()
	return c.create(cr)
}

// claim starts the creation of a replica, or returns the running one; nil if the replica was removed.
func (c *catalog) claim(ctx context.Context, spec pmemlog.Spec) (cr *creation, mine bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if cr := c.creations[spec.Replica]; cr != nil || c.removed[spec.Replica] {
		return cr, false
	}
	cr = &creation{spec: spec, over: make(chan struct{}), wake: wait.NewSignal()}
	cr.ctx, cr.stop = context.WithCancel(ctx)
	c.creations[spec.Replica] = cr
	return cr, true
}

// create does a claimed creation.
func (c *catalog) create(cr *creation) error {
	begun := time.Now()
	_, err := c.a.pool.CreatePaced(cr.spec, cr.pace(c.a.opts.CreateRate))
	cr.stop()
	c.mu.Lock()
	delete(c.creations, cr.spec.Replica)
	close(cr.over)
	c.mu.Unlock()
	switch {
	case errors.Is(err, pmemlog.ErrExists):
		return nil
	case pmemlog.Full(err):
		c.a.monitor.noRoom()
	case err == nil:
		c.a.log.Info("created a replica", "log", cr.spec.Log, "replica", cr.spec.Replica, "capacity_bytes", cr.spec.Capacity,
			"seconds", time.Since(begun).Seconds(), "free_bytes", c.a.pool.Free().Free)
		c.a.news.Notify()
	}
	return err
}

// creation returns the running creation of a replica, or nil.
func (c *catalog) creation(id format.ID) *creation {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.creations[id]
}

// unwritten returns how many bytes the running creations still have to write.
func (c *catalog) unwritten() (bytes int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, cr := range c.creations {
		bytes += cr.unwritten.Load()
	}
	return bytes
}

// remove ends the sessions of a condemned replica and deletes it with all its records. If it is gone
// already, the error is pmemlog.ErrNotFound.
func (c *catalog) remove(r removal) error {
	if err := c.mayRemove(r); err != nil {
		return err
	}
	h := c.condemn(r.replica)
	if h != nil { // otherwise its writer could make it a member of a newer replica set
		h.endOlder(nil, refuse(rdmaio.ErrUnknownLog, "replica %s has been removed", r.replica))
	}
	if err := c.mayRemove(r); err != nil { // again, now that no writer can change it
		c.pardon(r.replica, h)
		return err
	}
	if h != nil {
		h.hint.Stop()
	}
	return c.a.pool.Delete(r.replica)
}

// mayRemove returns why a replica must not be removed: it belongs to another log, or it is a member of a
// newer replica set than the control plane knows, because etcd was rolled back.
func (c *catalog) mayRemove(r removal) error {
	there, err := c.a.pool.Replica(r.replica)
	if there == nil {
		return nil // Delete returns the error
	}
	if there.Log() != r.log { // even if it is damaged
		return fmt.Errorf("replica %s belongs to log %s, not to %s: not removed", r.replica, there.Log(), r.log)
	}
	if err != nil || r.setVersion == 0 {
		return nil
	}
	if v, beyond := there.MemberBeyond(r.setVersion); beyond {
		return fmt.Errorf("replica %s is a member of set version %d of log %s, but was condemned in version %d: etcd was rolled back; not removed before the control plane knows the newer set", r.replica, v, r.log, r.setVersion)
	}
	return nil
}

// condemn stops serving the replica, and ends its creation.
func (c *catalog) condemn(id format.ID) *hosted {
	c.mu.Lock()
	if !c.removed[id] {
		c.removed[id] = true
		c.order = append(c.order, id)
		if len(c.order) > maxRemoved {
			delete(c.removed, c.order[0])
			c.order = c.order[1:]
		}
	}
	h, cr := c.hosted[id], c.creations[id]
	delete(c.hosted, id)
	c.mu.Unlock()
	if cr != nil {
		cr.stop()
		<-cr.over
	}
	return h
}

func (c *catalog) pardon(id format.ID, h *hosted) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.removed, id)
	if h != nil {
		c.hosted[id] = h
	}
	for i, old := range c.order {
		if old == id {
			c.order = append(c.order[:i], c.order[i+1:]...)
			return
		}
	}
}

// served returns the replica if a client has connected to it, and otherwise nil.
func (c *catalog) served(id format.ID) *hosted {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.hosted[id]
}

// all returns the replicas that clients have connected to.
func (c *catalog) all() []*hosted {
	c.mu.Lock()
	defer c.mu.Unlock()
	out := make([]*hosted, 0, len(c.hosted))
	for _, h := range c.hosted {
		out = append(out, h)
	}
	return out
}
