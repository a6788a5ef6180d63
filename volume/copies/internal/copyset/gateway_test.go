package copyset

import (
	"maps"
	"slices"

	"github.com/gravenio/graven/volume/format"
)

// gateway uses the set as a volume's gateway does.
type gateway struct {
	*world
	epoch    int
	set      *Set
	places   map[int]place // as it learned them with the set
	open     bool          // else it has the right to open the log
	cut      set           // hosts that it can't reach
	puts     []*object
	need     set               // what it knows to be needed
	pending  []int             // replaced, and the checkpoint that says so is not reported
	unneeded []int             // may be deleted
	reports  bool              // it has reported a checkpoint
	listed   map[format.ID]set // what a copy had when it was listed
}

type object struct {
	name  int
	old   []int
	sent  []format.ID // to these, without an answer yet
	tries int
	done  bool // the PUT has succeeded, and no head names the object yet
}

func (g *gateway) reach(id format.ID) *host {
	p, ok := g.places[number(id)]
	if !ok || g.cut[p.host] {
		return nil
	}
	return g.at(number(id), p)
}

func (w *world) known() Record {
	r := Record{Number: uint64(w.record.version)}
	for _, c := range sorted(w.record.copies) {
		r.Copies = append(r.Copies, Copy{ID: id(c), Complete: w.record.copies[c].complete})
	}
	return r
}

func (g *gateway) learn() {
	if g.control && g.record.epoch == g.epoch {
		g.set.Learn(g.known())
		g.places = maps.Clone(g.record.copies)
	}
}

// start opens the log: from now on, no older gateway can commit a head.
func (g *gateway) start() {
	if g.fenced > g.epoch || g.record.epoch != g.epoch {
		g.end()
		return
	}
	if !g.control {
		return
	}
	g.fenced = g.epoch
	if g.record.joined != g.record.life { // etcd was restored
		complete, unknown := Restored(g.known(), g.headed)
		for _, id := range unknown {
			g.record.copies[number(id)] = g.everywhere[number(id)]
		}
		for _, id := range complete {
			p := g.record.copies[number(id)]
			p.complete = true
			delete(g.hosts[p.host].was, number(id))
			g.record.copies[number(id)] = p
		}
		g.record.joined = g.record.life
		g.changed()
	}
	g.open, g.need, g.listed = true, maps.Clone(g.world.need), map[format.ID]set{}
	g.set, g.places = New(g.known()), maps.Clone(g.record.copies)
	g.log("epoch %d needs %v", g.epoch, sorted(g.need))
}

func (g *gateway) end() {
	g.gateways = slices.DeleteFunc(g.gateways, func(o *gateway) bool { return o == g })
}

// put begins to store an object, which may replace others.
func (g *gateway) put() {
	o := &object{}
	if g.chance(.3) && !slices.ContainsFunc(g.puts, func(o *object) bool { return o.old != nil }) {
		var own []int
		for _, n := range sorted(g.need) {
			if !g.held[n] {
				own = append(own, n)
			}
		}
		if len(own) < 2 {
			return
		}
		at := g.IntN(len(own) - 1)
		if o.old = own[at : at+2]; slices.ContainsFunc(o.old, func(n int) bool { return g.source(n) == nil }) {
			return
		}
	}
	g.names++
	o.name = g.names
	g.born[o.name] = g.epoch
	g.puts = append(g.puts, o)
	g.next(o)
}

// source returns a host that has an intact object.
func (g *gateway) source(n int) *host {
	for _, id := range g.set.IDs() {
		if h := g.reach(id); h != nil && h.copies[number(id)][n] && !h.damaged[number(id)][n] {
			return h
		}
	}
	return nil
}

func (g *gateway) late(id format.ID, n int, deletes bool) lateObject {
	p := g.places[number(id)]
	return lateObject{p.host, p.disk, number(id), n, deletes}
}

