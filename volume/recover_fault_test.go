package volume

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/lookup"
	"github.com/gravenio/graven/volume/objects"
)

// cutOff is a store that takes all objects but one, and then ends what is being done.
type cutOff struct {
	*memory
	before format.Kind
	number uint64
	end    context.CancelFunc
}

func (c *cutOff) Put(ctx context.Context, name string, b []byte) error {
	if n, _ := format.ParseName(name); n.Kind == c.before && n.Number.Number == c.number {
		time.Sleep(time.Second)
		c.end()
		return context.Canceled
	}
	return c.memory.Put(ctx, name, b)
}

// A recovery that is cut off anywhere loses nothing: the next one finds the same.
func TestRecoverCutOff(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const n = 8
		for missing := range uint64(n + 1) {
			d, store := newTrueDisk(t, 64<<20, 100)
			first := d.edit
			d.edit = func(o *Options) {
				first(o)
				o.SegmentBlocks = 16
			}
			v := d.open()
			for i := range uint64(n) {
				d.write(v, byte(i+1), i*16*block, 16*block)
			}
			if err := v.pack(context.Background()); err != nil {
				t.Fatal(err)
			}
			kill(v)
			d.log = newRingLog(64 << 20)
			ctx, cancel := context.WithCancel(context.Background())
			c := &cutOff{store, format.KindSegment, missing, cancel}
			if missing == 0 {
				c.before, c.number = format.KindCheckpoint, 1
			}
			o := d.options()
			o.Store = c
			r, err := FindRecovery(ctx, o, "")
			if err != nil || r.Segments != n {
				t.Fatalf("%+v, %v", r, err)
			}
			if r.Apply(ctx) == nil {
				t.Fatal("it was not cut off")
			}
			if again := d.recoverDisk(""); again.Segments != n {
				t.Errorf("without object %d, %d of %d segments are found", missing, again.Segments, n)
			}
			v = d.open()
			for i := range uint64(n) {
				d.want(v, i*16*block, fill(byte(i+1), 16*block))
			}
			kill(v)
		}
	})
}

// A disk that has grown since the checkpoint from which it is recovered can be used.
func TestRecoverGrown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const small, large = 4 << 20, 16 << 20
		ctx := context.Background()
		d, store := newSpace(t, small, func(o *Options) { o.CheckpointSegments = 1 })
		v := d.open()
		d.write(v, 1, 0, block)
		take(t, v, "a") // its checkpoint stays
		openSnapshot(t, v, "a").Close()
		if err := v.Resize(ctx, large); err != nil {
			t.Fatal(err)
		}
		d.write(v, 2, large-block, block)
		if err := v.pack(ctx); err != nil {
			t.Fatal(err)
		}
		synctest.Wait() // for the checkpoint that the segment makes due
		newest := v.state.layout.Head().Checkpoint
		kill(v)
		for _, kind := range lookup.Kinds {
			_ = store.Delete(ctx, format.Name{Volume: v.opts.ID, Kind: kind, Number: newest}.String())
		}
		if _, err := d.tryOpen(); !errors.Is(err, ErrDamaged) {
			t.Fatal(err)
		}
		if r := d.recoverDisk(newest.String()); r.Damaged == nil {
			t.Errorf("%+v does not say that a newer checkpoint was lost", r)
		}
		v = d.open()
		d.write(v, 3, block, block)
		checkpoint(t, v)
		d.want(v, 0, append(fill(1, block), fill(3, block)...))
		d.want(v, large-block, fill(2, block))
		kill(v)
	})
}

// refusing is a store that refuses to read an object.
type refusing struct {
	*memory
	name string
}

func (r *refusing) Tail(ctx context.Context, name string, most int64) ([]byte, error) {
	if name == r.name {
		return nil, objects.ErrRefused
	}
	return r.memory.Tail(ctx, name, most)
}

// What may not be read is not lost: no recovery goes on without it.
func TestRecoverRefused(t *testing.T) {
	t.Parallel()
	d, store := newTrueDisk(t, 64<<20, 100)
	v := d.open()
	d.write(v, 1, 0, 20<<20)
	if err := v.pack(context.Background()); err != nil {
		t.Fatal(err)
	}
	name := v.upload.name(format.KindSegment, 2).String()
	kill(v)
	o := d.options()
	o.Store = &refusing{store, name}
	if r, err := FindRecovery(context.Background(), o, ""); !errors.Is(err, objects.ErrRefused) {
		t.Errorf("%v, %d segments", err, r.Segments)
	}
}

