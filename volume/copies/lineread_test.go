package copies

import (
	"bytes"
	"runtime"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/files/aio/aiotest"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects/gather"
)

// coldObject is an object that its agent has open, and that the page cache lacks.
type coldObject struct {
	t          *testing.T
	disk       *Disk
	client     *Client
	name, path string
	bytes      []byte
}

func newColdObject(t *testing.T, o Options) *coldObject {
	t.Helper()
	d := opened(t, formatted(t, aiotest.Dir(t)), o)
	if err := d.Create(copyID, ownerID); err != nil {
		t.Fatal(err)
	}
	c := &coldObject{t: t, disk: d, client: serve(t, d, Handler(d))}
	c.name, c.bytes = put(t, c.client, format.KindSegment, 1, 1800)
	c.path = onDisk(d, c.name)
	c.read(1, 0)
	aiotest.Uncache(t, c.path)
	return c
}

// read reads ranges that begin at these blocks with one request, and returns how many of them are cached afterwards.
func (c *coldObject) read(blocks int, firsts ...int64) (cached int) {
	c.t.Helper()
	var parts []*gather.Part
	for _, first := range firsts {
		parts = append(parts, partOf(c.name, first*format.BlockSize, blocks*format.BlockSize))
	}
	c.client.Gather(c.t.Context(), parts)
	for _, p := range parts {
		if !p.Done || !bytes.Equal(p.P, c.bytes[p.Off:][:len(p.P)]) {
			c.t.Errorf("the range at %d: done is %v, or it has other bytes", p.Off, p.Done)
		}
		if aiotest.IsCached(c.t, c.path, p.Off) {
			cached++
		}
	}
	return cached
}

func TestWhichRangesOfALineFillThePageCache(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	for _, pageCache := range []bool{false, true} {
		for what, r := range map[string]struct {
			blocks int
			firsts []int64
			always bool
		}{
			"one block":          {1, []int64{100}, false},
			"a batch":            {2, []int64{100, 900, 500}, false},
			"a window":           {256, []int64{256}, false},
			"a scattered window": {1, []int64{100, 200, 300, 400, 500, 600, 700, 800, 900}, true},
		} {
			c, want := newColdObject(t, Options{PageCache: pageCache}), 0
			if pageCache || r.always {
				want = len(r.firsts)
			}
			if first, second := c.read(r.blocks, r.firsts...), c.read(r.blocks, r.firsts...); first != want || second != len(r.firsts) {
				t.Errorf("%s with PageCache %v: %d ranges are cached, want %d; after another read %d", what, pageCache, first, want, second)
			}
		}
	}
}

func TestScatteredWindowOfALargeDiskBypassesThePageCache(t *testing.T) {
	t.Parallel()
	c := newColdObject(t, Options{})
	name := strings.TrimPrefix(c.path, c.disk.root.Name()+"/")
	for i := 0; i < 300 && c.disk.folder.Scattered(t.Context(), name, 0, block) == nil; i++ {
		c.disk.folder.Forget(name) // a reopened object counts anew
	}
	var firsts []int64
	for i := range int64(maxRanges) {
		firsts = append(firsts, 10+2*i)
	}
	if cached := c.read(1, firsts...); cached > 0 {
		t.Errorf("%d ranges are cached", cached)
	}
}

func TestLineRepeatsADirectReadThatHangs(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	c := newColdObject(t, Options{})
	aiotest.Stall(t)
	if cached := c.read(1, 100, 900); cached != 2 {
		t.Errorf("%d ranges were read through the page cache", cached)
	}
}
