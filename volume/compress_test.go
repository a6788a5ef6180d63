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
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

const (
	squeezed     = 2 << 20 // bytes of data in these tests
	coldEnough   = 25 * time.Minute
	squeezedRuns = 128 // blocks in a segment
)

// noise returns bytes that don't compress.
func noise(seed byte, n int) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(b) // it never fails
	return b
}

// prose returns blocks that compress to about a third. Every 16th block does not compress.
func prose(seed byte, n int) []byte {
	b := noise(seed, n)
	for i := 0; i < n/block; i++ {
		if i%16 != 15 {
			copy(b[i*block+1000+i%500:(i+1)*block], strings.Repeat(plainText, block))
		}
	}
	return b
}

// compressing returns a disk that compresses, and its open volume with squeezed bytes of data.
func compressing(t *testing.T, data []byte, wrap func(*memory) objects.Store) (*disk, *memory, *Volume) {
	t.Helper()
	d, store := newSpace(t, 16<<20, func(o *Options) { o.Compress, o.SegmentBlocks = new(true), squeezedRuns })
	if wrap != nil {
		d.in(wrap(store))
	}
	v := d.open()
	t.Cleanup(func() { kill(v) })
	d.put(v, data, 0)
	return d, store, v
}

// put writes data in segments of the usual size, and stores them.
func (d *disk) put(v *Volume, data []byte, off uint64) {
	d.t.Helper()
	for some := range slices.Chunk(data, 16*block) {
		d.must(v.Write(d.t.Context(), some, off))
		off += uint64(len(some))
	}
	d.must(v.pack(d.t.Context()))
}

func tryCompact(ctx context.Context, v *Volume) (CompressionStats, error) {
	return v.Compact(ctx, CompactOptions{
		Record: func(context.Context) error { return nil }, Progress: func(int64, int64) {},
	})
}

func (d *disk) compact(v *Volume) CompressionStats {
	d.t.Helper()
	left, err := tryCompact(d.t.Context(), v)
	d.must(err)
	return left
}

// dataObjects returns the segments and merged objects of a store.
func (m *memory) dataObjects() map[string][]byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	all := maps.Clone(m.objects)
	maps.DeleteFunc(all, func(name string, _ []byte) bool {
		return !strings.Contains(name, "/s/") && !strings.Contains(name, "/m/")
	})
	return all
}

func wantShare(t *testing.T, when string, store *memory, data int, least, most float64) {
	t.Helper()
	if share := float64(store.size()) / float64(data); share < least || share > most {
		t.Errorf("%s: the store holds %.2f of the data, want %.2f to %.2f", when, share, least, most)
	}
}

func TestColdDataIsCompressedAndExpandedByItself(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		data := prose(1, squeezed)
		d, store, v := compressing(t, data, nil)
		time.Sleep(5 * time.Minute)
		if got := v.Stats().Compression; got != (CompressionStats{On: true, Waiting: squeezed}) {
			t.Errorf("while the data is warm: %+v", got)
		}

		time.Sleep(coldEnough)
		wantShare(t, "cold", store, squeezed, 0.3, 0.42)
		if s := v.Stats(); s.Compression.Waiting != 0 || s.Stored != uint64(store.size()) ||
			s.Stored+s.Compression.Saved < squeezed || s.Stored+s.Compression.Saved > squeezed*21/20 {
			t.Errorf("cold: %d bytes are stored, the store has %d; %+v", s.Stored, store.size(), s.Compression)
		}
		d.want(v, 0, data)
		d.want(v, 5000, data[5000:70000])
		wantWhole(t, v, store)

		v.SetCompress(nil) // as after a restore of etcd
		time.Sleep(time.Minute)
		wantShare(t, "without the option", store, squeezed, 0.3, 0.42)

		v.SetCompress(new(false))
		time.Sleep(time.Minute)
		wantShare(t, "turned off", store, squeezed, 1, 1.05)
		d.want(v, 0, data)
		wantWhole(t, v, store)
		if got := v.Stats().Compression; got != (CompressionStats{}) {
			t.Errorf("turned off: %+v", got)
		}
	})
}

