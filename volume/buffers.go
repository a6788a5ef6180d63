package volume

import (
	"sync"
	"sync/atomic"

	"github.com/gravenio/graven/volume/format"
)

// objectBuffers are those in which objects are built. The garbage collector takes what is not used for a while.
type objectBuffers struct {
	large sync.Pool
	lent  atomic.Int64 // bytes
}

// objectBytes returns how large the buffer for an object has to be.
func objectBytes(blocks int) int {
	return format.FrontSize(format.Version2, format.KindMerged, format.MaxBlocks) + blocks*format.StoredBlock + format.MaxTail
}

// get returns an empty buffer for an object with up to so many blocks, and a function that takes it back.
func (o *objectBuffers) get(blocks int) (buf []byte, done func()) {
	isLarge := blocks > format.MaxBlocks/8 // a guest that writes little keeps no large one
	var b *[]byte
	if isLarge {
		b, _ = o.large.Get().(*[]byte)
		blocks = format.MaxBlocks
	}
	if b == nil {
		b = new(make([]byte, 0, objectBytes(blocks)))
	}
	o.lent.Add(int64(cap(*b)))
	return *b, func() {
		o.lent.Add(-int64(cap(*b)))
		if isLarge {
			o.large.Put(b)
		}
	}
}
