package sim

import (
	"cmp"
	"errors"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/gravenio/graven/internal/volumes/partid"
	"github.com/gravenio/graven/volume/copies/mirror"
	"github.com/gravenio/graven/volume/format"
)

// copyRecord is a copy as the control plane has it on record.
type copyRecord struct {
	id, disk format.ID
	complete bool
}

// copySet is the record of a volume's copies. It is replaced, and never changed.
type copySet struct {
	number, epoch uint64
	former        uint64 // the epoch of a fenced gateway that a restored etcd takes for the present one; 0 for none
	wanted        int
	life          int          // the cluster generation of the last change
	copies        []copyRecord // of all parts
	parts         map[string]partRecord
	id            string // in a result of part
}

// registry is what etcd has.
type registry struct {
	sets      map[format.ID]*copySet // by volume
	condemned map[copyRecord]bool    // copies that their agents have to remove
}

func (r registry) clone() registry {
	return registry{maps.Clone(r.sets), maps.Clone(r.condemned)}
}

// of returns a volume's set as it counts now: after a restore of etcd, no copy is known to be complete.
func (c *cluster) of(volume format.ID) copySet {
	s := *c.sets[volume]
	s.copies, s.parts = slices.Clone(s.copies), maps.Collect(maps.All(s.parts))
	for i := range s.copies {
		s.copies[i].complete = s.copies[i].complete && s.life == c.life
	}
	return s
}

func (c *cluster) generation() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.life
}

func (c *cluster) epochOf(volume format.ID) uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.sets[volume].epoch
}

var (
	errAway  = errors.New("the control plane does not answer")
	errOther = errors.New("another gateway has the volume")
)

// change changes the copies of a volume for its gateway.
func (c *cluster) change(volume format.ID, epoch uint64, ch mirror.Change) (*mirror.State, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.away || c.sets[volume] == nil {
		return nil, errAway
	}
	s, before, noDisk := c.of(volume), c.of(volume), ""
	if ch.IsEmpty() {
		return c.state(volume, &s, ""), nil
	}
	if epoch != s.epoch && (epoch != s.former || s.life == c.life) {
		return nil, errOther
	}
	removed, placed, err := c.edit(volume, &s, &ch)
	if err != nil {
		return nil, err
	}
	if !placed {
		noDisk = "no other host has a disk"
	}
	if s.number != before.number || !maps.Equal(s.parts, before.parts) {
		c.commit(volume, &s, removed)
		c.note("epoch %d of %x: %s", epoch, volume[:2], c.describe(volume))
	}
	return c.state(volume, &s, noDisk), nil
}

// edit applies a request to a volume's record.
func (c *cluster) edit(volume format.ID, s *copySet, ch *mirror.Change) (removed []copyRecord, placed bool, err error) {
	one, before := s.part(ch.Part), s.part(ch.Part)
	if ch.Number != one.number || ch.Create && s.part(partid.First).complete() == 0 {
		return nil, false, mirror.ErrChanged
	}
	if c.keepParts(s, ch.Parts); ch.Create {
		removed, placed = c.createPart(s, ch.Part)
		return removed, placed, nil
	}
	removed, ok := one.apply(*ch, c.find(volume, one, ch.Adopt))
	if !ok {
		return nil, false, mirror.ErrChanged
	}
	placed = !ch.Add || c.place(one)
	if len(ch.Incomplete) > 0 || !slices.Equal(before.copies, one.copies) {
		one.number++
		s.setPart(one)
	}
	if len(removed) > 0 && one.complete() < min(s.wanted, before.complete()) {
		c.fails("a complete copy was removed, and %d of %d remain", one.complete(), s.wanted)
	}
	return removed, placed, nil
}

func (c *cluster) commit(volume format.ID, s *copySet, removed []copyRecord) {
	s.life, c.sets[volume] = c.life, s
	if len(removed) > 0 {
		c.heal()
	}
	for _, r := range removed {
		c.condemned[copyRecord{id: r.id, disk: r.disk}] = true
	}
	c.older = append(c.older, c.clone())
	if c.oneIn(3) {
		c.changed.Notify()
	}
}

// want changes the number of the origin's copies.
func (c *cluster) want(n int) {
	if c.sets[c.origin] == nil {
		return
	}
	s := *c.sets[c.origin]
	s.wanted, s.number, s.parts = n, s.number+1, maps.Clone(s.parts)
	for id, p := range s.parts {
		s.parts[id] = partRecord{p.number + 1, p.pending}
	}
	c.sets[c.origin] = &s
	c.note("%d copies are wanted", n)
}

