package scope

import (
	"context"
	"errors"
	"slices"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/lookup"
)

const (
	// maxAllowed is how many accepted objects a guard remembers, in up to 48 MiB. They have up to 512 GiB.
	maxAllowed = 64 << 10
	// maxTrees is how many maps of snapshots a guard keeps, and treeMemory how many bytes they may take together. That of a TiB takes up to 8 MiB.
	maxTrees   = 1024
	treeMemory = 128 << 20
	// doubtTime is how long an object is accepted that the snapshot may need. Then the copy may have got what it lacked.
	doubtTime = time.Minute
)

// ErrOutside means that the snapshot does not need the object, or that the copy does not have the snapshot.
var ErrOutside = errors.New("a clone may read only what its snapshot needs")

// Objects is the part of an objects.Store that a guard reads.
type Objects interface {
	Get(ctx context.Context, name string, off int64, p []byte) error
	Tail(ctx context.Context, name string, most int64) ([]byte, error)
	List(ctx context.Context, prefix string, visit func(name string, size int64) error) error
}

// Snapshot is a snapshot in one copy of its volume.
type Snapshot struct {
	Copy       string
	Volume, ID format.ID
	// Further says that the copy belongs to a further part. All such copies use the map in the first part.
	Further bool
}

// ofTree returns the key of the snapshot's tree.
func (s Snapshot) ofTree() Snapshot {
	if s.Further {
		s.Copy = ""
	}
	return s
}

// Guard remembers what it has found out about snapshots. Make it with New.
type Guard struct {
	allowed  *lru.Cache[use, permit]
	trees    *lru.Cache[Snapshot, *tree]
	decoding chan struct{} // capacity 1: has an element while a checkpoint is decoded, which may take hundreds of MiB
}

// use is an object that is read for a snapshot.
type use struct {
	Snapshot
	name format.Name
}

// permit is what a guard has found out about an object that it accepts.
type permit struct {
	until time.Time // zero for an object that is known to be needed
	mask  *format.Mask
}

// New returns a guard that knows nothing yet.
func New() *Guard {
	allowed, err1 := lru.New[use, permit](maxAllowed)
	trees, err2 := lru.New[Snapshot, *tree](maxTrees)
	if err := errors.Join(err1, err2); err != nil {
		panic(err) // only for a size below 1
	}
	return &Guard{allowed: allowed, trees: trees, decoding: make(chan struct{}, 1)}
}

// Allows returns ErrOutside unless a clone of the snapshot may read an object of the snapshot's volume. The caller
// applies the mask to whatever it sends of the object. Other errors are the store's.
func (g *Guard) Allows(ctx context.Context, store Objects, s Snapshot, name format.Name) (*format.Mask, error) {
	if p, ok := g.allowed.Get(use{s, name}); ok && (p.until.IsZero() || time.Now().Before(p.until)) {
		return p.mask, nil
	}
	v, mask, err := g.examine(ctx, store, s, name)
	switch {
	case err != nil:
		return nil, err
	case v == needless:
		return nil, ErrOutside
	case v == perhaps:
		g.allowed.Add(use{s, name}, permit{time.Now().Add(doubtTime), mask})
	default:
		g.allowed.Add(use{s, name}, permit{mask: mask})
	}
	return mask, nil
}

// Listable returns which segments and merged objects a clone may see in a listing: those that an excerpt would name.
func (g *Guard) Listable(ctx context.Context, store Objects, s Snapshot) (func(format.Name) bool, error) {
	t, err := g.treeOf(ctx, store, s.ofTree())
	return func(n format.Name) bool {
		_, merged := slices.BinarySearch(t.merged, n.Number.Number)
		return n.Kind == format.KindMerged && merged || n.Kind == format.KindSegment && t.had(n)
	}, err
}

// examine judges an object by the snapshot's tree. Before it refuses an object by a remembered tree of a clone, it reads the tree again: the clone
// may have been flattened since. The tree of a map-only snapshot counts as that of a clone, because its table is from another checkpoint.
func (g *Guard) examine(
	ctx context.Context, store Objects, s Snapshot, name format.Name,
) (verdict, *format.Mask, error) {
	s = s.ofTree()
	known, _ := g.trees.Peek(s)
	t, err := g.treeOf(ctx, store, s)
	if err != nil {
		return needless, nil, err
	}
	v, mask, err := g.judge(ctx, store, t, name)
	if err != nil || v != needless || t != known || t.top == nil || !t.top.Shares ||
		slices.Contains(lookup.Kinds, name.Kind) {
		return v, mask, err
	}
	g.trees.Remove(s)
	if t, err = g.treeOf(ctx, store, s); err != nil {
		return needless, nil, err
	}
	return g.judge(ctx, store, t, name)
}

// takeTurn waits until no checkpoint is being decoded.
func (g *Guard) takeTurn(ctx context.Context) error {
	select {
	case g.decoding <- struct{}{}:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (g *Guard) endTurn() { <-g.decoding }
