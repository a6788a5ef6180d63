package volume

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/test/testseed"
	"github.com/gravenio/graven/volume/copies/scope"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

// cloneWith returns the disk of a clone of a new snapshot of v. It uses this store, unless that is nil.
func (d *disk) cloneWith(v *Volume, id format.ID, store objects.Store) *disk {
	d.t.Helper()
	snapshot := take(d.t, v, fmt.Sprint("for", id[0]))
	if err := v.HoldSnapshot(context.Background(), snapshot, id, true); err != nil {
		d.t.Fatal(err)
	}
	return d.cloneOf(v, id, snapshot).in(store)
}

func (d *disk) in(store objects.Store) *disk {
	if edit := d.edit; store != nil {
		d.edit = func(o *Options) { edit(o); o.Store = store }
	}
	return d
}

// template returns a closed volume with n numbered bytes, and the disk of its clone.
func template(t *testing.T, n uint64, wrap func(*memory) objects.Store) (*disk, *memory) {
	t.Helper()
	d, store := newSpace(t, 64<<20, func(*Options) {})
	v := d.open()
	defer kill(v)
	if err := v.Write(t.Context(), numbered(0, n), 0); err != nil {
		t.Fatal(err)
	}
	if wrap == nil {
		return d.cloneWith(v, format.ID{2}, nil), store
	}
	return d.cloneWith(v, format.ID{2}, wrap(store)), store
}

func flatten(t *testing.T, v *Volume) {
	t.Helper()
	at, err := v.Flatten(context.Background(), FlattenOptions{})
	if err != nil || at != v.Stats().Checkpoint || v.state.top().Shares {
		t.Fatalf("flatten: checkpoint %q, %v; it shares: %v", at, err, v.state.top().Shares)
	}
}

// keepOnly deletes the objects of all other volumes.
func (m *memory) keepOnly(id format.ID) {
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.objects, func(name string, _ []byte) bool { return !strings.HasPrefix(name, id.String()) })
}

// wantWhole checks that the store has exactly the objects that an idle volume needs, all intact.
func wantWhole(t *testing.T, v *Volume, store *memory) {
	t.Helper()
	time.Sleep(5 * time.Minute)
	sameObjects(t, "after the flatten", maps.Collect(v.state.neededObjects().All), listed(t, store, v.opts.ID, false))
	if found, err := Check(context.Background(), store, v.opts.ID, v.Stats().Checkpoint, nil); err != nil || len(found.Damaged)+len(found.Gaps) > 0 {
		t.Errorf("the check: %+v, %v", found, err)
	}
}

// wantOrder checks the rules on which readers rely in a partly flattened table.
func wantOrder(t *testing.T, v *Volume) {
	t.Helper()
	top, ownSegment, foreignPage := v.state.top(), false, false
	own := func(o format.Object) bool { return top.Authors[o.Author].Volume == v.opts.ID }
	for _, o := range top.Objects {
		switch {
		case o.First.Kind() == format.KindPages:
			foreignPage = foreignPage || !own(o)
		case own(o):
			ownSegment = true
		case ownSegment:
			t.Errorf("the shared segment %v follows one of the clone's own", o.First)
		}
	}
	copied := slices.ContainsFunc(top.Objects, func(o format.Object) bool {
		return own(o) && o.First.Kind() == format.KindSegment && o.First.Number() <= 2 // these are the origin's numbers
	})
	if foreignPage && copied {
		t.Error("a shared page may lead to a copied segment")
	}
}

