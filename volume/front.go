package volume

import (
	"sync/atomic"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/layout"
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
	return &front{Front: format.DecodeFront(b, o.Kind, o.Blocks), name: o.String()}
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
