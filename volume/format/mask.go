package format

import (
	"encoding/binary"
	"io"
	"slices"
)

// # Masks
//
// An object also has the blocks that were overwritten or discarded later. A clone's owner must not get those that its
// snapshot does not have. A mask replaces their stored bytes by zeroes, and their checksums by those of the zeroes. All
// other bytes keep their places, so references stay valid, and the result is an intact object.

// Mask hides blocks of an object. It takes one bit for each block. A nil Mask hides nothing.
type Mask struct {
	trailer Trailer
	hidden  [MaxBlocks / 64]uint64 // by index
}

// NewMask returns a mask for the blocks of an object's directory that hides accepts, or nil if there is no such block.
func NewMask(t Trailer, extents []Extent, hides func(Block) bool) *Mask {
	m, o := &Mask{trailer: t}, Parsed{Trailer: t, extents: extents}
	for block := range o.All() {
		if hides(block) {
			m.hidden[block.Index/64] |= 1 << (block.Index % 64)
		}
	}
	if m.hidden == [len(m.hidden)]uint64{} {
		return nil
	}
	return m
}

func (m *Mask) hides(index int) bool { return m.hidden[index/64]&(1<<(index%64)) != 0 }

// Apply masks p, which has the object's bytes from off on. It reads the object's front if it needs that.
func (m *Mask) Apply(p []byte, off int64, object io.ReaderAt) error {
	if m == nil {
		return nil
	}
	t, blocks := &m.trailer, int(m.trailer.Blocks)
	frontSize := int64(FrontSize(t.Version, t.Kind, blocks))
	o, first, end := Parsed{Trailer: *t}, 0, blocks
	if t.Version == CompressedVersion || off < frontSize {
		b := make([]byte, frontSize)
		if err := readAt(object, b, 0); err != nil {
			return err
		}
		o.front = DecodeFrontOf(b, t.Version, t.Kind, blocks)
	} else { // the usual read, of a few blocks
		size := BlockBytes(t.Version)
		first, end = int((off-frontSize)/size), int(min(int64(blocks), (off+int64(len(p))-frontSize+size-1)/size))
		if t.Version != Version1 {
			o.front = &Front{}
		}
	}
	for index := first; index < end; index++ {
		if m.hides(index) {
			o.blank(p, off, index, off < frontSize)
		}
	}
	return nil
}

// blank masks one block in p, which has the object's bytes from off on. inFront says that p begins in the front.
func (o *Parsed) blank(p []byte, off int64, index int, inFront bool) {
	var zeroes [StoredBlock]byte
	ref := SegmentRef(o.Number.Number, index)
	if o.front == nil {
		sealBlock(zeroes[:], ref)
	} else if o.front.Refs != nil {
		ref = o.front.Refs[index]
	}
	begin, end := o.rangeOf(Block{Index: index})
	overlay(p, off, zeroes[:end-begin], begin)
	if inFront {
		sum := SumOfStored(zeroes[:end-begin], ref)
		overlay(p, off, binary.LittleEndian.AppendUint32(nil, sum), int64(index)*sumSize)
	}
}

// overlay copies b, which belongs at an offset of an object, into p, which has that object's bytes from off on.
func overlay(p []byte, off int64, b []byte, at int64) {
	if from := max(off, at); from < min(off+int64(len(p)), at+int64(len(b))) {
		copy(p[from-off:], b[from-at:])
	}
}

// IsMasked reports whether the stored bytes of a compressed block are what a mask leaves. They can't be expanded.
func IsMasked(stored []byte) bool {
	return len(stored) < BlockSize && !slices.ContainsFunc(stored, func(c byte) bool { return c != 0 })
}