// deliver has an object arrive at a copy, now or late, with or without an answer.
func (g *gateway) deliver() {
	for _, i := range g.Perm(len(g.puts)) {
		o := g.puts[i]
		if len(o.sent) == 0 {
			continue
		}
		at := g.IntN(len(o.sent))
		to := o.sent[at]
		o.sent = slices.Delete(o.sent, at, at+1)
		if g.reach(to) == nil {
			return
		}
		switch p := g.Float64(); {
		case p < .8:
			if g.land(g.late(to, o.name, false)) {
				g.set.Stored(name(o.name), to)
			}
		case p < .9:
			g.land(g.late(to, o.name, false))
		default:
			g.objects = append(g.objects, g.late(to, o.name, false))
		}
		return
	}
}

// next goes one step on with an object that was sent.
func (g *gateway) next(o *object) {
	n := name(o.name)
	switch step, copies := g.set.Next(n, o.tries >= 2); step {
	case Send:
		o.sent = copies
	case Again:
	case Mark:
		for _, id := range g.set.Having(n) {
			if g.reach(id) == nil {
				g.set.Lost(n, id)
			}
		}
		if again, _ := g.set.Next(n, o.tries >= 2); again == Mark && g.compare(g.epoch, int(g.set.Record().Number)) {
			g.incomplete(copies)
		}
		g.learn()
	case Add:
		o.tries++
		if g.compare(g.epoch, int(g.set.Record().Number)) {
			g.more()
		}
		g.learn()
	case Done:
		o.done = true
	}
}

// finish goes on with one object: its PUT, or a head that names it.
func (g *gateway) finish() {
	i := slices.IndexFunc(g.puts, func(o *object) bool { return len(o.sent) == 0 })
	if i < 0 {
		if !g.set.IsNamed() && g.epoch == g.fenced {
			g.name()
		}
		return
	}
	o := g.puts[i]
	if !o.done {
		g.next(o)
		return
	}
	if g.epoch != g.fenced {
		g.end()
		return
	}
	g.puts = slices.Delete(g.puts, i, i+1)
	g.heads++
	g.world.need[o.name], g.need[o.name] = true, true
	for _, n := range o.old {
		delete(g.world.need, n)
		delete(g.need, n)
		g.pending = append(g.pending, n)
	}
	g.log("epoch %d: a head names %d in place of %v", g.epoch, o.name, o.old)
	g.name()
}

// name has the newest head name the copies.
func (g *gateway) name() {
	g.headed = g.set.ToName()
	g.set.Named(g.headed)
}

func (g *gateway) report() {
	if !g.control || g.record.epoch != g.epoch || g.epoch != g.fenced {
		return
	}
	g.reported = maps.Clone(g.world.need)
	g.unneeded, g.pending, g.reports = append(g.unneeded, g.pending...), nil, true
	if len(g.held) == 0 && len(g.reported) > 2 && g.chance(.3) {
		g.held = maps.Clone(g.reported)
		g.seen = maps.Clone(g.record.copies)
	}
}

// remove deletes objects in the copies from which they may be deleted.
func (g *gateway) remove(names []int) {
	for _, n := range names {
		if g.held[n] {
			continue
		}
		for _, id := range g.set.Complete() {
			if g.chance(.2) {
				g.objects = append(g.objects, g.late(id, n, true))
			} else if g.reach(id) != nil {
				g.land(g.late(id, n, true))
			}
		}
		g.set.Forget(name(n))
	}
}

func (g *gateway) removeUnneeded() {
	g.remove(g.unneeded)
	g.unneeded = nil
}

// sweep deletes what earlier gateways have left in the complete copies.
func (g *gateway) sweep() {
	if !g.reports {
		return
	}
	var names []int
	for _, id := range g.set.Complete() {
		if h := g.reach(id); h != nil {
			for n := range h.copies[number(id)] {
				if !g.need[n] && !slices.Contains(g.pending, n) && g.born[n] < g.epoch {
					names = append(names, n)
				}
			}
		}
	}
	slices.Sort(names)
	g.remove(slices.Compact(names))
}

// list looks at what a copy has, to compare it later.
func (g *gateway) list() {
	if id := g.anyCopy(); g.reach(id) != nil {
		g.listed[id] = maps.Clone(g.reach(id).copies[number(id)])
	}
}

func (g *gateway) anyCopy() format.ID {
	all := g.set.IDs()
	return all[g.IntN(len(all))]
}