// A second recovery does not take the segments that the first one has stored anew, with positions in a log that is gone, for a part of the new log.
func TestRecoverTwice(t *testing.T) {
	t.Parallel()
	const n = 8
	d, store := newTrueDisk(t, 64<<20, 100)
	first := d.edit
	d.edit = func(o *Options) {
		first(o)
		o.SegmentBlocks = 16
	}
	v := d.open()
	for i := range uint64(n) {
		d.write(v, byte(i+1), i*16*block, 16*block)
	}
	if err := v.pack(context.Background()); err != nil {
		t.Fatal(err)
	}
	kill(v)
	d.log = newRingLog(64 << 20)
	d.recoverDisk("")
	o := d.options()
	o.SegmentBlocks = 0 // so that all stays in the log
	v, err := Open(context.Background(), o)
	if err != nil {
		t.Fatal(err)
	}
	for i := range byte(100) {
		d.write(v, 100+i, 60<<20, 2*block)
		d.write(v, 100+i, 61<<20+uint64(i)*block, block)
	}
	kill(v)
	for name := range store.names() {
		if k, _ := format.ParseName(name); k.Kind == format.KindSegment && k.Number.Number == 5 {
			b, _ := store.get(name)
			_ = store.Put(context.Background(), name, b[:len(b)-5])
		}
	}
	if _, err := d.tryOpen(); !errors.Is(err, ErrDamaged) {
		t.Fatal(err)
	}
	r := d.recoverDisk("")
	v = d.open()
	d.want(v, 4*16*block, make([]byte, block))
	d.want(v, 61<<20, make([]byte, 100*block))
	if r.Log || r.Segments != 4 {
		t.Errorf("log %v, %d segments", r.Log, r.Segments)
	}
	kill(v)
}

// A clone whose log is lost at once is still the clone.
func TestRecoverClone(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx := context.Background()
		d, store := newSpace(t, 64<<20, func(*Options) {})
		v := d.open()
		d.write(v, 1, 0, 1<<20)
		a := take(t, v, "a")
		openSnapshot(t, v, "a").Close()
		if err := v.HoldSnapshot(ctx, a, format.ID{2}, true); err != nil {
			t.Fatal(err)
		}
		cd := d.cloneOf(v, format.ID{2}, a)
		c := cd.open()
		cd.write(c, 2, 0, block)
		if err := c.pack(ctx); err != nil {
			t.Fatal(err)
		}
		kill(c)
		for name := range store.names() { // it was not there yet, or there was no room for it
			if n, _ := format.ParseName(name); n.Volume == c.opts.ID && n.Kind == format.KindCopy {
				_ = store.Delete(ctx, name)
			}
		}
		cd.log = newRingLog(64 << 20)
		cd.recoverDisk("")
		c = cd.open()
		cd.want(c, 0, append(fill(2, block), fill(1, 1<<20-block)...))
		kill(c)
		kill(v)
	})
}

// A damaged block costs no other one, as when the disk is opened without a recovery.
func TestRecoverDamagedBlock(t *testing.T) {
	t.Parallel()
	for _, version := range []uint32{format.Version1, format.Version2} {
		d, store := newTrueDisk(t, 64<<20, 100)
		first := d.edit
		d.edit = func(o *Options) {
			first(o)
			o.SegmentBlocks = 16
		}
		v := d.open()
		for i := range uint64(8) {
			d.write(v, byte(i+1), i*16*block, 16*block)
		}
		if err := v.pack(context.Background()); err != nil {
			t.Fatal(err)
		}
		name := v.upload.name(format.KindSegment, 2).String()
		kill(v)
		if version == format.Version1 {
			segmentsToVersion1(t, store)
		}
		b, _ := store.get(name)
		b = append([]byte(nil), b...)
		b[format.BlockOffset(version, format.KindSegment, 16, 3)] ^= 1
		_ = store.Put(context.Background(), name, b)
		d.log = newRingLog(64 << 20)
		d.recoverDisk("")
		v = d.open()
		for i := range uint64(8 * 16) {
			p := make([]byte, block)
			if err := v.Read(context.Background(), p, i*block); errors.Is(err, ErrDamaged) != (i == 16+3) || err == nil && p[7] != byte(i/16+1) {
				t.Errorf("version %d, block %d: %v, %d", version, i, err, p[7])
			}
		}
		kill(v)
	}
}

// The gateway that recovers a disk goes on in the same term. What it has stored for the recovery never follows what it writes later.
func TestRecoverInOneTerm(t *testing.T) {
	t.Parallel()
	const n = 8
	d, store := newTrueDisk(t, 64<<20, 100)
	first := d.edit
	d.edit = func(o *Options) {
		first(o)
		o.SegmentBlocks = 16
	}
	v := d.open()
	for i := range byte(n) {
		d.write(v, i+1, 0, 16*block) // always the same blocks
	}
	if err := v.pack(context.Background()); err != nil {
		t.Fatal(err)
	}
	name := v.upload.name(format.KindSegment, 3).String()
	kill(v)
	b, _ := store.get(name)
	b = append([]byte(nil), b...)
	b[format.BlockOffset(format.Version2, format.KindSegment, 16, 3)] ^= 1
	_ = store.Put(context.Background(), name, b)
	d.log = newRingLog(64 << 20)
	o := d.options()
	r, err := FindRecovery(context.Background(), o, "")
	if err != nil {
		t.Fatal(err)
	}
	if err := r.Apply(context.Background()); err != nil {
		t.Fatal(err)
	}
	v, err = Open(context.Background(), o)
	if err != nil {
		t.Fatal(err)
	}
	d.write(v, 100, 0, 16*block)
	if err := v.pack(context.Background()); err != nil {
		t.Fatal(err)
	}
	kill(v)
	d.log = newRingLog(64 << 20)
	d.recoverDisk("")
	v = d.open()
	d.want(v, 0, fill(100, 16*block))
	kill(v)
}