// A flattened clone of a clone has its disk and its snapshots without both origins, with objects of the true size.
func TestFlatten(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const n = 40 << 20
		middle, store := template(t, n, nil)
		m := middle.open()
		middle.write(m, 2, 0, 4<<20)
		d := middle.cloneWith(m, format.ID{3}, nil)
		if _, err := m.Flatten(t.Context(), FlattenOptions{}); !errors.Is(err, ErrHasClones) {
			t.Errorf("a volume with a clone: %v", err)
		}
		kill(m)
		v := d.open()
		before := append(fill(2, 4<<20), numbered(4<<20, n-4<<20)...)
		take(t, v, "before")
		d.write(v, 3, 8<<20, 20<<20) // only the snapshot needs these shared blocks
		now := slices.Concat(before[:8<<20], fill(3, 20<<20), before[28<<20:])
		time.Sleep(5 * time.Minute)

		var done, total int64
		begun := time.Now()
		_, err := v.Flatten(t.Context(), FlattenOptions{Rate: 1 << 20, Progress: func(d, of int64) {
			if d < done || d > of {
				t.Errorf("progress %d of %d after %d", d, of, done)
			}
			if took := time.Since(begun); float64(d) > took.Seconds()*(1<<20) {
				t.Errorf("%d bytes were copied in %v", d, took)
			}
			done, total = d, of
			wantOrder(t, v)
		}})
		if err != nil || done != total || total < n {
			kill(v)
			t.Fatalf("%d of %d bytes: %v", done, total, err)
		}
		store.keepOnly(v.opts.ID)
		for range 2 {
			d.want(v, 0, now)
			wantPast(t, v, "before", 0, before)
			if alone := v.Snapshots()[0].Alone; alone != 20<<20 {
				t.Errorf("the deletion of the snapshot would free %d bytes", alone)
			}
			kill(v)
			v = d.open()
		}
		defer kill(v)
		flatten(t, v) // nothing is left to do
		wantWhole(t, v, store)
		remove(t, v, format.ID{'b', 'e', 'f', 'o', 'r', 'e'})
		wantWhole(t, v, store)
		d.want(v, 0, now)
		if used, size := v.Stats().Used, store.size(); used != n || size > n*12/10 {
			t.Errorf("the disk holds %d bytes, and the store %d", used, size)
		}
	})
}

func TestFlattenLeavesOutWhatTheOriginHadDiscarded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const n, secret = 1 << 20, 0x5e
		od, store := newSpace(t, 64<<20, func(*Options) {})
		origin := od.open()
		od.write(origin, 1, 0, n)
		od.write(origin, secret, n, block)
		take(t, origin, "old") // so that the secret shares an object with the other blocks
		if err := origin.Zero(t.Context(), n, block); err != nil {
			t.Fatal(err)
		}
		d := od.cloneWith(origin, format.ID{2}, nil)
		v := d.open()
		defer kill(v)
		kill(origin)
		stale := &request{Context: t.Context(), top: v.state.top()}
		shared := stale.top.Objects[0].First
		flatten(t, v)
		store.keepOnly(v.opts.ID)
		wantWhole(t, v, store)
		d.want(v, 0, append(fill(1, n), fill(0, block)...))
		for name, object := range store.objects {
			if bytes.Contains(object, fill(secret, 64)) {
				t.Errorf("object %s has the secret", name)
			}
		}
		if _, err := v.state.objectOf(stale, shared); !errors.Is(err, errMoved) {
			t.Errorf("a read from before the flatten gets %v, want it to start again", err)
		}
	})
}

// The table names objects that only the origin's older snapshot needed. They are gone, and the flatten does not ask for them.
func TestFlattenDropsWhatIsNotNeeded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const n = 24 << 20
		od, store := newSpace(t, 64<<20, func(*Options) {})
		origin := od.open()
		od.write(origin, 1, 0, n)
		old := take(t, origin, "old")
		od.write(origin, 2, 0, n-block)
		d := od.cloneWith(origin, format.ID{2}, nil)
		v := d.open()
		defer kill(v)
		remove(t, origin, old)
		time.Sleep(5 * time.Minute)
		kill(origin)
		flatten(t, v)
		store.keepOnly(v.opts.ID)
		wantWhole(t, v, store)
		d.want(v, 0, append(fill(2, n-block), fill(1, block)...))
		if used, size := v.Stats().Used, store.size(); used != n || size > n*11/10 { // the last block's object was compacted
			t.Errorf("the disk holds %d bytes, and the store %d", used, size)
		}
	})
}

// hooked is a store with copies, which calls a function after each PUT.
type hooked struct {
	forgetful
	afterPut atomic.Pointer[func(format.Name)]
}

func (h *hooked) Put(ctx context.Context, name string, b []byte) error {
	err := h.memory.Put(ctx, name, b)
	if f := h.afterPut.Load(); f != nil {
		n, _ := format.ParseName(name)
		(*f)(n)
	}
	return err
}