func TestIncompressibleDataIsSampledOnceAndNeverRewritten(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		counted := &countingGets{}
		data := slices.Concat(noise(1, squeezed), prose(2, squeezedRuns*block), noise(3, squeezedRuns*block))
		d, store, v := compressing(t, data, func(m *memory) objects.Store { counted.memory = m; return counted })
		before := store.dataObjects()
		d.compact(v)
		kept, merged := store.count(format.KindSegment), store.count(format.KindMerged)
		if kept != len(before)-1 || merged != 1 {
			t.Errorf("of %d segments, %d are kept, beside %d merged objects", len(before), kept, merged)
		}
		if read := counted.bytes.Load(); read == 0 {
			t.Error("nothing was read")
		}

		d.must(v.Close(t.Context()))
		v = d.open()
		defer kill(v)
		counted.bytes.Store(0)
		time.Sleep(coldEnough)
		if left := d.compact(v); left.Waiting != 0 || counted.bytes.Load() != 0 {
			t.Errorf("the next gateway has read %d bytes of data; %+v", counted.bytes.Load(), left)
		}
		d.want(v, 0, data)
	})
}

// The sample of a segment of true size is a small part of it.
func TestSampleIsSmall(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const n = format.MaxBlocks * block
		d, store := newSpace(t, 16<<20, func(o *Options) { o.Compress, o.SegmentBlocks = new(true), format.MaxBlocks })
		counted := &countingGets{memory: store}
		v := d.in(counted).open()
		defer kill(v)
		d.put(v, noise(1, n), 0)
		d.compact(v)
		if read := counted.bytes.Load(); read == 0 || read > n/32 {
			t.Errorf("%d bytes of %d were read", read, n)
		}
		if s := v.Stats(); !s.Examined || s.Compression.Saved > 0 {
			t.Errorf("examined: %v; %+v", s.Examined, s.Compression)
		}
	})
}

// countingGets counts the bytes that are read of objects with data.
type countingGets struct {
	*memory
	bytes atomic.Int64
}

func (c *countingGets) Get(ctx context.Context, name string, off int64, p []byte) error {
	if n, _ := format.ParseName(name); n.Kind == format.KindSegment || n.Kind == format.KindMerged {
		c.bytes.Add(int64(len(p)))
	}
	return c.memory.Get(ctx, name, off, p)
}

func TestBusyGuestIsNotSlowedByCompression(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d, _, v := compressing(t, prose(1, squeezed), nil)
		d.must(v.Close(t.Context()))
		v = d.open() // the data is cold now
		defer kill(v)
		hot := noise(2, squeezedRuns*block)
		for range 100 {
			d.put(v, hot, squeezed)
			time.Sleep(idleAfter / (2 * busySegments))
		}
		if saved := v.Stats().Compression.Saved; saved != 0 {
			t.Errorf("%d bytes were saved under a busy guest", saved)
		}
		for range 20 { // a guest that is never idle, but slow
			d.put(v, hot, squeezed)
			time.Sleep(idleAfter / 2)
		}
		if saved := v.Stats().Compression.Saved; saved < squeezed/2 {
			t.Errorf("only %d bytes were saved under a slow guest", saved)
		}
	})
}

// The collector keeps blocks compressed, counts garbage as it is stored, and has a mixed object compressed again.
func TestCollectionOfCompressedObjects(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		data := prose(1, squeezed)
		d, store, v := compressing(t, data, nil)
		id := take(t, v, "s")
		d.compact(v)
		stored := store.size()
		for off := 0; off < squeezed; off += 4 * block {
			d.must(v.Zero(t.Context(), uint64(off), 2*block))
			clear(data[off:][:2*block])
		}
		d.must(v.pack(t.Context()))
		take(t, v, "later")
		d.must(v.StoreSnapshots(t.Context()))
		if alone := int(v.Snapshots()[0].Alone); alone < stored*4/10 || alone > stored*6/10 {
			t.Errorf("the snapshot's deletion is said to free %d bytes of %d, want half", alone, stored)
		}

		d.must(v.DeleteSnapshot(t.Context(), id))
		time.Sleep(time.Minute)
		wantShare(t, "collected", store, squeezed, 0.15, 0.27)
		if s := v.Stats(); s.Compression.Waiting != 0 || s.Garbage != 0 {
			t.Errorf("collected: %d bytes of garbage; %+v", s.Garbage, s.Compression)
		}
		d.want(v, 0, data)
		wantWhole(t, v, store)
	})
}

