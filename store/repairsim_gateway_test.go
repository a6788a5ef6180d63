package store

import (
	"fmt"
	"slices"
	"time"

	"github.com/gravenio/graven/internal/volumes/headroom"
	"github.com/gravenio/graven/internal/volumes/partid"
	"github.com/gravenio/graven/store/internal/copies"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
)

// addVolume creates a volume and opens it once. It returns nil if the store refuses the volume.
func (w *simWorld) addVolume(rules schema.CopySetRecord, served bool, hints copies.PlacementHints) *simVolume {
	v := &simVolume{id: w.newID(""), served: served, rec: rules.InGeneration(0)}
	set := v.rec.Part(partid.First)
	if _, _, err := w.view.copies.PlaceCopies(set, set.Wanted(), hints); err != nil {
		return nil
	}
	logID := w.newID("")
	w.put(schema.PrefixLogs+logID, schema.LogRecord{Header: schema.NewHeader(), Name: "v-" + v.id, Epoch: 1, ClosedEpoch: 1})
	w.put(schema.PrefixVolumes+v.id, schema.VolumeRecord{Header: schema.NewHeader(), Name: v.id[:4] + v.id[30:], LogID: logID, Stores: []VolumeStore{{URL: ClusterStore}}})
	if served {
		host := w.hosts[w.random.IntN(len(w.hosts))].labels["host"]
		w.put(schema.PrefixWriters+logID, schema.WriterRecord{
			Header: schema.NewHeader(), Writer: Writer{Name: view.GatewayName, Host: host},
		})
	}
	w.volumes = append(w.volumes, v)
	w.addPart(v, set)
	return v
}

// addPart registers a new part, whose copies are empty and therefore complete.
func (w *simWorld) addPart(v *simVolume, set *schema.CopySetRecord) {
	p := &simPart{volume: v, id: set.PartID}
	for i := range set.Copies {
		c := &set.Copies[i]
		c.CopyID, c.Complete = w.newID(p.id), true
		w.disks[c.DiskID].copies[c.CopyID] = &simCopy{part: p}
	}
	v.parts = append(v.parts, p)
	w.commit(p, set)
	w.report()
}

func (p *simPart) set() *schema.CopySetRecord { return p.volume.rec.Part(p.id) }

func (w *simWorld) commit(p *simPart, set *schema.CopySetRecord) {
	set.Number++
	p.volume.rec.SetPart(set)
	w.put(schema.PrefixCopies+p.volume.id, p.volume.rec)
}

func (w *simWorld) describe(p *simPart) string {
	set := p.set()
	text := fmt.Sprintf("%.4s/%.4s (%d MiB, %d copies by %q %v):", p.volume.id, p.id, p.bytes/simMiB, set.Wanted(), set.FailureDomain, set.Labels)
	for _, c := range w.view.t.copies.PublicCopies(p.volume.id, set) {
		text += fmt.Sprintf(" %s:%d %s complete=%v,", c.DaemonID, c.DiskNumber, c.State, c.Complete)
	}
	return text
}

// simGateway follows the policy of package volume/copies/mirror for one part. Like a real gateway, it knows daemons and
// the states of copies, but no failure domain and no label.
type simGateway struct {
	w      *simWorld
	p      *simPart
	set    *schema.CopySetRecord
	copies []VolumeCopy
}

// tend makes a few changes of a part's copies, and copies some data.
func (w *simWorld) tend(p *simPart) {
	for range 3 {
		g := simGateway{w: w, p: p, set: p.set()}
		g.copies = w.view.t.copies.PublicCopies(p.volume.id, g.set)
		if g.count(g.answers, -1) == 0 || !g.remove() && !g.add() && !g.fill() {
			return
		}
	}
}

func (g *simGateway) answers(c *VolumeCopy) bool { return g.w.disks[c.DiskID].available() }

func (g *simGateway) canStay(c *VolumeCopy) bool {
	grace := simGrace
	if !g.p.volume.served { // the store has waited before it asked an agent
		grace = 10 * time.Second
	}
	return c.State == CopyOK || (c.State == CopyDown || c.State == CopyFailed) && c.Away < grace
}

func (g *simGateway) stays(c *VolumeCopy) bool { return c.State == CopyOK && g.answers(c) }

// count returns on how many daemons there are complete copies of some kind, apart from one copy.
func (g *simGateway) count(kind func(*VolumeCopy) bool, but int) int {
	var daemons []string
	for i := range g.copies {
		if c := &g.copies[i]; i != but && c.Complete && kind(c) && !slices.Contains(daemons, c.DaemonID) {
			daemons = append(daemons, c.DaemonID)
		}
	}
	return len(daemons)
}

// wantsCopy also holds while a served volume has fewer than two copies that take its objects.
func (g *simGateway) wantsCopy() bool {
	staying, answering := map[string]bool{}, map[string]bool{}
	for i := range g.copies {
		c := &g.copies[i]
		if g.canStay(c) {
			staying[c.DaemonID] = true
		}
		if g.answers(c) {
			answering[c.DaemonID] = true
		}
	}
	return len(staying) < g.set.Wanted() || g.p.volume.served && len(answering) < 2
}

func (g *simGateway) isDouble(i int) bool {
	return g.count(func(o *VolumeCopy) bool { return o.DaemonID == g.copies[i].DaemonID && g.stays(o) }, i) > 0
}