// compareCopy compares a copy that was listed.
func (g *gateway) compareCopy() {
	for _, id := range g.set.IDs() {
		had, ok := g.listed[id]
		if !ok || g.reach(id) == nil {
			continue
		}
		complete := slices.DeleteFunc(g.set.Complete(), func(o format.ID) bool { return o == id })
		if len(complete) == 0 {
			return
		}
		from := complete[g.IntN(len(complete))]
		if g.reach(from) == nil {
			return
		}
		all := g.reach(from).copies[number(from)]
		delete(g.listed, id)
		g.set.Compared(id, func(yield func(format.Name) bool) {
			for n := range all {
				if !yield(name(n)) {
					return
				}
			}
		}, func(n format.Name) bool { return had[int(n.Number.Number)] })
		return
	}
}

// fill copies what a copy lacks.
func (g *gateway) fill() {
	id := g.anyCopy()
	h := g.reach(id)
	if h == nil {
		return
	}
	for _, n := range sorted(h.damaged[number(id)]) {
		if h.copies[number(id)][n] {
			g.set.Damaged(id, name(n))
		}
	}
	missing := g.set.Missing(id)
	slices.SortFunc(missing, func(a, b format.Name) int { return int(a.Number.Number) - int(b.Number.Number) })
	for _, o := range missing {
		n := int(o.Number.Number)
		switch {
		case g.source(n) == nil:
			if g.isGone(n) {
				g.set.Forget(o)
			}
		case g.chance(.1):
			g.objects = append(g.objects, g.late(id, n, false))
		case g.land(g.late(id, n, false)):
			g.set.Filled(id, o)
		}
	}
}

// isGone reports whether every copy says that it lacks an object.
func (g *gateway) isGone(n int) bool {
	lack := map[format.ID]bool{}
	for _, id := range g.set.IDs() {
		if h := g.reach(id); h != nil && !h.copies[number(id)][n] {
			lack[id] = true
		}
	}
	return g.set.IsAbsent(lack)
}

// promote has a copy called complete.
func (g *gateway) promote() {
	if !g.control {
		return
	}
	version := int(g.set.Record().Number)
	for _, id := range g.set.IDs() {
		if !g.set.IsWhole(id) {
			continue
		}
		switch p := g.Float64(); {
		case p < .6:
			if g.compare(g.epoch, version) {
				g.complete(number(id))
			}
			g.learn()
		case p < .8: // the answer is lost
			if g.compare(g.epoch, version) {
				g.complete(number(id))
			}
			g.set.Claimed(id)
		default:
			g.claims = append(g.claims, lateClaim{g.epoch, version, number(id)})
			g.set.Claimed(id)
		}
		return
	}
}

// drain replaces a copy by another one.
func (g *gateway) drain() {
	if !g.compare(g.epoch, int(g.set.Record().Number)) || g.epoch != g.fenced {
		return
	}
	if len(g.record.copies) == Wanted {
		if g.chance(.2) {
			g.more()
			g.learn()
		}
		return
	}
	id := g.anyCopy()
	c := number(id)
	intact := func(o format.ID) bool {
		h := g.at(number(o), g.record.copies[number(o)])
		return h != nil && len(h.damaged[number(o)]) == 0
	}
	if !g.set.IsSpare(id, intact) && !g.set.IsHindrance(id, intact) {
		return
	}
	g.condemned = append(g.condemned, struct{ host, copy int }{g.record.copies[c].host, c})
	delete(g.record.copies, c)
	g.changed()
	g.learn()
	g.log("copy %d is removed", c)
}

func (g *gateway) step() {
	if len(g.set.IDs()) == 0 {
		return
	}
	all := []struct {
		weight int
		do     func()
	}{
		{5, g.put},
		{14, g.deliver},
		{12, g.finish},
		{3, g.list},
		{3, g.compareCopy},
		{5, g.fill},
		{5, g.promote},
		{5, g.drain},
		{1, g.learn},
		{2, g.report},
		{2, g.removeUnneeded},
		{1, g.sweep},
	}
	at := g.IntN(58)
	for _, a := range all {
		if at -= a.weight; at < 0 {
			a.do()
			break
		}
	}
	if g.chance(.01) {
		x := g.IntN(len(g.hosts))
		g.cut[x] = !g.cut[x]
	}
}