func TestDeletionBesideANewSnapshotFreesSpace(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d, store, v := compressing(t, prose(1, squeezed), nil)
		id := take(t, v, "s")
		d.compact(v)
		for off := 0; off < squeezed; off += 4 * block {
			d.must(v.Zero(t.Context(), uint64(off), 2*block))
		}
		d.must(v.pack(t.Context()))
		v.state.mu.Lock()
		running := v.state.layout.FlattenMerge() // the next checkpoint gets both changes
		v.state.mu.Unlock()
		take(t, v, "later")
		deleted := make(chan error)
		go func() { deleted <- v.DeleteSnapshot(t.Context(), id) }()
		synctest.Wait()
		v.checkpoints.start(running, 0)
		d.must(<-deleted)
		time.Sleep(time.Minute)
		wantShare(t, "collected", store, squeezed, 0.15, 0.27)
	})
}

func TestCompressionLeavesWhatClonesShare(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		data, own := prose(1, squeezed), prose(2, squeezed/2)
		d, store, v := compressing(t, data, nil)
		c := d.cloneWith(v, format.ID{2}, nil)
		clone := c.open()
		defer kill(clone)
		d.put(v, own, squeezed)
		c.put(clone, own, squeezed)

		if left := d.compact(v); left.Held != squeezed || left.Waiting != 0 || left.Saved < squeezed/4 {
			t.Errorf("the origin: %+v", left)
		}
		if left := c.compact(clone); left.Shared != squeezed || left.Waiting != 0 || left.Saved < squeezed/4 {
			t.Errorf("the clone: %+v", left)
		}
		c.want(clone, 0, slices.Concat(data, own))

		flatten(t, clone)
		d.must(v.HoldSnapshot(t.Context(), v.Snapshots()[0].ID, clone.opts.ID, false))
		time.Sleep(coldEnough)
		wantShare(t, "flattened", store, 3*squeezed, 0.3, 0.42)
		c.want(clone, 0, slices.Concat(data, own))
		d.want(v, 0, slices.Concat(data, own))
	})
}

func TestClonesOfACompressedTemplate(t *testing.T) {
	t.Parallel()
	for name, keys := range map[string][]byte{"plain": nil, "encrypted": {1}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				data := prose(1, squeezed)
				d, store, v := compressing(t, data, nil)
				d.compact(v)
				c := d.cloneWith(v, format.ID{2}, nil)
				if keys != nil {
					c.withKeys(keys...)
				}
				clone := c.open()
				c.want(clone, 0, data)
				flatten(t, clone)
				c.must(clone.Close(t.Context()))

				clone = c.open()
				defer kill(clone)
				store.keepOnly(clone.opts.ID)
				c.want(clone, 0, data)
				wantWhole(t, clone, store)
				if keys == nil {
					wantShare(t, "flattened", store, squeezed, 0.3, 0.42)
					return
				}
				wantCiphertext(t, clone, store)
				if got := clone.Stats().Compression; got != (CompressionStats{}) {
					t.Errorf("an encrypted volume: %+v", got)
				}
			})
		})
	}
}

// firstData returns the object that has a volume's first blocks.
func (m *memory) firstData() []byte {
	all := m.dataObjects()
	return all[slices.Min(slices.Collect(maps.Keys(all)))]
}

func TestWrongByteFailsOneCompressedBlock(t *testing.T) {
	t.Parallel()
	const ends = squeezedRuns * 12 // in the front
	for name, c := range map[string]struct{ at, bad int }{"block": {block + 10, 1}, "end": {ends + 3, 2}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				data := prose(1, squeezed)
				d, store, v := compressing(t, data, nil)
				d.compact(v)
				store.firstData()[c.at] ^= 0x80
				for i := range c.bad {
					if err := v.Read(t.Context(), make([]byte, block), uint64(i*block)); !errors.Is(err, ErrDamaged) {
						t.Errorf("block %d: %v, want ErrDamaged", i, err)
					}
				}
				d.want(v, uint64(c.bad*block), data[c.bad*block:])

				v.SetCompress(new(false))
				if left := d.compact(v); left.Stuck != squeezedRuns*block || left.Waiting != 0 {
					t.Errorf("beside the damage: %+v", left)
				}
				store.firstData()[c.at] ^= 0x80 // an operator restores the object
				if left := d.compact(v); left != (CompressionStats{}) {
					t.Errorf("after the repair: %+v", left)
				}
				d.want(v, 0, data)
			})
		})
	}
}

