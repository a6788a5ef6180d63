package volume

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/lookup"
	"github.com/gravenio/graven/volume/objects"
)

// A check finds each object that is damaged or missing, and nothing in a whole store, also while the disk is used.
func TestCheck(t *testing.T) {
	skipShort(t)
	for _, version := range []uint32{format.Version1, format.Version2} {
		d, store := newTrueDisk(t, 64<<20, 2)
		if version == format.Version1 { // the writes below leave this block alone
			v := d.open()
			d.write(v, 1, 60<<20, 4*block)
			d.must(v.pack(t.Context()))
			kill(v)
			segmentsToVersion1(t, store)
		}
		v := d.open()
		check := func(want int) []Damage {
			t.Helper()
			last := int64(0)
			c, err := Check(context.Background(), store, v.opts.ID, v.Stats().Checkpoint, func(done, of int64) { last = of - done })
			if err != nil || len(c.Damaged) != want || last != 0 {
				t.Fatalf("version %d: %+v, %v; %d bytes left; want %d damaged", version, c, err, last, want)
			}
			return c.Damaged
		}
		writing := make(chan struct{})
		go func() {
			defer close(writing)
			for i := range byte(20) {
				d.write(v, i+1, uint64(i%4)<<20, 9<<20)
			}
		}()
		for range 5 {
			check(0)
		}
		<-writing
		take(t, v, "a")
		checkpoint(t, v)
		kill(v)
		check(0)
		for name := range store.names() {
			b, err := store.get(name)
			if err != nil {
				t.Fatal(err)
			}
			n, _ := format.ParseName(name)
			if v.state.layout.Named()(n) {
				spoiled, at := append([]byte(nil), b...), 17
				if n.Kind != format.KindCheckpoint && n.Kind != format.KindCopy {
					at += 8192 // behind the front, whose end is not used
				}
				spoiled[at] ^= 1
				_ = store.Put(context.Background(), name, spoiled)
				if found := check(1); found[0].Object != name || !errors.Is(found[0].Why, format.ErrCorrupt) {
					t.Errorf("%+v, want %s", found, name)
				}
				if n.Kind != format.KindCheckpoint && n.Kind != format.KindCopy { // a missing copy is made again
					_ = store.Delete(context.Background(), name)
					if found := check(1); found[0].Object != name || !errors.Is(found[0].Why, objects.ErrNotExist) {
						t.Errorf("%+v, want %s", found, name)
					}
				}
				_ = store.Put(context.Background(), name, b)
			}
		}

		recorded, _ := format.ParseNumber(v.Stats().Checkpoint)
		for _, kind := range lookup.Kinds {
			_ = store.Delete(context.Background(), format.Name{Volume: v.opts.ID, Kind: kind, Number: recorded}.String())
		}
		lost := format.Name{Volume: v.opts.ID, Kind: format.KindCheckpoint, Number: recorded}.String()
		c, err := Check(context.Background(), store, v.opts.ID, recorded.String(), nil)
		if err != nil || !slices.ContainsFunc(c.Damaged, func(d Damage) bool { return d.Object == lost && errors.Is(d.Why, objects.ErrNotExist) }) {
			t.Errorf("version %d, without both copies of the checkpoint: %+v, %v", version, c, err)
		}
	}
}

// longList is a store of which a whole list takes long: something happens between the checkpoints and what they need.
type longList struct {
	*memory
	meanwhile func()
}

func (l *longList) List(ctx context.Context, prefix string, visit func(string, int64) error) error {
	for _, top := range []bool{true, false} {
		all := map[string]int64{}
		_ = l.memory.List(ctx, prefix, func(name string, size int64) error {
			if n, _ := format.ParseName(name); top == (n.Kind == format.KindCheckpoint || n.Kind == format.KindCopy) {
				all[name] = size
			}
			return nil
		})
		for name, size := range all {
			if err := visit(name, size); err != nil {
				return err
			}
		}
		if top && strings.Count(prefix, "/") == 1 {
			l.meanwhile()
		}
	}
	return nil
}

