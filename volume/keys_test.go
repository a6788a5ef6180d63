package volume

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/gravenio/graven/internal/files/aio/aiotest"
	"github.com/gravenio/graven/internal/volumes/datakeys"
	"github.com/gravenio/graven/test/await"
	filesystem "github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/fastread"
	"github.com/gravenio/graven/volume/internal/readcache"
	"github.com/gravenio/graven/volume/objects"
	"github.com/gravenio/graven/volume/objects/direct"
	"github.com/gravenio/graven/volume/objects/gather"
)

// keysOf returns data keys, the oldest first, each of which repeats one byte.
func keysOf(master string, each ...byte) Encryption {
	var keys []byte
	for _, b := range each {
		keys = append(keys, fill(b, datakeys.Size)...)
	}
	return Encryption{
		Wrapped: format.WrappedKeys{Digest: datakeys.Digest(keys), MasterKey: master},
		Unwrap:  func(context.Context, format.WrappedKeys) ([]byte, error) { return keys, nil },
	}
}

const plainText = "MARKER::"

// marked returns the content of a range, which differs from place to place.
func marked(off, n uint64) []byte {
	var b []byte
	for at := off / 16; at*16 < off+n; at++ {
		b = binary.LittleEndian.AppendUint64(append(b, plainText...), at)
	}
	return b[off%16:][:n]
}

func (d *disk) must(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
}

// wantNoMarker searches the log, and all files in a folder.
func (d *disk) wantNoMarker(dir string) {
	d.t.Helper()
	if bytes.Contains(d.log.ring, []byte(plainText)) {
		d.t.Error("the log has plaintext")
	}
	d.must(filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if b, _ := os.ReadFile(path); bytes.Contains(b, []byte(plainText)) {
			d.t.Errorf("%s has plaintext", path)
		}
		return err
	}))
}

func TestEachWriteIsEncrypted(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d, _, v := streaming(t, func(o *Options) { o.Encryption = keysOf("k", 1) })
		ctx, want := t.Context(), marked(0, 14*block)
		d.must(v.Write(ctx, want[:largeWrite], 0))
		d.must(v.Start(ctx, want[8*block:9*block], 8*block).Wait())
		d.must(v.Write(ctx, want[9*block:10*block], 9*block))
		d.must(v.Write(ctx, want[10*block:12*block+100], 10*block))
		d.must(v.Write(ctx, want[12*block+100:], 12*block+100))
		if !bytes.Equal(want, marked(0, 14*block)) || v.Stats().Staged != largeWrite {
			t.Fatalf("the caller's bytes have changed, or %d bytes are staged", v.Stats().Staged)
		}
		d.must(v.Zero(ctx, 100, 2*block))
		clear(want[100:][:2*block])
		for _, end := range []func(*Volume){kill, func(v *Volume) { d.must(v.Close(ctx)) }, kill} {
			d.want(v, 0, want)
			end(v)
			d.wantNoMarker(d.dir)
			v = d.open()
		}
		kill(v)
	})
}

