package volume

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/test/testseed"
	"github.com/gravenio/graven/volume/copies/scope"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/lookup"
	"github.com/gravenio/graven/volume/objects"
)

// guarded is a store as the agents show it to a clone: of other volumes, it has what their snapshots need.
type guarded struct {
	objects.Store
	t         *testing.T
	guard     *scope.Guard
	snapshots map[format.ID]format.ID // by volume
}

func (g *guarded) allows(text string) (mask *format.Mask, err error) {
	n, _ := format.ParseName(text)
	if id, ok := g.snapshots[n.Volume]; ok {
		mask, err = g.guard.Allows(context.Background(), g.Store, scope.Snapshot{Volume: n.Volume, ID: id}, n)
	}
	return mask, err
}

func (g *guarded) Get(ctx context.Context, name string, off int64, p []byte) error {
	mask, err := g.allows(name)
	if err != nil {
		g.t.Errorf("a clone is refused %s: %v", name, err)
	}
	if err := g.Store.Get(ctx, name, off, p); err != nil || mask == nil {
		return err
	}
	whole, err := g.Store.Tail(ctx, name, 1<<30)
	if err != nil {
		return err
	}
	return mask.Apply(p, off, bytes.NewReader(whole))
}

func (g *guarded) Tail(ctx context.Context, name string, most int64) ([]byte, error) {
	n, _ := format.ParseName(name)
	switch _, err := g.allows(name); {
	case errors.Is(err, scope.ErrOutside) && slices.Contains(lookup.Kinds, n.Kind):
		return g.guard.Excerpt(ctx, g.Store, scope.Snapshot{Volume: n.Volume, ID: g.snapshots[n.Volume]}, n)
	case err != nil:
		g.t.Errorf("a clone is refused %s: %v", name, err)
	}
	return g.Store.Tail(ctx, name, most)
}

// lineage is a volume that gets random changes. Each write has a higher byte than those before it.
type lineage struct {
	*disk
	v       *Volume
	random  *rand.Rand
	content []byte
	mark    byte
}

const lineageSize = 6 << 20

func (l *lineage) change(rounds int) {
	for range rounds {
		l.mark++
		for range 12 {
			n := (1 + l.random.IntN(48)) * block
			off := l.random.IntN((lineageSize-n)/block) * block
			l.write(l.v, l.mark, uint64(off), n)
			copy(l.content[off:], fill(l.mark, n))
		}
		time.Sleep(time.Minute) // for a checkpoint, and a collection
	}
}

// history makes a snapshot with older ones, a rollback and merged objects before it, and more of these between it and the first clone.
func (l *lineage) history(name string) (id format.ID, content []byte, mark byte) {
	ctx := context.Background()
	l.change(3)
	first, before := take(l.t, l.v, name+"1"), slices.Clone(l.content)
	l.change(3)
	second := take(l.t, l.v, name+"2")
	if l.random.IntN(2) == 0 {
		if err := l.v.Rollback(ctx, first); err != nil {
			l.t.Fatal(err)
		}
		kill(l.v)
		l.v, l.content = l.open(), before
	}
	l.change(8)
	id, content, mark = take(l.t, l.v, name), slices.Clone(l.content), l.mark
	l.change(2)
	take(l.t, l.v, name+"3")
	if err := l.v.DeleteSnapshot(ctx, []format.ID{first, second}[l.random.IntN(2)]); err != nil {
		l.t.Fatal(err)
	}
	l.change(4)
	return id, content, mark
}

// Whatever happened to a volume before and after a snapshot, a clone gets all that it reads, and nothing else: no later block, and no object that
// only other snapshots need. The same holds for a clone of that clone.
func TestCloneReadsOnlyItsSnapshot(t *testing.T) {
	t.Parallel()
	first := testseed.New(t)
	for seed := first; seed < first+4; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { cloneTwice(t, rand.New(rand.NewPCG(seed, 0)), seed%2 == 0) })
		})
	}
}

func cloneTwice(t *testing.T, random *rand.Rand, mapOnly bool) {
	ctx := context.Background()
	d, store := newSpace(t, lineageSize, func(o *Options) {
		o.SegmentBlocks, o.CheckpointSegments, o.FullSnapshots = 64, 4, !mapOnly
	})
	l := &lineage{disk: d, v: d.open(), random: random, content: make([]byte, lineageSize)}
	guard, snapshots := scope.New(), map[format.ID]format.ID{}
	for _, id := range []format.ID{{2}, {3}} {
		origin := l.v.opts.ID
		snapshot, content, mark := l.history(fmt.Sprint("s", id[0]))
		if err := l.v.HoldSnapshot(ctx, snapshot, id, true); err != nil {
			t.Fatal(err)
		}
		l.change(3)
		kill(l.v)
		seen := &guarded{Store: store, t: t, guard: guard, snapshots: map[format.ID]format.ID{origin: snapshot}}
		for volume, older := range snapshots {
			seen.snapshots[volume] = older
		}
		snapshots = seen.snapshots
		cd := l.cloneOf(l.v, id, snapshot)
		edit := cd.edit
		cd.edit = func(o *Options) { edit(o); o.Store = seen }
		l = &lineage{disk: cd, v: cd.open(), random: random, content: content, mark: l.mark}
		l.want(l.v, 0, content)
		shared, err := findShared(ctx, seen, id, l.v.state.layout.Top())
		if err != nil {
			t.Fatal(err)
		}
		for text := range store.names() {
			n, _ := format.ParseName(text)
			if n.Volume != origin || slices.Contains(lookup.Kinds, n.Kind) {
				continue
			}
			_, needed := shared.sizes[n]
			if _, err := seen.allows(text); needed != (err == nil) {
				t.Errorf("object %s is needed: %v; the guard says %v", text, needed, err)
			}
			b, _ := store.get(text)
			for later := mark + 1; needed && later <= l.mark; later++ {
				if bytes.Contains(b, fill(later, block)) {
					t.Errorf("object %s has blocks from after the snapshot", text)
				}
			}
		}
	}
	l.change(4)
	l.want(l.v, 0, l.content)
	kill(l.v)
	if found, err := Check(ctx, l.v.opts.Store, l.v.opts.ID, "", nil); err != nil || len(found.Damaged) > 0 {
		t.Errorf("the check of the last clone: %+v, %v", found, err)
	}
}
