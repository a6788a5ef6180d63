package sim

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
)

// vanish has a complete copy lose needed objects without a word, if another complete copy has all of them: one object, as by a file system's repair, or many,
// as when a host returns from an older image.
func (c *cluster) vanish(needed map[string]bool) {
	s := c.of(c.origin)
	if !c.isKnown(c.origin) || c.deciding.Load() > 0 || len(needed) == 0 {
		return
	}
	part := s.used()[c.n(len(s.used()))]
	all := slices.DeleteFunc(slices.Sorted(maps.Keys(needed)), func(name string) bool {
		return !slices.ContainsFunc(part.copies, func(r copyRecord) bool { return c.has(r, name) })
	})
	var whole []copyRecord
	for _, r := range s.copies {
		if len(c.damagedOf(r))+len(c.vanishedOf(r, needed)) > 0 {
			return
		}
		if r.complete && r.part() == part.id && !slices.ContainsFunc(all, func(name string) bool { return !c.has(r, name) }) {
			whole = append(whole, r)
		}
	}
	if len(whole) < 2 || len(all) == 0 {
		return
	}
	r, some := whole[c.n(len(whole))], all[c.n(len(all)):]
	h, image := c.holder(r.disk), c.oneIn(3)
	if !image {
		some = some[:1]
	} else if h.serve != nil {
		c.stop(h)
		defer c.start(h)
	}
	for _, name := range some {
		file := filepath.Join(c.folder(r), name)
		c.vanished[file] = c.read(r, name)
		if err := os.Remove(file); !os.IsNotExist(err) { // a gateway may have deleted it just now
			must(err)
		}
		delete(c.was[r.id], name)
		c.note("copy %x loses %s", r.id[2:6], name)
	}
}

// hasVanished reports whether a copy has lost an object, and has not got it back.
func (c *cluster) hasVanished(r copyRecord, name string) bool {
	file := filepath.Join(c.folder(r), name)
	if _, ok := c.vanished[file]; !ok {
		return false
	}
	_, err := os.Stat(file)
	return err != nil
}

// vanishedOf returns which of the needed objects a copy has lost.
func (c *cluster) vanishedOf(r copyRecord, needed map[string]bool) []string {
	return slices.DeleteFunc(slices.Collect(maps.Keys(needed)), func(name string) bool { return !c.hasVanished(r, name) })
}

// unvanish gives a copy objects back that no complete copy has: see [cluster.healLast].
func (c *cluster) unvanish(needed map[string]bool) {
	if len(c.vanished) == 0 { // also before there are copies
		return
	}
	copies := c.of(c.origin).copies
	for _, r := range copies {
		if _, isThere := c.listCopy(r, c.origin); !isThere {
			continue
		}
		for _, name := range c.vanishedOf(r, needed) {
			if !slices.ContainsFunc(copies, func(o copyRecord) bool { return o.complete && c.has(o, name) }) {
				file := filepath.Join(c.folder(r), name)
				must(os.MkdirAll(filepath.Dir(file), 0o700))
				must(os.WriteFile(file, []byte(c.vanished[file]), 0o600))
				c.note("copy %x has %s again", r.id[2:6], name)
			}
		}
	}
}

// checkRepaired looks whether the copies have got back what they have lost, after a gateway has had time for that.
func (c *cluster) checkRepaired() {
	needed := c.needs()
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range c.of(c.origin).copies {
		if lost := c.vanishedOf(r, needed); r.complete && len(lost) > 0 {
			c.fails("copy %x has lost %s, and is not repaired", r.id[2:6], lost[0])
		}
	}
}
