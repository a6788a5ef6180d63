package sim

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/gravenio/graven/internal/volumes/partid"
	"github.com/gravenio/graven/volume/copies/parts"
	"github.com/gravenio/graven/volume/format"
)

// trouble has things happen to the agents, their disks and etcd, until it is stopped. After each, it checks the copies.
func (c *cluster) trouble(stop <-chan struct{}) {
	for {
		select {
		case <-stop:
			return
		case <-time.After(time.Duration(c.n(int(time.Second)))):
		}
		needed := c.needs()
		c.mu.Lock()
		c.obey()
		c.happen(needed)
		if len(c.trace) > c.checked {
			c.check(needed)
		}
		c.mu.Unlock()
	}
}

// inspect checks the copies.
func (c *cluster) inspect() {
	needed := c.needs()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.check(needed)
}

// calm ends all trouble.
func (c *cluster) calm() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.away = false
	for _, h := range c.hosts {
		c.start(h)
		h.draining = false
	}
}

func (c *cluster) happen(needed map[string]bool) {
	h := c.hosts[c.n(len(c.hosts))]
	switch c.n(13) {
	case 0, 1, 2:
		c.start(h)
	case 3:
		c.stop(h)
	case 4, 5:
		c.away = false
	case 6:
		c.away = true
	case 7:
		h.draining = !h.draining && c.oneIn(2)
	case 8, 9:
		c.fail(h, needed)
	case 10:
		if all := slices.Sorted(maps.Keys(needed)); len(all) > 0 {
			c.rot(c.origin, all[c.n(len(all))])
		}
	case 11:
		if c.oneIn(12) {
			c.restore(needed)
		} else if len(c.hosts) > 3 && c.oneIn(3) {
			c.want(2 + c.n(2))
		}
	case 12:
		c.vanish(needed)
	}
}

// fail has a host lose its disk, or what is on it, if that may happen.
func (c *cluster) fail(h *host, needed map[string]bool) {
	if !c.mayGo(h, needed) {
		return
	}
	for _, r := range c.everywhere(c.origin) {
		if r.disk == h.id {
			delete(c.was, r.id)
		}
	}
	if c.oneIn(3) {
		c.note("%s is emptied", h.name)
		c.stop(h)
		must(os.RemoveAll(filepath.Join(h.dir, "copies")))
		c.start(h)
		return
	}
	c.replace(h)
	c.note("%s has a new disk", h.name)
}

// disaster implements shelf.
func (c *cluster) disaster() {
	needed := c.needs()
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(needed)) {
		if isStage(name) && c.oneIn(2) { // only the next open reads a stage
			c.rot(c.origin, name)
		}
	}
	if c.oneIn(2) {
		for _, h := range c.hosts {
			c.start(h)
		}
		for _, i := range c.perm(len(c.hosts)) {
			c.fail(c.hosts[i], needed)
		}
	}
	if c.oneIn(2) {
		c.restore(needed)
	}
}

// obey has the agents remove the copies that they have to.
func (c *cluster) obey() {
	for r := range c.condemned {
		h := c.holder(r.disk)
		if h != nil && h.serve == nil || c.away {
			continue
		}
		for more := h != nil; more; {
			var err error
			more, err = h.disk.Remove(r.id.String())
			must(err)
		}
		c.note("copy %x is removed from its disk", r.id[2:6])
		delete(c.condemned, r)
		delete(c.was, r.id)
	}
}

// mayGo reports whether a host's disk may fail: each volume with a copy there has another one that is complete and works. An operator would not
// replace it else. A second fault in the moment in which a gateway deals with a first one is more than two copies can stand.
func (c *cluster) mayGo(h *host, needed map[string]bool) bool {
	if c.deciding.Load() > 0 || c.partBytes > 0 && c.hasLastOfVanished(h, needed) {
		return false
	}
	for volume := range c.sets {
		s := c.of(volume)
		if !c.isKnown(volume) || c.isCreatingOn(h, volume) || slices.ContainsFunc(s.used(), func(one *copySet) bool { return c.dependsOn(h, volume, one, needed) }) {
			return false
		}
	}
	return true
}

func (c *cluster) dependsOn(h *host, volume format.ID, part *copySet, needed map[string]bool) bool {
	mine, other := false, false
	for _, r := range part.copies {
		o := c.holder(r.disk)
		_, isThere := c.listCopy(r, volume)
		mine = mine || o == h
		other = other || r.complete && isThere && o != h && o.serve != nil && len(c.damagedOf(r))+len(c.vanishedOf(r, needed)) == 0
	}
	return mine && !other
}

// rot damages an object in a copy, if another complete one has it, and nothing else is damaged.
func (c *cluster) rot(volume format.ID, name string) {
	s := c.of(volume)
	if !c.isKnown(volume) || c.deciding.Load() > 0 {
		return
	}
	var having []copyRecord
	for _, r := range s.copies {
		if len(c.damagedOf(r)) > 0 {
			return
		}
		if r.complete && c.has(r, name) && (len(having) == 0 || having[0].part() == r.part()) {
			having = append(having, r)
		}
	}
	if len(having) > 1 {
		c.damage(having[c.n(len(having))], name)
	}
}

// restore brings back an older etcd, since this gateway or an earlier one has opened the log.
func (c *cluster) restore(needed map[string]bool) {
	c.healLast()
	c.unvanish(needed)
	now := c.registry
	c.older = c.older[:max(1, len(c.older)-c.n(12))] // what came later is not restored any more
	c.registry = c.older[len(c.older)-1].clone()
	for volume, s := range now.sets {
		old := c.sets[volume]
		if old == nil {
			old = s
		}
		next := *old
		next.epoch, next.former = s.epoch, old.epoch
		c.sets[volume] = &next
	}
	c.life++
	c.note("etcd is restored: %s", c.describe(c.origin))
	c.older = append(c.older, c.clone())
}

// check compares what the copies have with what the newest head needs.
func (c *cluster) check(needed map[string]bool) {
	if c.broken != "" || c.sets[c.origin] == nil {
		return
	}
	c.checked = len(c.trace)
	for _, r := range c.of(c.origin).copies {
		names, isThere := c.listCopy(r, c.origin)
		if !isThere {
			continue
		}
		for name := range c.was[r.id] {
			if !names[name] && !r.complete {
				c.fails("copy %x is incomplete, and has lost %s", r.id[2:6], name)
			}
		}
		for name := range needed {
			if n, _ := format.ParseName(name); !r.complete || c.partBytes > 0 && (parts.IsData(n) || r.part() != partid.First) {
				continue
			}
			if !names[name] && !c.hasVanished(r, name) {
				c.fails("copy %x is called complete, and lacks %s", r.id[2:6], name)
				return
			}
		}
	}
	if c.partBytes > 0 {
		c.checkParts(needed)
	}
	c.checkIntact(needed)
}

func (c *cluster) checkIntact(needed map[string]bool) {
	intact := map[string]bool{}
	for _, r := range c.everywhere(c.origin) {
		names, _ := c.listCopy(r, c.origin)
		for _, name := range c.damagedOf(r) {
			delete(names, name)
		}
		maps.Copy(intact, names)
	}
	for name := range needed {
		if !intact[name] {
			c.fails("no copy has %s", name)
			return
		}
	}
}