// Each way of reading gets a new gateway, and so cold caches.
func TestEachReadIsDecrypted(t *testing.T) {
	t.Parallel()
	const size, step = 1 << 20, 4 * block
	ctx, e, store := t.Context(), keysOf("k", 1), &gathering{spoil: func(int, *gather.Part) {}}
	d, m := newSpace(t, size, func(o *Options) { o.Store, o.Encryption, o.SegmentBlocks = store, e, 64 })
	store.memory = m
	v, want := d.open(), marked(0, size)
	for i := range uint64(size / block) { // scattered, so that windows join runs
		off := i * 37 * block % size
		d.must(v.Write(ctx, want[off:][:block], off))
	}
	d.must(v.Discard(ctx, 5*block, block))
	clear(want[5*block:][:block])
	_, err := v.TakeSnapshot(ctx, format.ID{7}, "s")
	d.must(errors.Join(err, v.StoreSnapshots(ctx), v.Close(ctx)))
	stored, err := OpenEncryptedSnapshot(ctx, store, v.opts.ID, format.ID{7}, v.Stats().Checkpoint, e)
	d.must(err)
	defer stored.Close()
	if _, err := OpenStoredSnapshot(ctx, store, v.opts.ID, format.ID{7}, ""); !errors.Is(err, ErrKeys) {
		t.Errorf("a stored snapshot without keys: %v", err)
	}
	lend := func(from fastread.Lender, p []byte, off uint64) bool {
		loan, _ := from.Lend(ctx, p, off)
		if loan != nil {
			copy(p, slices.Concat(loan.Pieces...))
			loan.Return()
		}
		return loan != nil
	}
	for name, read := range map[string]func(p []byte, off uint64) (done bool){
		"whole": func(p []byte, off uint64) bool { return v.Read(ctx, p, off) == nil },
		"parts": func(p []byte, off uint64) bool {
			return v.Read(ctx, p[:99], off) == nil && v.Read(ctx, p[99:], off+99) == nil
		},
		"now":    func(p []byte, off uint64) bool { return v.ReadNow(ctx, p, off) },
		"loan":   func(p []byte, off uint64) bool { return lend(v, p, off) },
		"stored": func(p []byte, off uint64) bool { return stored.Read(ctx, p, off) == nil },
		"batch": func(p []byte, off uint64) bool {
			reads := []fastread.Read{{Off: off + block, P: p[block:]}, {Off: off, P: p[:block]}}
			v.TryReads(ctx, reads, fastread.Means{Trip: true})
			return reads[0].State == fastread.Done && reads[1].State == fastread.Done
		},
	} {
		for _, e.Lazy = range []bool{false, true} {
			v = d.open()
			done := 0
			for off := uint64(0); off < size; off += step {
				if p := fill(0xee, step); !read(p, off) {
					d.want(v, off, want[off:][:step])
				} else if done++; !bytes.Equal(p, want[off:][:step]) {
					t.Errorf("%s: wrong bytes at %d", name, off)
					break
				}
			}
			if kill(v); done == 0 {
				t.Errorf("%s: no read was done that way", name)
			}
		}
	}
}

// nearClone has a clone's objects on this host, and those of its origin behind the read cache.
type nearClone struct {
	*objects.Folder
	cache *readcache.Cache
}

func (s nearClone) ReadCache() *readcache.Cache { return s.cache }
func (s nearClone) IsRemote(id format.ID) bool  { return id == format.ID{1} }

// One request has a block of the origin from the read cache, a direct read of the clone's own, and one of the log.
func TestQueuedReadIsDecrypted(t *testing.T) {
	t.Parallel()
	const size = 1 << 20
	ctx, d, dir, cacheDir := t.Context(), newDisk(t), aiotest.Dir(t), filesystem.Roomy(t)
	id, err := objects.CreateFolder(dir, "")
	d.must(err)
	folder, err := objects.OpenFolder(dir, id)
	d.must(err)
	defer folder.Close()
	cache := readcache.Open(readcache.Options{Dir: cacheDir, Size: readcache.MinSize, Logger: d.options().Logger})
	defer cache.Close()
	if err := cache.Err(); err != nil {
		t.Skipf("the temporary folder can't have a cache: %v", err)
	}
	e := keysOf("k", 1)
	d.edit = func(o *Options) { o.Store, o.Encryption, o.SegmentBlocks = nearClone{folder, cache}, e, 0 }
	origin := d.open()
	defer kill(origin)
	d.must(origin.Write(ctx, marked(0, size), 0))
	_, err = origin.TakeSnapshot(ctx, format.ID{7}, "s")
	d.must(errors.Join(err, origin.HoldSnapshot(ctx, format.ID{7}, format.ID{9}, true)))
	c := d.cloneOf(origin, format.ID{9}, format.ID{7})
	c.log = newRingLog(testRing)
	for _, e = range []Encryption{{}, keysOf("k", 2)} {
		if _, err := c.tryOpen(); !errors.Is(err, ErrKeys) {
			t.Fatalf("a clone without its origin's key: %v", err)
		}
	}
	e = keysOf("k", 1, 2)
	v := c.open()
	defer kill(v)
	for off := uint64(block); off < size; off += 4 * block {
		d.must(v.Write(ctx, marked(off, block), off))
	}
	d.must(v.pack(ctx))
	c.want(v, block, marked(block, block))
	off := uint64(0)
	await.Until(t, "a read is queued", func() bool {
		off = (off + 37*4*block) % size
		d.must(v.Write(ctx, marked(off+2*block, block), off+2*block))
		await.Until(t, "the read cache has the origin's block", func() bool {
			c.want(v, off, marked(off, block))
			return v.ReadNow(ctx, make([]byte, block), off)
		})
		aiotest.Uncache(t, filepath.Join(dir, v.opts.ID.String(), "s"))
		var batch direct.Batch
		p, ended := make([]byte, 3*block), make(chan bool, 1)
		state := fastread.TryOne(ctx, v, p, off, fastread.Means{Queue: &batch, Then: func(ok bool) { ended <- ok }})
		batch.Submit()
		queued := state == fastread.Queued && <-ended
		if queued && !bytes.Equal(p, marked(off, 3*block)) {
			t.Errorf("wrong bytes at %d", off)
		}
		return queued
	})
	_, err = v.Flatten(ctx, FlattenOptions{})
	d.must(err)
	c.want(v, 0, marked(0, size))
	kill(v)
	c.wantNoMarker(dir)
	c.wantNoMarker(cacheDir)
}