// remember notes what copies have of which the origin's gateway has just learned that they are incomplete. They must not lose it.
// Without toFirst, only another part may have got the answer.
func (c *cluster) remember(state *mirror.State, toFirst bool) {
	needed := c.needs()
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := range state.Copies {
		o := &state.Copies[i]
		if o.Complete {
			delete(c.was, o.ID)
		} else if toFirst && c.was[o.ID] == nil {
			names, _ := c.listCopy(copyRecord{id: o.ID, disk: o.Disk}, c.origin)
			maps.DeleteFunc(names, func(name string, _ bool) bool { return !needed[name] })
			c.was[o.ID] = names
		}
	}
}

// apply makes all changes but that of a new copy, or reports that they are not allowed.
func (s *copySet) apply(ch mirror.Change, adopted []copyRecord) (removed []copyRecord, ok bool) {
	before := s.complete()
	s.copies = append(s.copies, adopted...)
	at := func(id format.ID) int {
		return slices.IndexFunc(s.copies, func(r copyRecord) bool { return r.id == id })
	}
	for _, id := range slices.Concat(ch.Incomplete, ch.Complete, ch.Remove) {
		if at(id) < 0 {
			return nil, false
		}
	}
	for _, id := range ch.Incomplete {
		s.copies[at(id)].complete = false
	}
	for _, id := range ch.Complete {
		s.copies[at(id)].complete = true
	}
	for _, id := range ch.Remove {
		removed = append(removed, s.copies[at(id)])
		s.copies = slices.Delete(s.copies, at(id), at(id)+1)
	}
	return removed, s.complete() > 0 || before == 0 && len(removed) == 0
}

func (s *copySet) complete() (n int) {
	for _, r := range s.copies {
		if r.complete {
			n++
		}
	}
	return n
}

// find returns copies that the record lacks, and that agents have.
func (c *cluster) find(volume format.ID, s *copySet, ids []format.ID) (found []copyRecord) {
	for _, id := range ids {
		for _, h := range c.hosts {
			r := copyRecord{id: id, disk: h.id}
			_, isThere := c.listCopy(r, volume)
			if isThere && !c.condemned[r] && !slices.ContainsFunc(s.copies, func(o copyRecord) bool { return o.id == id }) {
				found = append(found, r)
			}
		}
	}
	return found
}

// place adds a copy on another host, if there is one.
func (c *cluster) place(s *copySet) bool {
	var free []*host
	for _, h := range c.hosts {
		if h.serve != nil && !h.draining && !slices.ContainsFunc(s.copies, func(r copyRecord) bool { return r.disk == h.id }) {
			free = append(free, h)
		}
	}
	if len(free) == 0 || len(s.copies) >= 2*s.wanted-1 {
		return false
	}
	c.ids++
	id := format.ID{4}
	if s.id != partid.First {
		id, _ = format.ParseID(partid.NewCopy(s.id))
	}
	id[4], id[5] = byte(c.ids>>8), byte(c.ids)
	s.copies = append(s.copies, copyRecord{id: id, disk: free[c.n(len(free))].id})
	return true
}

// state returns what a gateway learns.
func (c *cluster) state(volume format.ID, s *copySet, noDisk string) *mirror.State {
	out := &mirror.State{Number: s.number, Wanted: s.wanted, MinCopies: 1, PartBytes: cmp.Or(c.partBytes, math.MaxInt64), NoDisk: noDisk, Copies: c.shown(volume, s.part(partid.First)), Parts: c.shownParts(volume, s)}
	if volume != c.origin && c.sets[c.origin] != nil {
		from := c.of(c.origin)
		out.Origins, out.Parts = c.shown(c.origin, from.part(partid.First)), append(out.Parts, c.shownParts(c.origin, &from)...)
	}
	return out
}

func (c *cluster) shown(volume format.ID, s *copySet) (all []mirror.Copy) {
	for _, r := range s.copies {
		o := mirror.Copy{ID: r.id, Volume: volume, Disk: r.disk, Complete: r.complete, Condition: mirror.Lost}
		if h := c.holder(r.disk); h != nil {
			o.Daemon, o.Address, o.Condition = h.name, h.name, mirror.OK
			switch {
			case h.serve == nil:
				o.Condition, o.Away = mirror.Down, time.Since(h.since)
			case h.draining:
				o.Condition = mirror.Draining
			}
			if h.near {
				o.Dir = h.dir
			}
		}
		all = append(all, o)
	}
	return all
}