func TestCompactBetweenCrashes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		data, h := prose(1, squeezed), &hooked{}
		d, store, v := compressing(t, data, h.over)
		for puts, done := 1, false; !done; puts++ {
			left, dying := atomic.Int32{}, v
			left.Store(int32(puts))
			h.afterPut.Store(new(func(format.Name) {
				if left.Add(-1) == 0 {
					dying.life.cancel()
				}
			}))
			_, err := tryCompact(t.Context(), v)
			done = err == nil
			kill(v)
			h.afterPut.Store(nil)
			v = d.open()
			d.want(v, 0, data)
		}
		defer kill(v)
		wantWhole(t, v, store)
		wantShare(t, "at the end", store, squeezed, 0.3, 0.42)
	})
}

// A store holds more compressed data than its size. It then refuses the expansion, and random bytes in place of that
// data, and loses nothing.
func TestCompressionInASmallStore(t *testing.T) {
	skipShort(t)
	synctest.Test(t, func(t *testing.T) {
		const piece, pieces = 16 << 20, 7
		d, small := inSmallStore(t)
		v := d.open()
		defer kill(v)
		v.SetCompress(new(true))
		var data []byte
		for i := range pieces {
			data = append(data, prose(byte(i), piece)...)
			d.put(v, data[i*piece:], uint64(i*piece))
			d.compact(v)
		}

		random := noise(9, len(data))
		var err error
		for off := 0; err == nil; off += 1 << 20 {
			if off == len(data) {
				t.Fatalf("a store of 100 MiB has taken %d random bytes", off)
			}
			if err = v.Write(t.Context(), random[off:][:1<<20], uint64(off)); err == nil {
				copy(data[off:], random[off:][:1<<20])
			} else {
				d.must(v.Read(t.Context(), data[off:][:1<<20], uint64(off))) // a failed write may have any effect
			}
		}
		if !errors.Is(err, ErrFull) {
			t.Fatalf("the write has failed with %v, want ErrFull", err)
		}
		d.want(v, 0, data)

		small.most.Add(80 << 20) // for the log's data
		d.must(v.pack(t.Context()))
		d.compact(v)
		small.most.Store(int64(small.size() + 20<<20))
		v.SetCompress(new(false))
		if _, err := tryCompact(within(t, time.Hour), v); !errors.Is(err, ErrFull) {
			t.Errorf("the expansion has ended with %v, want ErrFull", err)
		}
		if got := make([]byte, len(data)); v.Read(t.Context(), got, 0) != nil || !bytes.Equal(got, data) {
			t.Error("the data has changed")
		}
	})
}

// The log has more than the store can take until its objects are compressed.
func TestCompactInAFullStore(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		small := newLimited(24 << 20)
		d, store := newSpace(t, fullDisk, func(o *Options) { o.Store, o.SegmentBlocks = small, squeezedRuns })
		small.memory = store
		v := d.open()
		defer kill(v)
		data := prose(1, 28<<20)
		d.must(v.Write(t.Context(), data, 0))
		full, stop := v.unlessFull(t.Context())
		err := v.pack(full)
		stop()
		if !errors.Is(err, ErrFull) {
			t.Fatalf("without compression, the log's data is stored with %v, want ErrFull", err)
		}
		v.SetCompress(new(true))
		d.compact(v)
		wantShare(t, "compacted", store, len(data), 0.3, 0.45)
		d.want(v, 0, data)
	})
}

