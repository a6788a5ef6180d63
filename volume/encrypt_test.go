package volume

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/time/rate"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/layout"
)

const templateBytes = 40 * 16 * block

// withKeys gives the disk's next gateways these data keys.
func (d *disk) withKeys(each ...byte) *disk {
	edit := d.edit
	d.edit = func(o *Options) {
		edit(o)
		o.Encryption = keysOf("k", each...)
	}
	return d
}

// encryptedClone returns the disk of an encrypted clone of a plain volume, which has 40 segments with marked bytes.
// The first three have version 1.
func encryptedClone(t *testing.T) (*disk, *memory) {
	t.Helper()
	d, store := newSpace(t, 4<<20, func(o *Options) { o.SegmentBlocks = 16 })
	v := d.open()
	defer func() { kill(v) }()
	for off := uint64(0); off < templateBytes; off += 16 * block {
		if off == 3*16*block {
			d.must(v.Close(t.Context()))
			segmentsToVersion1(t, store)
			v = d.open()
		}
		d.must(v.Write(t.Context(), marked(off, 16*block), off))
	}
	return d.cloneWith(v, format.ID{2}, nil).withKeys(1), store
}

// copyPlain does what a flatten of 0.10.0 does, until only some shared objects are left.
func (d *disk) copyPlain(v *Volume, left int) {
	d.t.Helper()
	v.state.mu.Lock()
	shared := v.state.layout.Shared()
	v.state.mu.Unlock()
	unlimited := rate.NewLimiter(rate.Inf, 0)
	d.must(v.flattener.copyAll(d.t.Context(), shared[:len(shared)-left], unlimited, func(int64, int64) {}))
	v.checkpoints.startToFlatten()
	time.Sleep(time.Minute)
}

// wantCiphertext checks that a volume needs no origin, and that none of its objects has marked bytes.
func wantCiphertext(t *testing.T, v *Volume, store *memory) {
	t.Helper()
	if v.Stats().PartlyPlain {
		t.Error("the volume counts as partly plain")
	}
	store.keepOnly(v.opts.ID)
	wantWhole(t, v, store)
	store.mu.Lock()
	defer store.mu.Unlock()
	for name, b := range store.objects {
		if bytes.Contains(b, []byte(plainText)) {
			t.Fatalf("object %s has plaintext", name)
		}
	}
}

func TestFlattenEncrypts(t *testing.T) {
	t.Parallel()
	// thin leaves one block of each segment, so that the collector merges plain blocks with encrypted blocks.
	thin := func(d *disk, v *Volume) {
		for off := uint64(0); off < templateBytes; off += 16 * block {
			d.must(v.Write(d.t.Context(), marked(off, block), off))
			d.must(v.pack(d.t.Context()))
		}
		for off := uint64(0); off < templateBytes; off += 16 * block {
			d.must(v.Write(d.t.Context(), marked(off+2*block, 14*block), off+2*block))
		}
		time.Sleep(5 * time.Minute)
	}
	for name, c := range map[string]struct {
		left         int // shared objects after a flatten of 0.10.0; negative without such a flatten
		merged, heir bool
	}{
		"a clone":                       {left: -1},
		"a clone of a clone":            {left: -1, heir: true},
		"flattened before":              {},
		"half flattened before":         {left: 20},
		"flattened and merged":          {merged: true},
		"a clone of a flattened volume": {merged: true, heir: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				d, store := encryptedClone(t)
				v := d.open()
				defer func() { kill(v) }()
				if c.left >= 0 {
					d.copyPlain(v, c.left)
				}
				if c.merged {
					thin(d, v)
				}
				if c.heir {
					d = d.cloneWith(v, format.ID{3}, nil).withKeys(1, 2)
					kill(v)
					v = d.open()
				}
				take(t, v, "s")
				d.write(v, 7, 0, 20*block)
				if !v.Stats().PartlyPlain {
					t.Error("the volume counts as wholly encrypted before its flatten")
				}

				flatten(t, v)
				wantCiphertext(t, v, store)
				for range 2 {
					d.want(v, 0, append(fill(7, 20*block), marked(20*block, templateBytes-20*block)...))
					s, err := v.OpenSnapshot(t.Context(), "s")
					d.must(err)
					got := make([]byte, templateBytes)
					d.must(s.Read(t.Context(), got, 0))
					s.Close()
					if !bytes.Equal(got, marked(0, templateBytes)) {
						t.Error("the snapshot has changed")
					}
					kill(v)
					v = d.open()
				}
			})
		})
	}
}

