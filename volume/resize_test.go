package volume

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/volume/format"
)

// A disk grows while it is used, also beyond the pages of one object, and shrinks when it is not. Snapshots keep their size, and a rollback
// brings it back.
func TestResize(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const small, large = 20 << 20, (format.MaxBlocks + 3) * pageBytes
		ctx := context.Background()
		d, _ := newSpace(t, small, func(*Options) {})
		v := d.open()
		d.write(v, 1, 0, small)
		before := take(t, v, "before")
		if err := v.Write(ctx, fill(2, block), small); !errors.Is(err, ErrRange) {
			t.Errorf("a write beyond the end: %v", err)
		}
		writing := make(chan struct{})
		go func() {
			defer close(writing)
			for i := range byte(10) {
				d.write(v, i, 0, 8*block)
			}
		}()
		if err := v.Resize(ctx, large); err != nil || v.Size() != large {
			t.Fatalf("%v, %d bytes", err, v.Size())
		}
		<-writing
		d.write(v, 3, large-2*block, 2*block)
		for range 2 {
			d.want(v, 0, append(fill(9, 8*block), 1))
			d.want(v, small-1, append([]byte{1}, make([]byte, 100)...))
			d.want(v, large-3*block, append(make([]byte, block), fill(3, 2*block)...))
			kill(v)
			v = d.open()
		}
		if s := openSnapshot(t, v, "before"); s.Size() != small {
			t.Errorf("the snapshot has %d bytes", s.Size())
		} else {
			s.Close()
		}
		take(t, v, "large")
		if got := changes(t, v, "large", "before", small, large-small); got != fmt.Sprintf("u%d c%d ", large-small-2*block, 2*block) {
			t.Errorf("changes %s", got)
		}
		const less = large - 100*pageBytes - block
		if err := v.Resize(ctx, less); err != nil || v.Size() != less {
			t.Fatalf("%v, %d bytes", err, v.Size())
		}
		if err := v.Close(ctx); err != nil {
			t.Error(err)
		}
		v = d.open()
		if err := v.Resize(ctx, large); err != nil {
			t.Fatal(err)
		}
		d.want(v, large-2*block, make([]byte, 2*block))
		wantPast(t, v, "large", large-2*block, fill(3, 2*block))
		if err := v.Rollback(ctx, before); err != nil || v.Size() != small {
			t.Fatalf("%v, %d bytes", err, v.Size())
		}
		kill(v)
		v = d.open()
		d.want(v, 0, fill(1, small))
		for _, size := range []uint64{0, block + 1, format.MaxSize + block} {
			if err := v.Resize(ctx, size); err == nil || v.Size() != small {
				t.Errorf("%d bytes are accepted", size)
			}
		}
		kill(v)
	})
}

// After a disk was made smaller, space is still freed: objects also have blocks of places that the disk no longer has.
func TestCollectAfterShrink(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const large, small = 24 << 20, 10 << 20
		ctx := context.Background()
		d, store := newSpace(t, large, func(o *Options) { o.CollectRate = 1 })
		v := d.open()
		for i := uint64(0); i < small; i += 1 << 20 { // each segment has blocks of both parts
			d.write(v, 1, i, 1<<20)
			d.write(v, 2, large-1<<20-i, 1<<20)
		}
		if err := v.Resize(ctx, small); err != nil {
			t.Fatal(err)
		}
		if err := v.Close(ctx); err != nil {
			t.Fatal(err)
		}
		first := d.edit
		d.edit = func(o *Options) { first(o); o.CollectRate = 32 << 20 }
		v = d.open()
		defer func() { kill(v) }()
		for i := range byte(4) {
			d.write(v, 3+i, 0, 4<<20)
			time.Sleep(time.Minute)
		}
		d.want(v, 0, append(fill(6, 4<<20), fill(1, small-4<<20)...))
		if size := store.size(); size > small*12/10 {
			t.Errorf("%d bytes are stored", size)
		}
	})
}

// slowTops takes a second for each checkpoint.
type slowTops struct{ *memory }

func (s slowTops) Put(ctx context.Context, name string, b []byte) error {
	if n, _ := format.ParseName(name); n.Kind == format.KindCheckpoint {
		time.Sleep(time.Second)
	}
	return s.memory.Put(ctx, name, b)
}

// A second call takes nothing from the disk that the first one is giving it.
func TestGrowTwice(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx := context.Background()
		d, store := newSpace(t, 4<<20, func(*Options) {})
		first := d.edit
		d.edit = func(o *Options) {
			first(o)
			o.Store = slowTops{store}
		}
		v := d.open()
		soon, cancel := context.WithTimeout(ctx, time.Second/2)
		defer cancel()
		if err := v.Resize(soon, 64<<20); !errors.Is(err, context.DeadlineExceeded) {
			t.Fatal(err)
		}
		if err := v.Resize(ctx, 16<<20); err == nil || v.Size() != 64<<20 {
			t.Errorf("%v, and the disk has %d bytes", err, v.Size())
		}
		kill(v)
	})
}

// A snapshot whose record comes after the disk has grown has the size of then: else a rollback and a clone would find old writes behind their end.
func TestSnapshotWhileGrowing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx := context.Background()
		const small = 1 << 20
		d, _ := newSpace(t, small, func(o *Options) { o.CheckpointSegments = 1 })
		v := d.open()
		d.write(v, 1, 0, small)
		c := &format.SnapshotChange{ID: format.ID{7}, Name: "s", Time: time.Now().UnixMilli(), Size: v.Size()}
		if err := v.Resize(ctx, 2*small); err != nil {
			t.Fatal(err)
		}
		d.write(v, 2, small, small)
		if err := v.changeSnapshot(background(ctx), c); err != nil {
			t.Fatal(err)
		}
		if err := v.Rollback(ctx, c.ID); err != nil {
			t.Fatal(err)
		}
		kill(v)
		v = d.open()
		if v.Size() == small {
			if err := v.Resize(ctx, 2*small); err != nil {
				t.Fatal(err)
			}
			d.want(v, small, make([]byte, small))
		}
		kill(v)
	})
}

// To grow takes no longer because space can be freed; that comes afterwards.
func TestGrowAtOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx := context.Background()
		d, store := newSpace(t, 64<<20, func(o *Options) { o.CollectRate = 4 << 20 })
		d.log = newRingLog(256 << 20)
		v := d.open()
		for i := uint64(0); i < 64; i++ {
			d.write(v, 1, i<<20, 1<<20)
		}
		_ = v.pack(ctx)
		for i := uint64(0); i < 64; i += 2 {
			d.write(v, 2, i<<20, 1<<20)
		}
		_ = v.pack(ctx)
		begun := time.Now()
		if err := v.Resize(ctx, 128<<20); err != nil {
			t.Fatal(err)
		}
		if took := time.Since(begun); took > time.Second {
			t.Errorf("it took %v", took)
		}
		time.Sleep(5 * time.Minute)
		if size := store.size(); size > 70<<20 {
			t.Errorf("%d bytes are stored", size)
		}
		kill(v)
	})
}
