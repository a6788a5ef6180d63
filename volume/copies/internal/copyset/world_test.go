package copyset

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"

	"github.com/gravenio/graven/volume/format"
)

// A world has hosts with disks, a record in etcd, the heads of a volume's log, and gateways that use a Set. An object is its name only. Each step is one
// event. Names and copies are numbers here.

type set map[int]bool

func (s set) has(o set) bool {
	for k := range o {
		if !s[k] {
			return false
		}
	}
	return true
}

func sorted[V any](m map[int]V) []int { return slices.Sorted(maps.Keys(m)) }

func id(n int) format.ID { return format.ID{byte(n >> 8), byte(n)} }

func number(id format.ID) int { return int(id[0])<<8 | int(id[1]) }

func name(n int) format.Name { return format.Name{Number: format.Number{Number: uint64(n)}} }

type place struct {
	host, disk int
	complete   bool
}

type record struct {
	epoch, version, life, joined int
	copies                       map[int]place
}

func (r record) clone() record {
	r.copies = maps.Clone(r.copies)
	return r
}

type host struct {
	up      bool
	disk    int
	copies  map[int]set
	damaged map[int]set
	was     map[int]set // what a copy held when it was marked incomplete
}

// lateObject is a PUT or a DELETE that has not arrived yet.
type lateObject struct {
	host, disk, copy, name int
	deletes                bool
}

// lateClaim is a request to call a copy complete.
type lateClaim struct{ epoch, version, copy int }

type world struct {
	*rand.Rand
	trace  []string
	hosts  []*host
	record record
	older  []record // for restores of etcd
	epochs int
	names  int
	copies int
	born   map[int]int // the epoch of an object

	need       set // what the newest head leads to
	reported   set // what the checkpoint on record leads to
	held       set // what a clone needs
	seen       map[int]place
	fenced     int           // the epoch of the log
	headed     []format.ID   // by the newest head
	everywhere map[int]place // where copies ever were, as the daemons report it
	gateways   []*gateway
	objects    []lateObject
	claims     []lateClaim
	condemned  []struct{ host, copy int }
	control    bool // the control plane answers
	heads      int
}

type violation string

func (w *world) violated(format string, a ...any) { panic(violation(fmt.Sprintf(format, a...))) }

func (w *world) log(format string, a ...any) { w.trace = append(w.trace, fmt.Sprintf(format, a...)) }

func (w *world) chance(p float64) bool { return w.Float64() < p }

func newWorld(seed uint64) *world {
	w := &world{
		Rand: rand.New(rand.NewPCG(seed, 0)), control: true, born: map[int]int{}, need: set{}, reported: set{}, held: set{}, everywhere: map[int]place{},
		record: record{version: 1, copies: map[int]place{}},
	}
	for range 2 + int(seed%3) {
		w.hosts = append(w.hosts, &host{up: true, disk: 1, copies: map[int]set{}, damaged: map[int]set{}, was: map[int]set{}})
	}
	for _, x := range w.Perm(len(w.hosts))[:Wanted] {
		w.add(x, true)
	}
	for c := range w.record.copies {
		w.headed = append(w.headed, id(c))
	}
	w.older = []record{w.record.clone()}
	return w
}

func (w *world) add(x int, complete bool) {
	w.copies++
	w.record.copies[w.copies] = place{x, w.hosts[x].disk, complete}
	w.everywhere[w.copies] = place{host: x, disk: w.hosts[x].disk}
	w.hosts[x].copies[w.copies], w.hosts[x].damaged[w.copies] = set{}, set{}
}

func (w *world) changed() {
	w.record.version++
	w.older = append(w.older, w.record.clone())
}

// compare reports whether a change with this epoch and version may be made.
func (w *world) compare(epoch, version int) bool {
	return w.control && w.record.epoch == epoch && w.record.version == version
}

// at returns the host of a copy, or nil if its disk was replaced or has no such copy.
func (w *world) at(c int, p place) *host {
	if h := w.hosts[p.host]; h.up && h.disk == p.disk && h.copies[c] != nil {
		return h
	}
	return nil
}

func (w *world) complete(c int) bool {
	p, ok := w.record.copies[c]
	h := w.at(c, p)
	if !ok || h == nil {
		return false
	}
	p.complete = true
	delete(h.was, c)
	w.record.copies[c] = p
	w.changed()
	w.log("copy %d is complete", c)
	return true
}

func (w *world) incomplete(copies []format.ID) {
	left := false // the last complete copy is never called incomplete
	for c, p := range w.record.copies {
		left = left || p.complete && !slices.Contains(copies, id(c))
	}
	if !left {
		return
	}
	for _, id := range copies {
		c := number(id)
		p, ok := w.record.copies[c]
		if !ok {
			continue
		}
		if h := w.hosts[p.host]; p.complete && h.disk == p.disk && h.copies[c] != nil {
			h.was[c] = maps.Clone(w.need)
		}
		p.complete = false
		w.record.copies[c] = p
		w.log("copy %d is incomplete", c)
	}
	w.changed()
}

// more adds a copy on another disk, if there is one.
func (w *world) more() bool {
	var free []int
	for x, h := range w.hosts {
		taken := false
		for _, p := range w.record.copies {
			taken = taken || p.host == x && p.disk == h.disk
		}
		if h.up && !taken {
			free = append(free, x)
		}
	}
	if len(free) == 0 || len(w.record.copies) >= Most {
		return false
	}
	w.add(free[w.IntN(len(free))], false)
	w.changed()
	w.log("copy %d is added", w.copies)
	return true
}

// land brings an object to a disk.
func (w *world) land(o lateObject) bool {
	h := w.hosts[o.host]
	if !h.up || h.disk != o.disk || h.copies[o.copy] == nil {
		return false // a PUT creates no copy
	}
	delete(h.damaged[o.copy], o.name)
	if o.deletes {
		delete(h.copies[o.copy], o.name)
	} else {
		h.copies[o.copy][o.name] = true
	}
	return true
}

// checkNamed verifies that a restore of etcd would find each complete copy again.
func (w *world) checkNamed() {
	for c, p := range w.record.copies {
		if p.complete && w.at(c, p) != nil && !slices.Contains(w.headed, id(c)) {
			w.violated("copy %d is complete, and the newest head does not name it", c)
		}
	}
}

// check looks whether what is promised holds.
func (w *world) check() {
	w.checkNamed()
	whole := set{}
	for _, h := range w.hosts {
		for c, names := range h.copies {
			for n := range names {
				if !h.damaged[c][n] {
					whole[n] = true
				}
			}
		}
	}
	switch {
	case !whole.has(w.need):
		w.violated("an object that the newest head needs is lost")
	case !whole.has(w.reported):
		w.violated("an object that the checkpoint on record needs is lost")
	}
	for c, p := range w.record.copies {
		h := w.hosts[p.host]
		if p.disk != h.disk || h.copies[c] == nil {
			continue
		}
		if p.complete && !h.copies[c].has(w.need) {
			w.violated("copy %d is complete, and lacks an object", c)
		}
		if !p.complete && !h.copies[c].has(h.was[c]) {
			w.violated("copy %d can't go back to when it was complete", c)
		}
	}
	for _, g := range w.gateways {
		if !g.open || g.epoch != w.fenced || g.epoch != w.record.epoch {
			continue
		}
		for n := range w.need {
			lack := map[format.ID]bool{}
			for _, id := range g.set.IDs() {
				if h := g.reach(id); h != nil && !h.copies[number(id)][n] {
					lack[id] = true
				}
			}
			if g.set.IsAbsent(lack) {
				w.violated("object %d is called absent", n)
			}
		}
	}
}