// A gateway that makes checkpoints and deletes objects while a check lists them has lost nothing.
func TestCheckBusy(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d, store := newSpace(t, 64<<20, func(o *Options) { o.CheckpointSegments = 1 })
		v := d.open()
		d.write(v, 1, 0, 8<<20)
		first := take(t, v, "first")
		d.write(v, 2, 0, 5<<20)
		take(t, v, "second")
		openSnapshot(t, v, "second").Close() // its checkpoint names what is merged when the first one goes
		if err := v.DeleteSnapshot(context.Background(), first); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Minute)
		round := byte(3)
		busy := &longList{store, func() {
			d.write(v, round, 0, 20<<20)
			round++
			checkpoint(t, v)
			time.Sleep(time.Minute)
		}}
		c, err := Check(context.Background(), busy, v.opts.ID, v.Stats().Checkpoint, nil)
		if err != nil || len(c.Damaged) > 0 {
			t.Errorf("%+v, %v", c, err)
		}
		kill(v)
	})
}

// A segment that is missing behind the checkpoint is found by the one after it.
func TestCheckBehind(t *testing.T) {
	t.Parallel()
	ctx := context.Background()
	d, store := newTrueDisk(t, 64<<20, 100)
	v := d.open()
	d.write(v, 1, 0, 30<<20)
	if err := v.pack(ctx); err != nil {
		t.Fatal(err)
	}
	kill(v)
	lost := v.upload.name(format.KindSegment, 2).String()
	if err := store.Delete(ctx, lost); err != nil {
		t.Fatal(err)
	}
	c, err := Check(ctx, store, v.opts.ID, "", nil)
	if _, oerr := d.tryOpen(); err != nil || !errors.Is(oerr, ErrDamaged) || len(c.Gaps) != 1 || c.Gaps[0].Object != lost {
		t.Errorf("%+v, %v; the open says: %v", c, err, oerr)
	}
}

// heldBack is a store that does not take one object.
type heldBack struct {
	*memory
	name string
}

func (h heldBack) Put(ctx context.Context, name string, b []byte) error {
	if name == h.name {
		<-ctx.Done()
		return context.Cause(ctx)
	}
	return h.memory.Put(ctx, name, b)
}

// A segment is stored before the one before it, which the log still has. Nothing is damaged, also when the next gateway has stored both anew.
func TestCheckOvertaken(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx := context.Background()
		late := format.Name{Volume: format.ID{1}, Kind: format.KindSegment, Number: format.Number{Number: 1, Term: format.Term{Epoch: 1}}}.String()
		d, store := newSpace(t, 8<<20, func(o *Options) { o.SegmentBlocks, o.Reports, o.Store = 64, true, heldBack{o.Store.(*memory), late} })
		v := d.open()
		d.write(v, 1, 0, 64*block)
		d.write(v, 2, 64*block, 64*block)
		time.Sleep(time.Minute)
		kill(v)
		second := v.upload.name(format.KindSegment, 2).String()
		b, err := store.get(second)
		if err != nil {
			t.Fatal(err)
		}
		if c, err := Check(ctx, store, v.opts.ID, "", nil); err != nil || len(c.Damaged) > 0 || len(c.Gaps) != 1 || c.Gaps[0].Object != late {
			t.Errorf("after the crash: %+v, %v", c, err)
		}
		d.edit = func(o *Options) { o.Store, o.SegmentBlocks = store, 0 } // so that one segment has both
		if err := d.open().Close(ctx); err != nil {
			t.Fatal(err)
		}
		_ = store.Put(ctx, second, b) // it is not swept yet
		if c, err := Check(ctx, store, v.opts.ID, "", nil); err != nil || len(c.Damaged)+len(c.Gaps) > 0 {
			t.Errorf("after the next gateway: %+v, %v", c, err)
		}
	})
}