func TestOnlyReadsAndWritesNeedKeys(t *testing.T) {
	t.Parallel()
	ctx, d, e := t.Context(), newDisk(t), keysOf("k", 1)
	d.edit = func(o *Options) { o.Encryption = e }
	v := d.open()
	d.must(v.Write(ctx, marked(0, 1<<20), 0))
	kill(v)
	e.Unwrap, e.Lazy = nil, true
	v = d.open()
	p := make([]byte, block)
	for i, err := range []error{
		v.Read(ctx, p, 0), v.Write(ctx, p, 0), v.Zero(ctx, 1, 1), v.Rewrap(ctx, keysOf("k", 2).Wrapped),
	} {
		if !errors.Is(err, ErrKeys) || v.Start(ctx, p, 0) != nil {
			t.Errorf("request %d: %v", i, err)
		}
	}
	d.must(errors.Join(v.Grow(ctx, 2*testSize), v.Rewrap(ctx, keysOf("new", 1).Wrapped), v.Close(ctx)))
	e = keysOf("k", 1)
	v = d.open()
	defer kill(v)
	if d.want(v, 0, marked(0, 1<<20)); v.WrappedKeys().MasterKey != "new" {
		t.Errorf("the keys are %v", v.WrappedKeys())
	}
}

func TestRecoveryFindsKeys(t *testing.T) {
	t.Parallel()
	ctx, d, e := t.Context(), newDisk(t), keysOf("old", 1)
	d.edit = func(o *Options) { o.Encryption, o.Reports = e, true }
	lose := func(pattern string) (n int) {
		paths, _ := filepath.Glob(d.dir + "/*/" + pattern)
		for _, path := range paths {
			d.must(os.Remove(path))
		}
		d.log = newRingLog(testRing)
		return len(paths)
	}
	v := d.open()
	d.must(v.Write(ctx, marked(0, block), 0))
	e = keysOf("new", 1)
	d.must(errors.Join(v.Rewrap(ctx, e.Wrapped), v.Close(ctx)))
	if n := lose("[cd]/"+v.Stats().Checkpoint) + lose("d/*"); n != 3 {
		t.Fatalf("%d objects were removed", n)
	}
	d.recoverDisk(v.Stats().Checkpoint)
	v = d.open()
	if d.want(v, 0, marked(0, block)); v.WrappedKeys() != e.Wrapped {
		t.Errorf("a recovery from the first checkpoint has left the keys %v", v.WrappedKeys())
	}
	kill(v)
	lose("[cd]/*")
	for _, e = range []Encryption{e, {}} {
		if _, err := FindRecovery(ctx, d.options(), ""); !errors.Is(err, ErrKeys) {
			t.Errorf("a recovery without a checkpoint: %v", err)
		}
	}
}
