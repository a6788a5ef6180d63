package sim

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/volumes/partid"
	"github.com/gravenio/graven/volume/copies/mirror"
	"github.com/gravenio/graven/volume/format"
)

// maxParts keeps worlds short.
const maxParts = 6

// partRecord is a further part in a volume's record.
type partRecord struct {
	number  uint64
	pending bool
}

func (r copyRecord) part() string { return partid.Of(r.id.String()) }

func ofPart(all []copyRecord, id string) []copyRecord {
	return slices.DeleteFunc(slices.Clone(all), func(r copyRecord) bool { return r.part() != id })
}

// part returns the set of one part.
func (s *copySet) part(id string) *copySet {
	one := *s
	if one.id, one.copies = id, ofPart(s.copies, id); id != partid.First {
		one.number = s.parts[id].number
	}
	return &one
}

// setPart stores a changed result of part.
func (s *copySet) setPart(one *copySet) {
	s.copies = append(slices.DeleteFunc(s.copies, func(r copyRecord) bool { return r.part() == one.id }), one.copies...)
	if one.id == partid.First {
		s.number = one.number
	} else {
		s.parts[one.id] = partRecord{one.number, s.parts[one.id].pending && one.complete() == 0}
	}
}

// used returns the parts that may have objects.
func (s *copySet) used() []*copySet {
	all := []*copySet{s.part(partid.First)}
	for _, id := range slices.Sorted(maps.Keys(s.parts)) {
		if !s.parts[id].pending {
			all = append(all, s.part(id))
		}
	}
	return all
}

// isKnown reports whether each part has a complete copy.
func (c *cluster) isKnown(volume format.ID) bool {
	s := c.of(volume)
	return s.life == c.life && (len(s.parts) == 0 && c.life == 0 || !slices.ContainsFunc(s.used(), func(one *copySet) bool { return one.complete() == 0 }))
}

// keepParts registers the parts that a gateway knows.
func (c *cluster) keepParts(s *copySet, ids []string) {
	for _, id := range ids {
		s.parts[id] = partRecord{number: cmp.Or(s.parts[id].number, uint64(c.life)<<24+1)}
	}
}

// createPart replaces the pending part. It returns false if the volume gets no part.
func (c *cluster) createPart(s *copySet, id string) (removed []copyRecord, placed bool) {
	one := &copySet{id: id, number: 1, wanted: s.wanted}
	for len(one.copies) < one.wanted {
		if len(s.used()) == maxParts || !c.place(one) {
			return nil, false
		}
	}
	for old, p := range s.parts {
		if p.pending {
			removed = append(removed, ofPart(s.copies, old)...)
			s.setPart(&copySet{id: old})
			delete(s.parts, old)
		}
	}
	s.parts[id], c.grown = partRecord{pending: true}, time.Now()
	s.setPart(one)
	return removed, true
}

// isCreatingOn reports whether a host has a copy of a part that is being created. The gateway may
// be about to register it as the part's only complete copy.
func (c *cluster) isCreatingOn(h *host, volume format.ID) bool {
	s := c.sets[volume]
	return time.Since(c.grown) <= 3*patience && slices.ContainsFunc(s.copies, func(r copyRecord) bool {
		_, isThere := c.listCopy(r, volume)
		return s.parts[r.part()].pending && r.disk == h.id && isThere
	})
}

// hasLastOfVanished reports whether only this host still has an object that another copy has lost.
// A copy of its part that was rebuilt while the host was down is complete without that object.
func (c *cluster) hasLastOfVanished(h *host, needed map[string]bool) bool {
	for file := range c.vanished {
		name, copies := c.objectIn(file), c.sets[c.origin].copies
		here := func(r copyRecord) bool { return r.disk == h.id && c.has(r, name) }
		elsewhere := func(r copyRecord) bool { return r.disk != h.id && c.has(r, name) }
		if needed[name] && slices.ContainsFunc(copies, here) && !slices.ContainsFunc(copies, elsewhere) {
			return true
		}
	}
	return false
}

// objectIn returns the name of the origin's object in a file.
func (c *cluster) objectIn(file string) string {
	return file[strings.LastIndex(file, c.origin.String()):]
}

// shownParts returns what a gateway learns about the further parts of a volume.
func (c *cluster) shownParts(volume format.ID, s *copySet) (all []mirror.Part) {
	for id, p := range s.parts {
		all = append(all, mirror.Part{Volume: volume, ID: id, Number: p.number, Pending: p.pending, Copies: c.shown(volume, s.part(id))})
	}
	return all
}

// checkParts looks whether each needed object is in all complete copies of a registered part.
func (c *cluster) checkParts(needed map[string]bool) {
	s, homeless := c.of(c.origin), maps.Clone(needed)
	if s.part(partid.First).complete() == 0 { // the list of parts may be old
		return
	}
	for file := range c.vanished { // a rebuild can't know of an object that only an unavailable copy still has
		delete(homeless, c.objectIn(file))
	}
	for _, one := range s.used() {
		some, complete := map[string]bool{}, []map[string]bool{}
		for _, r := range slices.Concat(one.copies, ofPart(c.everywhere(c.origin), one.id)) {
			names, isThere := c.listCopy(r, c.origin)
			if maps.Copy(some, names); isThere && r.complete {
				complete = append(complete, names)
			}
		}
		maps.DeleteFunc(homeless, func(name string, _ bool) bool {
			return some[name] && !slices.ContainsFunc(complete, func(names map[string]bool) bool { return !names[name] })
		})
	}
	for name := range homeless {
		c.fails("no registered part has %s in all of its complete copies", name)
	}
}
