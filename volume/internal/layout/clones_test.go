package layout

import (
	"slices"

	"github.com/gravenio/graven/volume/format"
)

// clone is a volume that was cloned from a snapshot, and never written to.
type clone struct {
	snapshot format.ID
	top      *format.Checkpoint
	want     *[places]uint64
}

// hold has a new clone need a snapshot, or ends that of an old one.
func (w *world) hold() {
	for id, c := range w.clones { // any
		if len(w.clones) > 3 || w.rng.IntN(2) == 0 {
			delete(w.clones, id)
			w.l.Hold(c.snapshot, id, false)
			return
		}
	}
	if all := w.l.Snapshots(); len(all) > 0 {
		w.taken++
		w.l.Hold(all[w.rng.IntN(len(all))].ID, format.ID{w.taken, 2}, true)
	}
}

// findClones makes the clones that a committed checkpoint knows. One of which the last gateway was not told that it has gone is released again.
func (w *world) findClones() {
	for i := range w.l.top.Snapshots {
		s := &w.l.top.Snapshots[i]
		for _, id := range s.Holders {
			switch {
			case w.clones[id] != nil || slices.Contains(w.l.holds, hold{s.ID, id, false}):
			case w.snapshots[s.ID] == nil:
				w.l.Hold(s.ID, id, false)
			default:
				w.clones[id] = &clone{s.ID, Clone(w.l.top, s, w.top[s.Checkpoint]), w.snapshots[s.ID]}
			}
		}
	}
}

// checkClones reads all clones: each finds its blocks by its own table.
func (w *world) checkClones() {
	w.t.Helper()
	for id, c := range w.clones {
		for place, want := range c.want {
			ref, got := w.page(c.top, c.top.Pages[place/format.PageRefs])[place%format.PageRefs], uint64(0)
			if ref.Stored() {
				o, ok := Find(c.top, ref)
				if !ok || w.objects[o.Name] == nil {
					w.t.Fatalf("block %v of clone %v is in %v, which is missing", ref, id, o)
				}
				got = w.objects[o.Name].blocks[ref]
			}
			if got != want {
				w.t.Fatalf("block %d of clone %v has %#x, want %#x", place, id, got, want)
			}
		}
	}
}

// release ends all clones.
func (w *world) release() {
	clear(w.clones)
	for _, s := range slices.Clone(w.l.top.Snapshots) {
		for _, id := range s.Holders {
			w.l.Hold(s.ID, id, false)
		}
	}
}