func (h *hooked) over(store *memory) objects.Store {
	h.memory = store
	return h
}

// The gateway crashes after each PUT of a flatten in turn. The next gateway has the disk, and continues.
func TestFlattenBetweenCrashes(t *testing.T) {
	skipShort(t)
	for last, finished := int64(1), false; !finished && !t.Failed(); last++ {
		synctest.Test(t, func(t *testing.T) {
			const n = 28 << 20
			h := &hooked{}
			d, store := template(t, n, h.over)
			v := d.open()
			var puts, total atomic.Int64
			h.afterPut.Store(new(func(format.Name) {
				if puts.Add(1) == last {
					v.life.cancel()
				}
			}))
			_, err := v.Flatten(t.Context(), FlattenOptions{Rate: 1 << 20})
			if finished = err == nil; !finished && !errors.Is(err, ErrClosed) {
				t.Fatal(err)
			}
			kill(v)
			h.afterPut.Store(nil)
			v = d.open()
			defer kill(v)
			wantOrder(t, v)
			d.want(v, 0, numbered(0, n))
			at, _ := format.ParseNumber(v.Stats().Checkpoint)
			committed := at.Number > 1
			if _, err := v.Flatten(t.Context(), FlattenOptions{Progress: func(_, of int64) { total.Store(of) }}); err != nil || committed && total.Load() >= n {
				t.Errorf("after PUT %d, the second flatten copies %d bytes: %v", last, total.Load(), err)
			}
			store.keepOnly(v.opts.ID)
			wantWhole(t, v, store)
			d.want(v, 0, numbered(0, n))
		})
	}
}

// A sweep of the gateway's own objects leaves the copies that no checkpoint names yet.
func TestSweepDuringFlatten(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const n = 20 << 20
		h := &hooked{}
		d, store := template(t, n, h.over)
		v := d.open()
		defer kill(v)
		h.afterPut.Store(new(func(format.Name) {
			h.sweep()
			time.Sleep(time.Second)
		}))
		flatten(t, v)
		store.keepOnly(v.opts.ID)
		wantWhole(t, v, store)
		d.want(v, 0, numbered(0, n))
	})
}

// A flatten copies no damage: it fails, and names the object. It continues when the object is back, and after a full store.
func TestFlattenFails(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const n = 20 << 20
		space := newLimited(1 << 30)
		d, store := template(t, n, func(m *memory) objects.Store { space.memory = m; return space })
		v := d.open()
		defer kill(v)
		if _, err := v.Flatten(t.Context(), FlattenOptions{Rate: -1}); err == nil {
			t.Error("a negative rate is accepted")
		}
		shared := v.state.layout.Shared()
		for _, o := range []format.Name{shared[0].Name, shared[len(shared)-1].Name} { // pages, and the first segment
			intact, _ := store.get(o.String())
			spoiled := slices.Clone(intact)
			spoiled[len(spoiled)/2]++
			for _, spoil := range []func() error{
				func() error { return store.Put(t.Context(), o.String(), spoiled) }, func() error { return store.Delete(t.Context(), o.String()) },
			} {
				_ = spoil()
				_, err := v.Flatten(t.Context(), FlattenOptions{})
				if damage, ok := errors.AsType[*DamagedError](err); !ok || damage.Object != o.String() {
					t.Errorf("with %s damaged: %v", o, err)
				}
			}
			_ = store.Put(t.Context(), o.String(), intact)
		}
		space.most.Store(int64(store.size()) + 1<<20)
		if _, err := v.Flatten(t.Context(), FlattenOptions{}); !errors.Is(err, ErrFull) {
			t.Errorf("in a full store: %v", err)
		}
		space.most.Store(1 << 30)
		flatten(t, v)
		store.keepOnly(v.opts.ID)
		wantWhole(t, v, store)
		d.want(v, 0, numbered(0, n))
	})
}

// unknowing is a store that no longer knows where the objects of volume 1 are.
type unknowing struct {
	*memory
	fails atomic.Int64 // the offset from which reads fail; 0 for none
}

