package volume

import (
	"sync/atomic"

	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/layout"
)

// trustedReads is how many reads of an object try the page cache first, after one has found its
// blocks there.
const trustedReads = 15

// front is what the reader keeps of an object between reads.
type front struct {
	*format.Front
	name    string       // in the store
	trusted atomic.Int32 // how many of trustedReads are left
}

// noteTry records whether the page cache had blocks of the object.
func (f *front) noteTry(cached bool) {
	switch trusted := f.trusted.Load(); {
	case !cached:
		f.trusted.Store(0)
	case trusted == 0:
		f.trusted.Store(trustedReads)
	default:
		f.trusted.Store(trusted - 1)
	}
}

func decodeFront(b []byte, o layout.Object) *front {
	return &front{Front: format.DecodeFrontOf(b, o.Version, o.Kind, o.Blocks), name: o.String()}
}

func (f *front) memory() int64 { return int64(4*len(f.Sums) + 8*len(f.Refs) + 4*len(f.Ends)) }

// frontCache limits both the number of fronts and their bytes, since a compressed object's front is four times as large
// as a segment's.
type frontCache struct {
	*lru.Cache[format.Name, *front]
	bytes, maxBytes atomic.Int64
}

func (c *frontCache) init(fronts int) (err error) {
	c.maxBytes.Store(int64(fronts) * mergedFrontMemory)
	c.Cache, err = lru.NewWithEvict(fronts, func(_ format.Name, f *front) { c.bytes.Add(-f.memory()) })
	return err
}

// Add caches a front in place of the object's former front.
func (c *frontCache) Add(name format.Name, f *front) {
	c.Remove(name)
	if isKnown, _ := c.ContainsOrAdd(name, f); !isKnown {
		c.bytes.Add(f.memory())
	}
	c.trim()
}

func (c *frontCache) limit(fronts int, bytes int64) {
	c.maxBytes.Store(bytes)
	c.Resize(fronts)
	c.trim()
}

func (c *frontCache) trim() {
	for c.bytes.Load() > c.maxBytes.Load() && c.Len() > 1 {
		c.RemoveOldest()
	}
}

// frontOf returns the checksums of an object's blocks. A request for a specific copy bypasses the
// cache, which may have the damaged checksums of another copy.
func (rd *reader) frontOf(r *request, o layout.Object, ref format.Ref) (*front, error) {
	if f, ok := rd.fronts.Get(o.Name); ok && r.from == nil {
		return f, nil
	}
	b := make([]byte, format.FrontSize(o.Version, o.Kind, o.Blocks))
	if err := rd.get(r, b, o, ref, 0); err != nil {
		return nil, err
	}
	f := decodeFront(b, o)
	if r.from == nil && !r.isCollecting(o) {
		rd.fronts.Add(o.Name, f)
	}
	return f, nil
}
