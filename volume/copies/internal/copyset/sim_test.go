package copyset

import (
	"flag"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/test/mutate"
	"github.com/gravenio/graven/test/testseed"
)

var (
	worlds = flag.Int("worlds", 1000, "how many worlds TestSim plays")
	first  = flag.Uint64("world", 0, "seed of the first one; 0 for the usual one")
)

// fault is something that happens to hosts, requests and etcd.
func (w *world) fault() {
	x := w.IntN(len(w.hosts))
	h := w.hosts[x]
	switch p := w.Float64(); {
	case p < .25:
		h.up = !h.up || w.chance(.5)
	case p < .31:
		w.control = !w.control || w.chance(.5)
	case p < .50 && len(w.objects) > 0:
		i := w.IntN(len(w.objects))
		o := w.objects[i]
		w.objects = slices.Delete(w.objects, i, i+1)
		w.land(o)
	case p < .60 && len(w.claims) > 0:
		i := w.IntN(len(w.claims))
		c := w.claims[i]
		w.claims = slices.Delete(w.claims, i, i+1)
		if w.compare(c.epoch, c.version) {
			w.complete(c.copy)
		}
	case p < .74 && len(w.condemned) > 0:
		c := w.condemned[0]
		w.condemned = w.condemned[1:]
		if _, back := w.record.copies[c.copy]; w.hosts[c.host].up && !back && w.control {
			delete(w.hosts[c.host].copies, c.copy)
			delete(w.hosts[c.host].damaged, c.copy)
		} else {
			w.condemned = append(w.condemned, c)
		}
	case p < .82 && w.control && w.mayGo(x):
		h.copies, h.damaged, h.was, h.disk, h.up = map[int]set{}, map[int]set{}, map[int]set{}, h.disk+1, true
		w.log("host %d has a new disk", x)
	case p >= .82 && p < .85 && w.control:
		w.restore()
	case p >= .85 && p < .95 && w.record.joined == w.record.life:
		w.damage(h)
	}
}

// mayGo reports whether a host's disk may be given up.
func (w *world) mayGo(x int) bool {
	if w.record.joined != w.record.life {
		return false
	}
	mine, other := false, false
	for c, p := range w.record.copies {
		h := w.at(c, p)
		mine = mine || p.host == x
		other = other || p.host != x && p.complete && h != nil && len(h.damaged[c]) == 0
	}
	for c := range w.hosts[x].copies { // a restore of etcd can forget an incomplete copy that has the only intact instance of an object
		mine = mine || !slices.Contains(w.headed, id(c))
	}
	return !mine || other
}

// restore brings back an older etcd. No copy is known to be complete then.
func (w *world) restore() {
	life := w.record.life + 1
	w.record = w.older[max(0, len(w.older)-1-w.IntN(12))].clone()
	w.epochs++
	w.record.life, w.record.epoch = life, w.epochs
	for c, p := range w.record.copies {
		p.complete = false
		w.record.copies[c] = p
	}
	w.condemned = nil
	w.older = append(w.older, w.record.clone())
	w.log("etcd is restored: %v", w.record.copies)
}

// damage damages an object of which another complete copy is intact.
func (w *world) damage(h *host) {
	for _, c := range sorted(h.copies) {
		for _, n := range sorted(h.copies[c]) {
			for d, p := range w.record.copies {
				o := w.at(d, p)
				if w.need[n] && d != c && p.complete && o != nil && o.copies[d][n] && !o.damaged[d][n] && w.chance(.3) {
					h.damaged[c][n] = true
					w.log("object %d is damaged in copy %d", n, c)
					return
				}
			}
		}
	}
}

// read is a clone's, which may know an old set.
func (w *world) read() {
	if len(w.held) == 0 {
		return
	}
	if w.control && w.chance(.05) && w.record.joined == w.record.life {
		w.seen = maps.Clone(w.record.copies)
	}
	n := sorted(w.held)[w.IntN(len(w.held))]
	for c, p := range w.seen {
		if h := w.at(c, p); h == nil || h.copies[c][n] {
			return
		}
	}
	w.violated("a clone is told that object %d is absent", n)
}

func (w *world) step() {
	open := slices.DeleteFunc(slices.Clone(w.gateways), func(g *gateway) bool { return !g.open })
	at := slices.IndexFunc(open, func(g *gateway) bool { return g.epoch == w.record.epoch })
	switch p := w.Float64(); {
	case len(open) > 0 && p < .84:
		g := open[max(0, len(open)-1-w.IntN(3))]
		if at >= 0 && w.chance(.85) {
			g = open[at]
		}
		g.step()
	case p < .88:
		w.read()
	case p < .92:
		if i := slices.IndexFunc(w.gateways, func(g *gateway) bool { return !g.open }); i >= 0 {
			w.gateways[i].start()
		} else if (at < 0 || w.chance(.15)) && w.control {
			w.epochs++
			w.record.epoch = w.epochs
			w.older = append(w.older, w.record.clone())
			w.gateways = append(w.gateways, &gateway{world: w, epoch: w.epochs, cut: set{}})
		}
	default:
		w.fault()
	}
	if len(w.gateways) > 6 {
		w.gateways = w.gateways[1:]
	}
	if w.chance(.2) {
		w.check()
	}
}

func play(t *testing.T, seed uint64) (heads int) {
	w := newWorld(seed)
	defer func() {
		switch v := recover().(type) {
		case nil:
		case violation:
			t.Errorf("world %d: violated: %s\n%s", seed, v, strings.Join(w.trace[max(0, len(w.trace)-40):], "\n"))
		default:
			panic(v)
		}
	}()
	for range 1500 {
		w.step()
	}
	return w.heads
}

// TestSim plays random worlds.
func TestSim(t *testing.T) {
	t.Parallel()
	from, heads := *first, 0
	if from == 0 {
		from = testseed.New(t)
	}
	for seed := range mutate.Seeds(from, *worlds) {
		heads += play(t, seed)
		if t.Failed() {
			return
		}
	}
	t.Logf("%d heads in %d worlds from %d on", heads, *worlds, from)
}
