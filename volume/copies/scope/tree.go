package scope

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/layout"
	"github.com/gravenio/graven/volume/internal/lookup"
)

// maxCheckpoint is the size of the largest checkpoint, in bytes.
const maxCheckpoint = 192 << 20

// tree is a snapshot and the top of its map.
type tree struct {
	format.Snapshot
	volume format.ID
	top    *format.Checkpoint // the snapshot's own; nil if it can't be read
	merged []uint64           // the numbers of the merged objects with blocks from before the snapshot, sorted
}

func (t *tree) memory() uint64 {
	if t.top == nil {
		return 0
	}
	return t.top.Memory()
}

// treeOf returns a snapshot's tree.
func (g *Guard) treeOf(ctx context.Context, store Objects, s Snapshot) (*tree, error) {
	known, ok := g.trees.Get(s)
	if ok && known.isCurrent(ctx, store) {
		return known, nil
	}
	if err := g.takeTurn(ctx); err != nil {
		return nil, err
	}
	defer g.endTurn()
	if t, ok := g.trees.Get(s); ok && t != known { // another request has read it meanwhile
		return t, nil
	}
	top, err := newest(ctx, store, s.Volume)
	if err != nil {
		return nil, err
	}
	entry := find(top, s.ID)
	if entry == nil {
		return nil, fmt.Errorf("%w, and the copy's newest checkpoint has no snapshot %v", ErrOutside, s.ID)
	}
	t := &tree{Snapshot: *entry, volume: s.Volume}
	t.Holders = nil
	t.top, _, err = checkpoints(store, s.Volume).Read(ctx, entry.Checkpoint)
	if err != nil && !lookup.IsLost(err, unusable) {
		return nil, err
	}
	for i := range top.Objects {
		if o := &top.Objects[i]; s.Further && o.Merged && o.First.Number() <= t.LastSegment {
			t.merged = append(t.merged, o.Number)
		}
	}
	slices.Sort(t.merged)
	t.takeFlattened(top)
	t.borrowTable(top)
	g.keep(s, t)
	return t, nil
}

// borrowTable gives a map-only tree the table that a new clone would get from the newest checkpoint.
func (t *tree) borrowTable(newest *format.Checkpoint) {
	if t.top == nil || !t.top.MapOnly {
		return
	}
	upto := format.Snapshot{Size: format.BlockSize, LastSegment: t.LastSegment, LastObject: t.LastObject}
	table := layout.Clone(newest, &upto, layout.EmptyTop(upto.Size))
	t.top.Objects, t.top.Authors, t.top.Shares = table.Objects, table.Authors, true
}

// takeFlattened updates the tree's table from the newest checkpoint: a flatten after the snapshot has replaced other volumes' objects with the volume's own.
func (t *tree) takeFlattened(newest *format.Checkpoint) {
	if t.top == nil || !t.top.Shares {
		return
	}
	offset := uint32(len(t.top.Authors))
	for i := range t.top.Objects {
		e := &t.top.Objects[i]
		at, ok := slices.BinarySearchFunc(newest.Objects, e.First, func(o format.Object, first format.Ref) int { return cmp.Compare(o.First, first) })
		if ok && t.top.Authors[e.Author].Volume != t.volume && newest.Objects[at].Kind() == e.Kind() && newest.Objects[at].Number == e.Number {
			e.Author = offset + newest.Objects[at].Author
		}
	}
	t.top.Authors = append(t.top.Authors, newest.Authors...)
}

// isCurrent reports whether a tree that was read earlier can be used. Its checkpoint goes if a crashed gateway had not committed it, or if the
// snapshot is deleted: then the ID may name another one. A checkpoint that was missing may have been copied since.
func (t *tree) isCurrent(ctx context.Context, store Objects) bool {
	exists := slices.ContainsFunc(lookup.Kinds, func(kind format.Kind) bool {
		_, err := store.Tail(ctx, format.Name{Volume: t.volume, Kind: kind, Number: t.Checkpoint}.String(), 1)
		return err == nil
	})
	return exists && t.top != nil
}

// keep remembers a tree, and forgets those that were used longest ago if they take too much memory.
func (g *Guard) keep(s Snapshot, t *tree) {
	g.trees.Add(s, t)
	total := uint64(0)
	for _, one := range g.trees.Values() {
		total += one.memory()
	}
	for total > treeMemory && g.trees.Len() > 1 {
		_, oldest, _ := g.trees.RemoveOldest()
		total -= oldest.memory()
	}
}

// find returns a snapshot of a checkpoint, or nil.
func find(top *format.Checkpoint, id format.ID) *format.Snapshot {
	i := slices.IndexFunc(top.Snapshots, func(s format.Snapshot) bool { return s.ID == id })
	if i < 0 {
		return nil
	}
	return &top.Snapshots[i]
}

// newest returns the newest full checkpoint of a volume that can be read. The gateway may delete it between the listing and the read. If no snapshot keeps a
// full checkpoint then, only another listing helps.
func newest(ctx context.Context, store Objects, volume format.ID) (top *format.Checkpoint, err error) {
	for range 2 {
		if top, err = newestListed(ctx, store, volume); !errors.Is(err, ErrOutside) {
			break
		}
	}
	return top, err
}

// newestListed lists the checkpoints once. If the newest is gone, the next full checkpoint is that of a snapshot, which lists that snapshot and all before it.
func newestListed(ctx context.Context, store Objects, volume format.ID) (*format.Checkpoint, error) {
	var all []format.Name
	for _, kind := range lookup.Kinds {
		err := store.List(ctx, fmt.Sprintf("%v/%c/", volume, kind), func(text string, _ int64) error {
			if n, ok := format.ParseName(text); ok {
				all = append(all, n)
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	search := lookup.Search{Reader: checkpoints(store, volume), Listed: slices.Values(all), Unproven: lookup.Always}
	if found, err := search.Newest(ctx); err != nil || found.Top != nil {
		return found.Top, err
	}
	return nil, fmt.Errorf("%w, and the copy has no intact checkpoint that says what that is", ErrOutside)
}

// unusable has the reasons for which the guard judges without an object.
const unusable = lookup.Damaged | lookup.Refused | lookup.Newer

func checkpoints(store Objects, volume format.ID) lookup.Reader {
	object := func(ctx context.Context, n format.Name) (*format.Checkpoint, error) { return read(ctx, store, n) }
	return lookup.Reader{Volume: volume, Object: object, Lost: unusable}
}

// read reads one object of a checkpoint.
func read(ctx context.Context, store Objects, name format.Name) (*format.Checkpoint, error) {
	b, err := store.Tail(ctx, name.String(), maxCheckpoint)
	if err != nil {
		return nil, err
	}
	return lookup.Decode(b, name)
}
