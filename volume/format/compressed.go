package format

import (
	"encoding/binary"

	"github.com/gravenio/graven/pmemlog/crc32c"
)

// # Compressed objects
//
// An object of kind m may store each block in fewer than BlockSize bytes. Its blocks then follow each other without
// gaps, and its front says where each block ends. A block of BlockSize bytes is not compressed.
//
// The front contains ends instead of lengths, because a damaged length would displace all later blocks. A damaged end
// affects only the two blocks that meet there. Checksums cover the stored bytes, so this package and the agents never
// decompress a block.

// CompressedVersion is the version of such an object.
const CompressedVersion = 4

// SumOfStored is [Sum] for a block of any length, as an object stores it.
func SumOfStored(stored []byte, ref Ref) uint32 {
	var r [8]byte
	binary.LittleEndian.PutUint64(r[:], uint64(ref))
	return crc32c.Update(crc32c.Checksum(r[:]), stored)
}

// Span returns where n blocks begin and end, in bytes after the front. It returns false if the front is so damaged that
// these blocks would be empty, or longer than uncompressed blocks. The caller compares end with the object's size.
func (f *Front) Span(index, n int) (begin, end int64, ok bool) {
	if f.Ends == nil {
		return int64(index) * BlockSize, int64(index+n) * BlockSize, true
	}
	if index > 0 {
		begin = int64(f.Ends[index-1])
	}
	end = int64(f.Ends[index+n-1])
	return begin, end, end-begin >= int64(n) && end-begin <= int64(n)*BlockSize
}

// MoveStored is [Builder.Move] for a compressed object, with the 1 to BlockSize bytes that it is to store.
func (b *Builder) MoveStored(place uint64, ref Ref, stored []byte, sum uint32) {
	b.buf = append(b.buf, stored...)
	if b.trailer.Version == CompressedVersion {
		b.front.Ends = append(b.front.Ends, uint32(len(b.buf)-b.room))
	}
	b.front.Sums, b.front.Refs = append(b.front.Sums, sum), append(b.front.Refs, ref)
	b.added(place, ref)
}

// Pages returns how many pages of BlockSize bytes the blocks take so far.
func (b *Builder) Pages() int { return (len(b.buf) - b.room + BlockSize - 1) / BlockSize }

// padBlocks fills the last page of a compressed object's blocks with zeroes, so that O_DIRECT can read each block.
func (b *Builder) padBlocks() {
	b.trailer.Content = uint64(b.Pages()) * BlockSize
	b.buf = append(b.buf, make([]byte, b.room+int(b.trailer.Content)-len(b.buf))...)
}

// hasValidContent reports whether the trailer of a compressed object has a possible size of its blocks.
func (t *Trailer) hasValidContent() bool {
	return t.Content%BlockSize == 0 && t.Content >= uint64(t.Blocks) && t.Content <= uint64(t.Blocks)*BlockSize
}

// In a checkpoint with compressed or examined objects, each entry of the table has another u16.
const (
	formSize     = 2
	formExamined = 1 << 15
)

func (o *Object) form() uint16 {
	if o.Examined {
		return o.Pages | formExamined
	}
	return o.Pages
}

// setForm reports whether the form is possible for the entry.
func (o *Object) setForm(form uint16) bool {
	o.Pages, o.Examined = form&^formExamined, form&formExamined != 0
	if o.Pages == 0 {
		return true
	}
	o.Version = CompressedVersion
	return o.Merged && o.Pages <= o.Blocks
}

// LeastSize returns the size of the entry's object without its directory, whose length no checkpoint contains.
func (o *Object) LeastSize() int64 {
	return LeastSize(uint32(o.Version), o.Kind(), int(o.Blocks), int(o.Pages))
}

// LeastSize returns the size of an object without its directory. pages counts only for a compressed object.
func LeastSize(version uint32, kind Kind, blocks, pages int) int64 {
	if version != CompressedVersion {
		pages = blocks
	}
	return BlockOffset(version, kind, blocks, pages) + TrailerSize
}

// HasForms reports whether the checkpoint has compressed or examined objects.
func (c *Checkpoint) HasForms() bool {
	for i := range c.Objects {
		if c.Objects[i].form() != 0 {
			return true
		}
	}
	return false
}