func (u *unknowing) Get(ctx context.Context, name string, off int64, p []byte) error {
	if from := u.fails.Load(); from > 0 && off >= from && strings.HasPrefix(name, format.ID{1}.String()+"/s/") {
		return errors.New("no copy of the volume is known")
	}
	return u.memory.Get(ctx, name, off, p)
}

// A read that retries at the origin turns to the copy.
func TestReadOutlivesOrigin(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		u := &unknowing{}
		d, _ := template(t, 1<<20, func(m *memory) objects.Store { u.memory = m; return u })
		v := d.open()
		defer kill(v)
		u.fails.Store(1) // a flatten reads from the start
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		read := make(chan error)
		go func() { read <- v.Read(ctx, make([]byte, block), 0) }()
		synctest.Wait()
		flatten(t, v)
		if err := <-read; err != nil {
			t.Error(err)
		}
	})
}

// The guest writes, takes and deletes snapshots while a clone with a history is flattened, with interruptions. Afterwards all snapshots are there
// without the origin, and agents let a clone of an old snapshot read the copies.
func TestFlattenAtRandom(t *testing.T) {
	t.Parallel()
	first := testseed.New(t)
	for seed := first; seed < first+4; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { flattenAtRandom(t, rand.New(rand.NewPCG(seed, 0))) })
		})
	}
}

func flattenAtRandom(t *testing.T, random *rand.Rand) {
	ctx, id, guard := t.Context(), format.ID{2}, scope.New()
	d, store := newSpace(t, lineageSize, func(o *Options) { o.SegmentBlocks, o.CheckpointSegments = 64, 4 })
	l := &lineage{disk: d, v: d.open(), random: random, content: make([]byte, lineageSize)}
	snapshot, content, _ := l.history("origin")
	if err := l.v.HoldSnapshot(ctx, snapshot, id, true); err != nil {
		t.Fatal(err)
	}
	kill(l.v)
	cd := l.cloneOf(l.v, id, snapshot).in(&guarded{Store: store, t: t, guard: guard, snapshots: map[format.ID]format.ID{{1}: snapshot}})
	l = &lineage{disk: cd, v: cd.open(), random: random, content: content, mark: l.mark}
	l.change(random.IntN(3))
	kept, keptContent, _ := l.history("kept")
	openSnapshot(t, l.v, "kept").Close()
	unknown := format.Name{Volume: id, Kind: format.KindSegment, Number: format.Number{Number: 1 << 30}}
	_, refusal := guard.Allows(ctx, store, scope.Snapshot{Volume: id, ID: kept}, unknown)
	if !errors.Is(refusal, scope.ErrOutside) { // the guard remembers the tree
		t.Fatal(refusal)
	}

	past := map[string][]byte{"kept": keptContent}
	for round := 0; l.v.state.top().Shares; round++ {
		short, cancel := context.WithCancel(ctx)
		ended := make(chan error)
		go func() {
			_, err := l.v.Flatten(short, FlattenOptions{Rate: 12 << 10})
			ended <- err
		}()
		l.change(1)
		name := fmt.Sprint("during", round)
		take(t, l.v, name)
		past[name] = slices.Clone(l.content)
		if all := l.v.Snapshots(); all[0].Name != "kept" {
			remove(t, l.v, all[0].ID)
		}
		l.change(1)
		crash := random.IntN(2) == 0
		if crash {
			kill(l.v)
		}
		cancel()
		if err := <-ended; err != nil && !errors.Is(err, context.Canceled) && !errors.Is(err, ErrClosed) {
			t.Fatal(err)
		}
		if crash {
			l.v = l.open()
		}
		l.want(l.v, 0, l.content)
	}
	store.keepOnly(id)
	wantWhole(t, l.v, store)
	l.want(l.v, 0, l.content)
	for name, content := range past {
		wantPast(t, l.v, name, 0, content)
	}

	if err := l.v.HoldSnapshot(ctx, kept, format.ID{3}, true); err != nil {
		t.Fatal(err)
	}
	kill(l.v)
	gd := l.cloneOf(l.v, format.ID{3}, kept).in(&guarded{Store: store, t: t, guard: guard, snapshots: map[format.ID]format.ID{id: kept}})
	g := gd.open()
	defer kill(g)
	gd.want(g, 0, keptContent)
}