// The pages of a database are larger than a block, and may all be filled in the same way.
func TestSampleSeesEveryPartOfAPage(t *testing.T) {
	t.Parallel()
	const pageBlocks = 4
	for dense := range pageBlocks {
		synctest.Test(t, func(t *testing.T) {
			data := bytes.Repeat([]byte{1}, squeezed)
			for i := dense; i < squeezed/block; i += pageBlocks {
				copy(data[i*block:], noise(byte(i), block))
			}
			d, store, v := compressing(t, data, nil)
			d.compact(v)
			wantShare(t, fmt.Sprintf("block %d of each page is dense", dense), store, squeezed, 0.25, 0.35)
		})
	}
}

// A flatten checks the store's room by the total of its progress.
func TestFlattenAnnouncesWhatItStores(t *testing.T) {
	t.Parallel()
	for name, keys := range map[string][]byte{"plain": nil, "encrypted": {1}} {
		synctest.Test(t, func(t *testing.T) {
			d, store, v := compressing(t, prose(1, squeezed), nil)
			d.compact(v)
			c := d.cloneWith(v, format.ID{2}, nil)
			if keys != nil {
				c.withKeys(keys...)
			}
			clone := c.open()
			defer kill(clone)
			before, announced := store.size(), int64(0)
			_, err := clone.Flatten(t.Context(), FlattenOptions{Progress: func(_, of int64) { announced = of }})
			c.must(err)
			wantShare(t, name, store, before+int(announced), 0.98, 1.02)
		})
	}
}

// compactUnhurried compacts as the job does that the cluster creates for an idle volume.
func (d *disk) compactUnhurried(v *Volume) {
	d.t.Helper()
	_, err := v.Compact(d.t.Context(), CompactOptions{
		Record: func(context.Context) error { return nil }, Progress: func(int64, int64) {}, Unhurried: true,
	})
	d.must(err)
}

// inBackground runs a test for each way in which data is converted although no user has asked for that.
func inBackground(t *testing.T, test func(t *testing.T, convert func(*disk, *Volume))) {
	for name, convert := range map[string]func(*disk, *Volume){
		"gateway": func(*disk, *Volume) { time.Sleep(coldEnough) },
		"job":     (*disk).compactUnhurried,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { test(t, convert) })
		})
	}
}

func TestBackgroundExpandsNothingInATightStore(t *testing.T) {
	t.Parallel()
	inBackground(t, func(t *testing.T, convert func(*disk, *Volume)) {
		var tight atomic.Bool
		d, store := newSpace(t, 16<<20, func(o *Options) {
			o.Compress, o.SegmentBlocks, o.Tight = new(true), squeezedRuns, tight.Load
		})
		v := d.open()
		defer kill(v)
		d.put(v, prose(1, squeezed), 0)
		tight.Store(true)
		convert(d, v)
		v.SetCompress(new(false))
		convert(d, v)
		wantShare(t, "tight", store, squeezed, 0.3, 0.42)
		tight.Store(false)
		convert(d, v)
		wantShare(t, "roomy", store, squeezed, 1, 1.05)
	})
}

// An unavailable copy would miss the new objects, and so would no longer be complete.
func TestBackgroundConvertsNothingWhileACopyIsUnavailable(t *testing.T) {
	t.Parallel()
	inBackground(t, func(t *testing.T, convert func(*disk, *Volume)) {
		var unavailable atomic.Bool
		d, store := newSpace(t, 16<<20, func(o *Options) {
			o.Compress, o.SegmentBlocks, o.Degraded = new(true), squeezedRuns, unavailable.Load
		})
		v := d.open()
		defer kill(v)
		d.put(v, prose(1, squeezed), 0)
		unavailable.Store(true)
		before := v.Stats().Checkpoint
		convert(d, v)
		if now := v.Stats().Checkpoint; now != before {
			t.Errorf("checkpoint %s has followed %q", now, before)
		}
		wantShare(t, "unavailable", store, squeezed, 1, 1.05)
		unavailable.Store(false)
		convert(d, v)
		wantShare(t, "back", store, squeezed, 0.3, 0.42)

		unavailable.Store(true)
		v.SetCompress(new(false))
		d.compact(v)
		wantShare(t, "at a user's request", store, squeezed, 1, 1.05)
	})
}

