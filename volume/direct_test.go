package volume

import (
	"bytes"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/gravenio/graven/internal/files/aio/aiotest"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/fastread"
	"github.com/gravenio/graven/volume/internal/layout"
	"github.com/gravenio/graven/volume/objects"
	"github.com/gravenio/graven/volume/objects/direct"
)

// coldDisk has one segment of 8 MiB, which is open and not in the page cache.
type coldDisk struct {
	*disk
	v       *Volume
	segment layout.Object
	path    string
	reads   atomic.Int64
	asked   atomic.Int64 // calls of Direct
}

// askedFolder counts the calls of Direct.
type askedFolder struct {
	*objects.Folder
	asked *atomic.Int64
}

func (f askedFolder) Direct(name string, off int64, n int) *direct.File {
	f.asked.Add(1)
	return f.Folder.Direct(name, off, n)
}

func newColdDisk(t *testing.T, pageCache bool) *coldDisk {
	t.Helper()
	const size = 8 << 20
	d, _ := newTrueDisk(t, size, 1)
	c, dir, edit := &coldDisk{disk: d}, aiotest.Dir(t), d.edit
	id, err := objects.CreateFolder(dir, "")
	if err != nil {
		t.Fatal(err)
	}
	folder, err := objects.OpenFolder(dir, id)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { folder.Close() })
	d.edit = func(o *Options) {
		edit(o)
		o.Store, o.PageCache, o.Observe = askedFolder{folder, &c.asked}, pageCache, func(*Request) { c.reads.Add(1) }
	}
	c.v = d.open()
	t.Cleanup(func() { kill(c.v) })
	if err := c.v.Write(t.Context(), numbered(0, size), 0); err != nil {
		t.Fatal(err)
	}
	checkpoint(t, c.v)
	d.want(c.v, size-block, numbered(size-block, block))
	d.want(c.v, 0, numbered(0, block)) // all pages of the map are cached, as far as the tests read
	r := background(t.Context())
	runs, err := c.v.locate(r, nil, make([]byte, block), 0)
	if err == nil {
		c.segment, err = c.v.state.objectOf(r, runs[0].ref)
	}
	if err != nil {
		t.Fatal(err)
	}
	c.path = filepath.Join(dir, c.segment.String())
	aiotest.Uncache(t, dir)
	c.reads.Store(0)
	return c
}

// queue begins a read. If the read is queued, the channel says whether it has yielded the right bytes.
func (c *coldDisk) queue(off, n uint64) (fastread.State, <-chan bool) {
	var batch direct.Batch
	defer batch.Submit()
	p, ended := make([]byte, n), make(chan bool, 1)
	then := func(ok bool) {
		if ok && !bytes.Equal(p, numbered(off, n)) {
			c.t.Errorf("the read at %d has succeeded with other bytes", off)
		}
		ended <- ok
	}
	return fastread.TryOne(c.t.Context(), c.v, p, off, fastread.Means{Queue: &batch, Then: then}), ended
}

func (c *coldDisk) isCached(place int) bool {
	return aiotest.IsCached(c.t, c.path, c.segment.Offset(place))
}

func TestFirstReadIsQueuedAndRepeatedReadIsCached(t *testing.T) {
	t.Parallel()
	c := newColdDisk(t, false)
	if state, ended := c.queue(100*block, 2*block); state != fastread.Queued || !<-ended || c.isCached(100) || c.reads.Load() != 1 {
		t.Fatalf("state %d, cached %v, %d requests counted", state, c.isCached(100), c.reads.Load())
	}
	if state, _ := c.queue(100*block, 2*block); state == fastread.Queued {
		t.Fatal("the repeated read is queued")
	}
	c.want(c.v, 100*block, numbered(100*block, 2*block))
	if state, _ := c.queue(100*block, block); state != fastread.Done {
		t.Errorf("a cached block has the state %d", state)
	}
}

// A read that needs a page of the map, or an object's checksums, must not end when only these have arrived.
func TestQueuedReadWithColdMetadata(t *testing.T) {
	t.Parallel()
	const pages, stride = 128, 37 // scattered, because a sequence goes through the page cache
	c := newColdDisk(t, false)
	err := c.v.Grow(t.Context(), pages*pageBytes)
	for off := uint64(0); off < pages*pageBytes && err == nil; off += pageBytes {
		err = c.v.Write(t.Context(), numbered(off, block), off)
	}
	if err != nil {
		t.Fatal(err)
	}
	checkpoint(t, c.v)
	c.v.reader.pageCache.Purge()
	for i := range uint64(pages / 2) {
		if aiotest.Uncache(t, filepath.Dir(filepath.Dir(c.path))); i%4 == 0 {
			c.v.reader.fronts.Purge()
		}
		off := i * stride % pages * pageBytes
		if state, ended := c.queue(off, block); state == fastread.Queued {
			<-ended // queue compares the bytes
		}
		c.want(c.v, off, numbered(off, block))
	}
}

func TestCachedReadsSeldomAskForADirectRead(t *testing.T) {
	t.Parallel()
	c := newColdDisk(t, false)
	c.want(c.v, 100*block, numbered(100*block, block))
	for range 2 * (trustedReads + 1) {
		if state, _ := c.queue(100*block, block); state != fastread.Done {
			t.Fatalf("a cached block has the state %d", state)
		}
	}
	if n := c.asked.Load(); n != 2 {
		t.Errorf("the store was asked %d times", n)
	}
	for i := range uint64(2 * trustedReads) {
		off := (200 + 8*i) * block
		if state, ended := c.queue(off, block); state == fastread.Queued && <-ended {
			return
		}
		c.want(c.v, off, numbered(off, block))
	}
	t.Error("no read of a cold block is queued any more")
}

func TestQueuedReadVerifiesItsBlocks(t *testing.T) {
	t.Parallel()
	c := newColdDisk(t, false)
	f, err := os.OpenFile(c.path, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.WriteAt([]byte{1}, c.segment.Offset(101)+50); err != nil {
		t.Fatal(err)
	}
	aiotest.Uncache(t, c.path)
	if state, ended := c.queue(100*block, 2*block); state != fastread.Queued || <-ended || c.reads.Load() != 0 {
		t.Errorf("state %d; %d requests counted", state, c.reads.Load())
	}
}

func TestVolumeIsClosedDuringAQueuedRead(t *testing.T) {
	c := newColdDisk(t, false)
	resume := aiotest.Stall(t)
	state, ended := c.queue(100*block, block)
	kill(c.v)
	if resume(); state != fastread.Queued || !<-ended {
		t.Errorf("state %d, or the read has failed", state)
	}
}

func TestSettingAndOriginsKeepThePageCache(t *testing.T) {
	t.Parallel()
	for _, pageCache := range []bool{false, true} {
		c := newColdDisk(t, pageCache)
		if state, _ := c.queue(100*block, block); (state == fastread.Queued) == pageCache {
			t.Errorf("with PageCache %v, a read has the state %d", pageCache, state)
		}
		w := &window{place: 7 << 20 / block, blocks: 1 << 20 / block}
		if c.v.ahead.fillWindow(w, false); len(w.runs) != 1 || c.isCached(int(w.place)) != pageCache {
			t.Errorf("with PageCache %v, a window has %d runs, and is cached: %v", pageCache, len(w.runs), c.isCached(int(w.place)))
		}
		if c.segment.Volume = (format.ID{9}); c.v.reader.bypassesCache(c.segment) {
			t.Error("an origin's object bypasses the page cache")
		}
	}
}
