package layout

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/gravenio/graven/volume/format"
)

// An object is pinned if a clone needs one of its blocks. It stays as it is, with all its other blocks: the table of the clone names it.

// whileHeld stands for the time at which a pinned object was spared. It is looked at again when a clone has gone.
const whileHeld = math.MaxInt64

// unpin forgets which objects are pinned.
func (m *Merge) unpin() {
	maps.DeleteFunc(m.spared, func(_ format.Ref, since int64) bool { return since == whileHeld })
}

// Pinning returns the snapshots, by their indexes, whose clones may need objects of a group.
func (m *Merge) Pinning(g *Group) (snapshots []int) {
	for i := g.Tree; i < len(m.Top.Snapshots); i++ {
		if len(m.Top.Snapshots[i].Holders) > 0 {
			snapshots = append(snapshots, i)
		}
	}
	return snapshots
}

// Pin spares the objects of groups to which the map of a snapshot leads. It follows [Merge.FindIn], and has the same arguments. Without a call for each
// of [Merge.Pinning], no such group is movable.
func (m *Merge) Pin(all []Group, tree []format.Ref, some int, pages Pages) error {
	others := make([]Group, len(all))
	for i := range all {
		if len(all[i].Living) > 0 {
			others[i].Victims = slices.Clone(all[i].Victims)
		}
	}
	if err := m.findLiving(others, tree, some, pages); err != nil {
		return err
	}
	for i := range all {
		g := &all[i]
		for j := range others[i].Victims {
			g.Victims[j].spared = g.Victims[j].spared || others[i].Victims[j].spared
		}
		for _, l := range others[i].Living {
			g.Victims[l.Victim].spared, g.Victims[l.Victim].pinned = true, true
		}
		g.pins--
	}
	return nil
}

// MayMove reports whether any group has blocks that are alive, and objects that are not spared.
func MayMove(all []Group) bool {
	return slices.ContainsFunc(all, func(g Group) bool {
		return len(g.Living) > 0 && slices.ContainsFunc(g.Victims, func(v Victim) bool { return !v.spared })
	})
}

// freedBy returns how many blocks the deletion of a snapshot frees. Before a snapshot with clones, only the maps say which objects are pinned. Then
// the result is what is freed at least: each block that the next snapshot has, too, may pin another object. held is heldTrees, and from the first
// entry of the volume's own.
func freedBy(top *format.Checkpoint, i, held, from int) uint64 {
	s := &top.Snapshots[i]
	switch {
	case len(s.Holders) > 0 || isBranch(top.Snapshots, i):
		return 0
	case s.Alone == 0 || i >= held:
		return s.Alone
	}
	if i > 0 {
		from = max(from, entriesUpto(top, i-1))
	}
	entries := slices.Clone(top.Objects[from:max(from, entriesUpto(top, i))])
	slices.SortFunc(entries, func(a, b format.Object) int { return cmp.Compare(b.Alive, a.Alive) })
	var alive, free uint64
	for _, e := range entries {
		alive += uint64(e.Alive)
	}
	for _, e := range entries[min(uint64(len(entries)), alive-min(alive, s.Alone)):] {
		free += uint64(e.Alive)
	}
	return min(free, s.Alone)
}