// Each gateway is killed in the middle of a slow flatten, while a client reads.
func TestInterruptedFlattenEncrypts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d, store := encryptedClone(t)
		v := d.open()
		defer func() { kill(v) }()
		d.copyPlain(v, 20)
		for err := errors.ErrUnsupported; err != nil; {
			ctx, cancel := context.WithTimeout(t.Context(), 15*time.Second)
			var reader sync.WaitGroup
			reader.Go(func() {
				for ; ctx.Err() == nil; time.Sleep(4 * time.Second) {
					d.want(v, 0, marked(0, templateBytes))
				}
			})
			_, err = v.Flatten(ctx, FlattenOptions{Rate: 16 * block})
			if err != nil && ctx.Err() == nil {
				t.Error(err)
				err = nil
			}
			cancel()
			reader.Wait()
			kill(v)
			v = d.open()
		}
		wantCiphertext(t, v, store)
		d.want(v, 0, marked(0, templateBytes))
	})
}

// A read has located plain blocks, and fetches them after the flatten.
func TestReadAcrossAnEncryptingFlatten(t *testing.T) {
	t.Parallel()
	d, _ := encryptedClone(t)
	v := d.open()
	defer kill(v)
	r, got := background(t.Context()), make([]byte, block)
	runs, err := v.locate(r, nil, got, 3)
	d.must(err)
	flatten(t, v)
	if err := v.readRuns(r, runs); !errors.Is(err, errMoved) && !bytes.Equal(got, marked(3*block, block)) {
		t.Errorf("the read has returned %v and %.16q, want the block or errMoved", err, got)
	}
}

func TestFlattenThatCannotEncryptFails(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d, store := encryptedClone(t)
		v := d.open()
		defer func() { kill(v) }()
		refused := func(want error) {
			t.Helper()
			if _, err := v.Flatten(t.Context(), FlattenOptions{}); !errors.Is(err, want) {
				t.Errorf("got %v, want %v", err, want)
			}
		}
		d.copyPlain(v, 0)
		store.mu.Lock()
		for name, b := range store.objects {
			if strings.HasPrefix(name, v.opts.ID.String()+"/s/") {
				b[block] ^= 1
			}
		}
		store.mu.Unlock()
		refused(ErrDamaged)

		kill(v)
		edit := d.edit
		d.edit = func(o *Options) {
			edit(o)
			o.Encryption.Unwrap, o.Encryption.Lazy = nil, true
		}
		v = d.open()
		refused(ErrKeys)
		d.cloneWith(v, format.ID{3}, nil)
		refused(ErrHasClones)
	})
}

// Each kind of segment has a block that was lost, between two blocks that are intact.
func TestEncryptedObjectKeepsItsBlocks(t *testing.T) {
	t.Parallel()
	d, e := &disk{t: t}, keysOf("k", 1)
	top := &format.Checkpoint{Keys: &format.Keys{WrappedKeys: e.Wrapped, Firsts: []uint64{9}}}
	keys := newKeyring(top.Keys, e.Unwrap)
	d.must(keys.unlock(background(t.Context())))
	name := format.Name{Kind: format.KindSegment, Number: format.Number{Number: 5}}
	for _, from := range []format.Trailer{
		{Name: name, Version: format.Version1},
		{Name: name, Version: format.Version2},
		{Name: name, Version: format.Version2, Unordered: true},
	} {
		for _, kind := range []format.Kind{format.KindSegment, format.KindMerged} {
			last := uint64(20)
			if from.Unordered {
				last = 10
			}
			b, fill := format.NewBuilder(from, nil), func(p []byte) error { copy(p, marked(0, block)); return nil }
			b.AddZeroes(0, 4)
			_, _ = b.Add(10, fill)
			_, _ = b.AddDamaged(11)
			_, _ = b.Add(last, fill)
			plain, _ := b.Finish()
			if from.Version == format.Version1 {
				plain = asVersion1(t, plain, name)
			}

			to := format.Name{Volume: format.ID{2}, Kind: kind, Number: name.Number}
			o := layout.Object{Name: name, Version: from.Version, Blocks: 3}
			got, err := keys.encryptObject(top, plain, o, to, nil)
			d.must(err)
			tail, _, err := format.DecodeTail(got, to)
			d.must(err)
			if lost, _ := format.Verify(got, to); lost != 1 || !format.IsAsBuilt(got, to) {
				t.Errorf("%+v as %c: the object is damaged, or has lost %d blocks instead of 1", from, kind, lost)
			}
			p := got[format.BlockOffset(tail.Version, kind, 3, 2):][:block]
			keys.openLogged(p, last)
			if !bytes.Equal(p, marked(0, block)) {
				t.Errorf("%+v as %c: the last block decrypts to %.16q", from, kind, p)
			}
		}
	}
}
