package volume

import (
	"fmt"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/compress"
	"github.com/gravenio/graven/volume/internal/layout"
)

// source is the range of an object that contains a run, with the buffer that a store fills. For a plain object, that is
// the run's own buffer. For a compressed object, it is a second buffer for the pages that the run touches: O_DIRECT
// reads only whole pages.
type source struct {
	off int64
	p   []byte

	front  *format.Front
	index  int     // of the run's first block in the object
	skip   int64   // bytes between the object's front and p
	pooled *[]byte // the second buffer, or nil
}

// sourceOf returns the source of n blocks of an object, from an index on. own is the run's buffer, or nil. The caller
// releases the source. It returns false if the front is damaged.
func (rd *reader) sourceOf(o *layout.Object, f *format.Front, index, n int, own []byte) (source, bool) {
	begin, end, ok := f.Span(index, n)
	first, last := begin/block, (end+block-1)/block
	if !ok || (o.IsCompressed() && last > int64(o.Pages)) {
		return source{}, false
	}
	s := source{off: o.Offset(int(first)), p: own, front: f, index: index, skip: first * block}
	if o.IsCompressed() || own == nil {
		s.pooled = rd.buffer(int(last-first) * block)
		s.p = *s.pooled
	}
	return s, true
}

// release ends the use of a source, which no store may fill any more.
func (rd *reader) release(s *source) {
	if s.pooled != nil {
		rd.poolFor(cap(*s.pooled)).Put(s.pooled)
	}
}

// verified returns the stored form of a block of the source with its checksum, or nil if the block is damaged.
func (s *source) verified(i int, ref format.Ref) (stored []byte, sum uint32) {
	begin, end, ok := s.front.Span(s.index+i, 1)
	if !ok || begin < s.skip || end-s.skip > int64(len(s.p)) {
		return nil, 0
	}
	stored, sum = s.p[begin-s.skip:end-s.skip], s.front.Sums[s.index+i]
	if format.SumOfStored(stored, ref) != sum {
		return nil, 0
	}
	return stored, sum
}

// accept verifies, expands and decrypts a run whose source a store has filled. The read cache gets the run before the
// last step: it must have neither wrong blocks nor plaintext. After an error, the run may have any content.
func (rd *reader) accept(c *run, object format.Name, s *source) error {
	for i := range c.blocks() {
		at := c.ref.Plus(uint64(i))
		stored, _ := s.verified(i, at)
		if stored == nil {
			return fmt.Errorf("%w: block %v", format.ErrCorrupt, at)
		}
		if s.pooled == nil {
			continue
		}
		if err := compress.Expand(c.p[i*block:], stored); err != nil {
			return fmt.Errorf("block %v: %w", at, err)
		}
	}
	if c.keep {
		rd.host.keep(object, c)
	}
	c.decrypt()
	return nil
}