func (g *simGateway) remove() bool {
	worst, worth, crowded := -1, 0, g.wantsCopy() && len(g.copies) >= g.set.Most()
	for _, i := range g.w.random.Perm(len(g.copies)) {
		c := &g.copies[i]
		inTheWay := crowded && !g.canStay(c) && (!c.Complete && g.count(g.answers, i) > 0 || g.isDouble(i) || g.count(g.answers, i) >= g.set.Wanted())
		if c.State != CopyLost && !inTheWay && g.count(g.stays, i) < g.set.Wanted() {
			continue
		}
		n := 1
		if !c.Complete || c.State == CopyLost {
			n = 3
		} else if !g.canStay(c) {
			n = 2
		}
		if n > worth {
			worst, worth = i, n
		}
	}
	if worst < 0 {
		return false
	}
	w, c := g.w, g.copies[worst]
	w.tell("  remove %s:%d from %s", c.DaemonID, c.DiskNumber, w.describe(g.p))
	before := len(w.domainsOf(g.p))
	g.set.Copies = slices.Delete(g.set.Copies, worst, worst+1)
	w.commit(g.p, g.set)
	if d := w.disks[c.DiskID]; d != nil {
		if worst < len(g.set.Copies) && c.Complete && c.State == CopyDraining {
			g.followMove(append(d.copies[c.CopyID].left, d), &g.set.Copies[len(g.set.Copies)-1])
		}
		delete(d.copies, c.CopyID)
	}
	if len(w.domainsOf(g.p)) < min(before, g.set.Wanted()) {
		w.fail("a removal has taken the last copy of a failure domain: %s", w.describe(g.p))
	}
	return true
}

// followMove notes that a successor has taken over from the copies on these disks.
func (g *simGateway) followMove(left []*simDisk, successor *schema.CopyRecord) {
	if to := g.w.disks[successor.DiskID]; to != nil {
		if to.copies[successor.CopyID].left = left; slices.Contains(left, to) {
			g.w.fail("a move is undone: %s", g.w.describe(g.p))
		}
	}
}

func (g *simGateway) add() bool {
	if !g.wantsCopy() || len(g.copies) >= g.set.Most() {
		return false
	}
	if _, _, err := g.w.view.copies.PlaceCopies(g.set, 1, copies.PlacementHints{}); err != nil {
		return false
	}
	w, c := g.w, &g.set.Copies[len(g.set.Copies)-1]
	d := w.disks[c.DiskID]
	w.tell("  add %s to %s", d.name, w.describe(g.p))
	c.CopyID = w.newID(g.p.id)
	d.copies[c.CopyID] = &simCopy{part: g.p, rebuilt: true}
	w.commit(g.p, g.set)
	return true
}

// fill copies half of the part. The disk takes whatever fits.
func (g *simGateway) fill() bool {
	for i := range g.copies {
		c := &g.copies[i]
		if c.Complete || !g.stays(c) {
			continue
		}
		w, d := g.w, g.w.disks[c.DiskID]
		stored := d.copies[c.CopyID]
		n := min(g.p.bytes-stored.bytes, g.p.bytes/2+1)
		if stored.rebuilt && n > 0 && d.free()-n < w.forGuests(d) {
			w.fail("a rebuild takes the guests' room on %s: %s", d.name, w.describe(g.p))
		}
		if n > d.free() {
			continue
		}
		if stored.bytes += n; stored.bytes < g.p.bytes {
			return false
		}
		g.set.Copies[i].Complete, stored.rebuilt = true, false
		w.commit(g.p, g.set)
		return true
	}
	return false
}

// write lets a guest store bytes in its volume, until it has done so or gets an error.
func (w *simWorld) write(v *simVolume, bytes int64) {
	for _, d := range w.disks {
		for _, c := range d.copies {
			c.rebuilt = false
		}
	}
	for bytes > 0 {
		var full []string
		before := bytes
		for _, p := range v.parts {
			n, fullest := w.roomIn(p)
			if fullest == nil {
				return // the volume is unavailable, or has too few copies: the guest waits
			}
			if n < copies.LeastPartRoom/2 {
				full = append(full, fullest.id)
			} else if bytes > 0 {
				w.grow(p, min(n, bytes))
				bytes -= min(n, bytes)
			}
		}
		if w.report(); bytes < before {
			continue
		}
		part := fmt.Sprintf("%08x", w.random.Uint32())
		set := v.rec.Part(part)
		var err error
		if set.Copies, err = w.view.t.copies.PlacePart(v.id, &v.rec, part, full); err != nil {
			w.checkRefusal(v, err)
			return
		}
		w.addPart(v, set)
		w.tell("  new part %s", w.describe(v.parts[len(v.parts)-1]))
	}
}

// roomIn returns how much a part can take, and the disk that limits this; nil if the part takes no writes.
func (w *simWorld) roomIn(p *simPart) (room int64, fullest *simDisk) {
	working := 0
	for _, c := range p.set().Copies {
		if d := w.disks[c.DiskID]; c.Complete && d.available() {
			if working++; fullest == nil || d.writable() < room {
				room, fullest = d.writable(), d
			}
		}
	}
	if working < p.volume.rec.MinCopies {
		return 0, nil
	}
	return room, fullest
}

func (d *simDisk) writable() int64 { return d.free() - headroom.Of(d.capacity+d.others) }

// grow stores bytes in the complete copies that are available. The others are incomplete from then on.
func (w *simWorld) grow(p *simPart, bytes int64) {
	set := p.set()
	p.bytes += bytes
	for i := range set.Copies {
		c := &set.Copies[i]
		if d := w.disks[c.DiskID]; c.Complete && d.available() {
			d.copies[c.CopyID].bytes = p.bytes
		} else {
			c.Complete = false
		}
	}
	w.commit(p, set)
}