func TestCompactKeepsItsRate(t *testing.T) {
	t.Parallel()
	const size, rate = maxGroupBytes + 4<<20, 1 << 20 // the first group needs no wait
	synctest.Test(t, func(t *testing.T) {
		d, _ := newSpace(t, 16<<20, func(o *Options) {
			o.Compress, o.SegmentBlocks, o.CollectRate = new(true), squeezedRuns, rate/compactSpeedup
		})
		v := d.open()
		defer kill(v)
		d.put(v, bytes.Repeat([]byte{1}, size), 0)
		begun := time.Now()
		d.compact(v)
		if took := time.Since(begun); took < 3*time.Second || took > size/rate*time.Second {
			t.Errorf("%d bytes have taken %v, at %d bytes a second", size, took, rate)
		}
	})
}

func TestBackgroundKeepsTheCollectRate(t *testing.T) {
	t.Parallel()
	const size, rate = maxGroupBytes + 4<<20, 64 << 10
	inBackground(t, func(t *testing.T, convert func(*disk, *Volume)) {
		d, store := newSpace(t, 16<<20, func(o *Options) {
			o.Compress, o.SegmentBlocks, o.CollectRate = new(true), squeezedRuns, rate
		})
		v := d.open()
		d.put(v, bytes.Repeat([]byte{1}, size), 0)
		d.must(v.Close(t.Context()))
		v = d.open() // the data is cold now
		defer kill(v)
		var converting sync.WaitGroup
		converting.Go(func() { convert(d, v) })
		time.Sleep(time.Minute)
		if saved := v.Stats().Compression.Saved; saved > maxGroupBytes+60*rate {
			t.Errorf("%d bytes were saved in a minute, at %d bytes a second", saved, rate)
		}
		converting.Wait()
		wantShare(t, "at the end", store, size, 0, 0.1)
	})
}

// What a later checkpoint drops is freed only when that checkpoint is registered, too.
func TestCompactRegistersTheCheckpointsOfOthers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d, store := newSpace(t, 16<<20, func(o *Options) {
			o.Compress, o.SegmentBlocks, o.Reports = new(true), squeezedRuns, true
		})
		v := d.open()
		defer kill(v)
		d.put(v, prose(1, squeezed), 0)
		overwrite := sync.OnceFunc(func() {
			d.put(v, prose(2, squeezed), 0)
			time.Sleep(time.Minute) // a checkpoint collects the former data
		})
		record := func(context.Context) error {
			v.Reported(v.Stats().Checkpoint)
			overwrite()
			return nil
		}
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
		defer cancel()
		_, err := v.Compact(ctx, CompactOptions{Record: record, Progress: func(int64, int64) {}})
		d.must(err)
		if s := v.Stats(); s.Freeing > 0 {
			t.Errorf("%d of %d bytes are not freed", s.Freeing, store.size())
		}
	})
}

// unreachable fails the reads of data while it is down.
type unreachable struct {
	*memory
	down atomic.Bool
}

func (u *unreachable) Get(ctx context.Context, name string, off int64, p []byte) error {
	if n, _ := format.ParseName(name); u.down.Load() && (n.Kind == format.KindSegment || n.Kind == format.KindMerged) {
		return errors.New("connection refused")
	}
	return u.memory.Get(ctx, name, off, p)
}

// The guest writes nothing, so no other checkpoint ends the pause of the objects that have failed.
func TestConversionContinuesAfterAnOutage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		u := &unreachable{}
		_, store, v := compressing(t, prose(1, squeezed), func(m *memory) objects.Store { u.memory = m; return u })
		for _, to := range []struct {
			on          bool
			least, most float64
		}{{true, 0.3, 0.42}, {false, 1, 1.05}} {
			u.down.Store(true)
			v.SetCompress(&to.on)
			time.Sleep(coldEnough)
			u.down.Store(false)
			if left := v.Stats().Compression; to.on && left.Saved > 0 {
				t.Fatalf("during the outage: %+v", left)
			}
			time.Sleep(2 * time.Hour)
			when := fmt.Sprintf("compress=%v, %+v", to.on, v.Stats().Compression)
			wantShare(t, when, store, squeezed, to.least, to.most)
		}
	})
}

// deep holds each short read of data until a whole queue of them has arrived, and notes the size of its buffer.
type deep struct {
	*memory
	queue   atomic.Pointer[sync.WaitGroup]
	buffers atomic.Int64
}

