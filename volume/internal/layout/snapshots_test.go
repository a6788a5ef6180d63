package layout

import (
	"fmt"
	"slices"

	"github.com/gravenio/graven/volume/format"
)

// changeSnapshot takes a snapshot, or deletes one.
func (w *world) changeSnapshot() {
	c := &format.SnapshotChange{}
	if all := w.l.Snapshots(); len(all) > 0 && (w.rng.IntN(2) == 0 || len(all) > 5) {
		c.ID, c.Delete = all[w.rng.IntN(len(all))].ID, true
	} else {
		w.taken++
		c.ID, c.Name, c.Size = format.ID{w.taken, 1}, fmt.Sprint(w.taken), w.head.Size
	}
	w.appendSnapshot(c)
}

func (w *world) appendSnapshot(c *format.SnapshotChange) {
	change := Change{At: LogRef{LSN: w.tail}, End: w.tail + 1, Snapshot: c}
	w.tail++
	w.log = append(w.log, change)
	w.l.Appended(change)
}

// tree returns the references of a snapshot's map, or those of the new map.
func (w *world) tree(m *Merge, i int) []format.Ref {
	if i == len(m.Top.Snapshots) {
		return m.Top.Pages
	}
	top := w.top[m.Top.Snapshots[i].Checkpoint]
	if top == nil {
		w.t.Fatalf("the map of snapshot %+v is missing", m.Top.Snapshots[i])
	}
	return top.Pages
}

func (w *world) pages(m *Merge) Pages {
	return func(refs []format.Ref) (pages []*format.Page, _ error) {
		for _, ref := range refs {
			pages = append(pages, w.page(m.Top, ref))
		}
		return pages, nil
	}
}

// rollback makes the disk what a snapshot has.
func (w *world) rollback() {
	w.drain()
	all := w.l.Snapshots()
	if len(all) == 0 {
		return
	}
	w.rollbackTo(all[w.rng.IntN(len(all))])
}

// abandon is a rollback that gives up the changes which no head names. The next gateway follows it.
func (w *world) abandon() {
	w.committed = w.tail
	w.l.Committed(w.committed)
	w.replay()
	all := slices.DeleteFunc(w.l.Snapshots(), func(s format.Snapshot) bool { return s.Checkpoint.Number == 0 })
	if len(all) == 0 || !w.l.Abandon() {
		return
	}
	for w.commitHead(false); w.merge != nil || w.l.Merging(); w.commitHead(false) {
		w.mergeMap()
	}
	s := all[w.rng.IntN(len(all))]
	for done := false; !done; w.commitHead(false) {
		if w.merge == nil {
			w.merge = w.l.RollbackMerge(s.ID, w.top[s.Checkpoint])
		}
		done = w.merge.Reverts()
		w.mergeMap()
	}
	w.open()
}

func (w *world) rollbackTo(s format.Snapshot) {
	for done := false; !done; {
		w.merge = w.l.RollbackMerge(s.ID, w.top[s.Checkpoint])
		if w.merge == nil {
			w.t.Fatal("a rollback waits, and nothing is under way")
		}
		done = w.merge.Reverts()
		w.mergeMap()
		w.commitHead(done)
	}
}

// checkCounts compares what the table counts with what the maps lead to.
func (w *world) checkCounts(seed uint64) {
	w.t.Helper()
	top := w.l.top
	trees := [][]format.Ref{}
	for _, s := range top.Snapshots {
		trees = append(trees, w.top[s.Checkpoint].Pages)
	}
	trees = append(trees, top.Pages)
	alive := map[format.Ref]map[int]bool{} // by block: the trees that lead to it
	for i, tree := range trees {
		for _, ref := range tree {
			if !ref.Stored() {
				continue
			}
			for _, block := range w.page(top, ref) {
				if block.Stored() {
					if alive[block] == nil {
						alive[block] = map[int]bool{}
					}
					alive[block][i] = true
				}
			}
		}
	}
	counts, used, alone := map[format.Ref]int{}, uint64(0), make([]uint64, len(trees))
	for ref, in := range alive {
		e := findEntry(top.Objects, ref)
		counts[e.First]++
		if in[len(trees)-1] {
			used++
		}
		for i := range trees {
			if in[i] && len(in) == 1 {
				alone[i]++
			}
		}
	}
	for i := range top.Objects {
		if o := &top.Objects[i]; o.First.Kind() == format.KindSegment && int(o.Alive) != counts[o.First] {
			w.t.Errorf("seed %d: %d blocks of object %v are alive, the table says %d", seed, counts[o.First], o.First, o.Alive)
		}
	}
	if used != usedBlocks(top) {
		w.t.Errorf("seed %d: the disk has %d blocks, the checkpoint says %d", seed, used, usedBlocks(top))
	}
	for i, s := range w.l.Snapshots() {
		if len(w.reverts) == 0 && s.Alone != alone[i] {
			w.t.Errorf("seed %d: only snapshot %d of %d has %d blocks, the checkpoint says %d", seed, i, len(trees)-1, alone[i], s.Alone)
		}
	}
}