func (d *deep) Get(ctx context.Context, name string, off int64, p []byte) error {
	if queue := d.queue.Load(); queue != nil {
		d.buffers.Add(int64(cap(p)))
		queue.Done()
		queue.Wait()
	}
	return d.memory.Get(ctx, name, off, p)
}

// Each read of compressed data has a second buffer, which the budget of memory does not count.
func TestShortReadsHoldNoLongBuffers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, shortReadsHoldNoLongBuffers) // the pause of the read-ahead must not end
}

func shortReadsHoldNoLongBuffers(t *testing.T) {
	const depth, long = 32, squeezedRuns * block
	s, data := &deep{}, prose(1, squeezed)
	d, _, v := compressing(t, data, func(m *memory) objects.Store { s.memory = m; return s })
	d.compact(v)
	d.want(v, 0, data[:block])  // the checksums are cached
	v.ahead.failed = time.Now() // nothing is read ahead
	for _, between := range []int{block, long} {
		var held int64
		for range 10 * depth {
			var queue, reads sync.WaitGroup
			queue.Add(depth)
			s.queue.Store(&queue)
			for i := range uint64(depth) {
				reads.Go(func() { d.want(v, 3*i*block, data[3*i*block:][:block]) })
			}
			reads.Wait()
			s.queue.Store(nil)
			held = s.buffers.Swap(0)
			d.want(v, long, data[long:][:between])
		}
		if held > 3*long {
			t.Errorf("between reads of %d bytes, %d reads of a block hold %d bytes", between, depth, held)
		}
	}
}

// The compressor looks more often while it works, and must still notice a guest that begins to write fast.
func TestGuestThatGetsBusyPausesTheConversion(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const cold = 48 << 20
		d, _ := newSpace(t, 64<<20, func(o *Options) {
			o.Compress, o.SegmentBlocks, o.CollectRate = new(true), squeezedRuns, 128<<10
		})
		v := d.open()
		d.put(v, prose(1, cold), 0)
		d.must(v.Close(t.Context()))
		v = d.open()
		defer kill(v)
		for v.Stats().Compression.Saved == 0 {
			time.Sleep(time.Second)
		}

		hot := noise(2, squeezedRuns*block)
		write := func(looks int) uint64 {
			for range looks * 2 * busySegments {
				d.put(v, hot, cold)
				time.Sleep(idleAfter / (2 * busySegments))
			}
			return v.Stats().Compression.Saved
		}
		if first, later := write(2), write(4); later != first {
			t.Errorf("under a busy guest, the saved bytes have grown from %d to %d", first, later)
		}
		before := v.Stats().Compression.Saved
		time.Sleep(time.Minute)
		if now := v.Stats().Compression.Saved; now == before {
			t.Errorf("under an idle guest, the saved bytes have stayed at %d", now)
		}
	})
}

// undeleting is a bucket whose keys have lost the right to delete.
type undeleting struct {
	*memory
	refuses atomic.Bool
}

func (u *undeleting) Delete(ctx context.Context, name string) error {
	if u.refuses.Load() {
		return errors.New("access denied")
	}
	return u.memory.Delete(ctx, name)
}

// Each converted object would only add to what the store holds.
func TestNothingIsConvertedWhileTheStoreRefusesDeletions(t *testing.T) {
	t.Parallel()
	for _, byCommand := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			const size = 16 << 20
			d, store := newSpace(t, size, func(o *Options) {
				o.Compress, o.SegmentBlocks, o.CollectRate = new(true), squeezedRuns, 64<<10
			})
			u := &undeleting{memory: store}
			v := d.in(u).open()
			defer kill(v)
			d.put(v, prose(1, size), 0)

			u.refuses.Store(true)
			if !byCommand {
				time.Sleep(2 * coldEnough)
			} else if _, err := tryCompact(t.Context(), v); !strings.Contains(fmt.Sprint(err), "access denied") {
				t.Errorf("Compact returns %v", err)
			}
			wantShare(t, "without deletions", store, size, 1, 1.1)

			u.refuses.Store(false)
			time.Sleep(2 * coldEnough)
			wantShare(t, "with deletions", store, size, 0.3, 0.42)
		})
	}
}
