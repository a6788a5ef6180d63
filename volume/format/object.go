package format

import (
	"encoding/binary"
	"fmt"

	"github.com/gravenio/graven/pmemlog/crc32c"
)

// Versions of a volume, its heads, checkpoints and other objects. Volumes are written in version 3, in which
// checkpoints and ordinary objects have the encoding of version 2.
const (
	Version1 = 1 // each block of an object is followed by its checksum, and nothing is merged
	Version2 = 2 // blocks begin on page boundaries, with their checksums together before them
	Version3 = 3 // large writes may be staged; see Staged and Trailer.Unordered
)

const (
	// StoredBlock is the size of a block with its checksum in an object of version 1.
	StoredBlock = BlockSize + 8
	// MaxExtents is the maximum number of extents in an object.
	MaxExtents = 4096
	// TrailerSize is the size of an object's trailer.
	TrailerSize = 192
	// MaxTail is the maximum size of a directory and a trailer.
	MaxTail = MaxExtents*extentSize + TrailerSize

	extentSize   = 24
	noIndex      = 1<<32 - 1
	trailerMagic = 0x4a424f4e45565247 // "GRVENOBJ"
	trailerCRC   = TrailerSize - 4
)

// Extent says which blocks an object holds for consecutive places.
type Extent struct {
	Place  uint64 // a block of the disk, or the number of a map page
	Ref    Ref    // of the first block; Hole if the places read as zeroes
	Blocks uint32
	Index  uint32 // of the first block in the object; 0 for zeroes
}

// End returns the place after the extent.
func (e Extent) End() uint64 { return e.Place + uint64(e.Blocks) }

// Trailer describes an object. It is in the object's last bytes:
//
//	0    u64  magic "GRVENOBJ"
//	8    u32  version
//	12   u32  kind
//	16   the volume's UUID
//	32   number, epoch and nonce, u64 each
//	56   number, epoch and nonce of the object of its kind before it; zeroes for the first
//	80   u64  LSN of the first record in it
//	88   u64  LSN after the last record in it
//	96   u32  blocks
//	100  u32  extents
//	104  u64  length of a checkpoint's content, or of a compressed object's blocks with their padding, in bytes
//	112  u8   1 in a segment with encrypted blocks
//	184  u32  CRC32C of the directory, or of a checkpoint's content
//	188  u32  CRC32C of the trailer up to here
type Trailer struct {
	Name
	Version    uint32
	Before     Number
	First, End uint64
	Content    uint64 // length of a checkpoint's content, or of compressed blocks with their padding, in bytes
	Blocks     uint32
	Extents    uint32
	// Unordered is stored as version 3, and Version is 2 then. The places of the segment's extents are in any
	// order. Where they overlap, the later extent counts.
	Unordered bool
	// Encrypted marks a segment that is of no use without the keys in a checkpoint.
	Encrypted bool
}

// Size returns the size of the whole object, in bytes.
func (t *Trailer) Size() int64 {
	size := int64(FrontSize(t.Version, t.Kind, int(t.Blocks))) + t.blockBytes() + int64(t.Extents)*extentSize
	if t.Version != CompressedVersion {
		size += int64(t.Content)
	}
	return size + TrailerSize
}

// blockBytes returns the length of all blocks together.
func (t *Trailer) blockBytes() int64 {
	if t.Version == CompressedVersion {
		return int64(t.Content)
	}
	return int64(t.Blocks) * BlockBytes(t.Version)
}

// sealBlock writes the checksum behind the content in b, which is StoredBlock long.
func sealBlock(b []byte, ref Ref) {
	binary.LittleEndian.PutUint32(b[BlockSize:], Sum(b, ref))
	clear(b[BlockSize+4 : StoredBlock])
}

// OpenBlock returns the content of a block, which is StoredBlock long, if the checksum says that it
// is the one with this reference.
func OpenBlock(b []byte, ref Ref) ([]byte, error) {
	if len(b) < StoredBlock || binary.LittleEndian.Uint32(b[BlockSize:]) != Sum(b, ref) {
		return nil, fmt.Errorf("%w: block %v", ErrCorrupt, ref)
	}
	return b[:BlockSize:BlockSize], nil
}

// StoredSum returns the checksum behind the content of a block, which is StoredBlock long.
func StoredSum(b []byte) uint32 { return binary.LittleEndian.Uint32(b[BlockSize:]) }

// Sum returns the checksum of a block's content and reference. It is the same in all versions, and goes with a block that is moved.
func Sum(b []byte, ref Ref) uint32 { return SumOfStored(b[:BlockSize], ref) }

// Builder makes an object of blocks and extents.
type Builder struct {
	trailer Trailer
	buf     []byte
	room    int // at the begin of buf, for the front
	front   Front
	extents []Extent
}

// NewBuilder returns a builder for the named object, which gets version 2 unless t asks for [CompressedVersion]. The
// builder appends to buf, which may be reused when the object is stored.
func NewBuilder(t Trailer, buf []byte) *Builder {
	t.Blocks, t.Extents = 0, 0
	if t.Version != CompressedVersion {
		t.Version = Version2
	}
	room := FrontSize(t.Version, t.Kind, MaxBlocks)
	return &Builder{trailer: t, buf: append(buf[:0], make([]byte, room)...), room: room}
}

// Buffer returns what may be given to the next builder when the object is stored.
func (b *Builder) Buffer() []byte { return b.buf }

// Blocks returns how many blocks the object has.
func (b *Builder) Blocks() int { return int(b.trailer.Blocks) }

// ref returns the reference of the next block.
func (b *Builder) ref() Ref {
	if b.trailer.Kind == KindPages {
		return PageRef(b.trailer.Number.Number, b.Blocks())
	}
	return SegmentRef(b.trailer.Number.Number, b.Blocks())
}

// Add appends a block for a place, which must not be below the places before it unless the segment is unordered, and returns its
// reference. fill writes the BlockSize bytes of its content.
func (b *Builder) Add(place uint64, fill func([]byte) error) (Ref, error) {
	ref, at := b.ref(), len(b.buf)
	if cap(b.buf)-at < BlockSize {
		b.buf = append(make([]byte, 0, max(2*cap(b.buf), 16*BlockSize)), b.buf...)
	}
	p := b.buf[at : at+BlockSize : at+BlockSize]
	if err := fill(p); err != nil {
		return 0, err
	}
	b.buf, b.front.Sums = b.buf[:at+BlockSize], append(b.front.Sums, Sum(p, ref))
	b.added(place, ref)
	return ref, nil
}

// Move appends a block of another object to one of kind m. Its reference must be above those before it. The caller has
// checked its content.
func (b *Builder) Move(place uint64, ref Ref, content []byte, sum uint32) {
	b.MoveStored(place, ref, content[:BlockSize], sum)
}

// AddDamaged appends a block for a place, of which the content is lost: its checksum is wrong.
func (b *Builder) AddDamaged(place uint64) (Ref, error) {
	ref, err := b.Add(place, func(p []byte) error { clear(p); return nil })
	if err == nil {
		b.front.Sums[len(b.front.Sums)-1] ^= 1
	}
	return ref, err
}

// added notes a block in the directory.
func (b *Builder) added(place uint64, ref Ref) {
	if n := len(b.extents); n > 0 && b.extents[n-1].End() == place && b.extents[n-1].last()+1 == ref && ref.Block() > 0 {
		b.extents[n-1].Blocks++
	} else {
		b.extents = append(b.extents, Extent{Place: place, Ref: ref, Blocks: 1, Index: b.trailer.Blocks})
	}
	b.trailer.Blocks++
}

// last returns the reference of the extent's last block.
func (e Extent) last() Ref { return e.Ref.Plus(uint64(e.Blocks) - 1) }

// AddZeroes says that places read as zeroes.
func (b *Builder) AddZeroes(place uint64, blocks uint32) {
	b.extents = append(b.extents, Extent{Place: place, Blocks: blocks})
}

// Finish returns the object's bytes and its directory.
func (b *Builder) Finish() ([]byte, []Extent) {
	if b.Blocks() > MaxBlocks || len(b.extents) > MaxExtents {
		panic(fmt.Sprintf("volume format: an object with %d blocks and %d extents", b.Blocks(), len(b.extents)))
	}
	if b.trailer.Version == CompressedVersion {
		b.padBlocks()
	}
	b.trailer.Extents = uint32(len(b.extents))
	le, from := binary.LittleEndian, len(b.buf)
	for _, e := range b.extents {
		b.buf = le.AppendUint64(b.buf, e.Place)
		b.buf = le.AppendUint64(b.buf, uint64(e.Ref))
		b.buf = le.AppendUint32(b.buf, e.Blocks)
		if e.Ref == Hole {
			e.Index = noIndex
		}
		b.buf = le.AppendUint32(b.buf, e.Index)
	}
	b.buf = appendTrailer(b.buf, &b.trailer, crc32c.Checksum(b.buf[from:]))
	object := b.buf[b.room-FrontSize(b.trailer.Version, b.trailer.Kind, b.Blocks()):]
	b.front.encode(object)
	return object, b.extents
}

func appendTrailer(b []byte, t *Trailer, directory uint32) []byte {
	le, at := binary.LittleEndian, len(b)
	b = append(b, make([]byte, TrailerSize)...)
	p := b[at:]
	le.PutUint64(p, trailerMagic)
	le.PutUint32(p[8:], t.Version)
	if t.Unordered {
		le.PutUint32(p[8:], Version3)
	}
	le.PutUint32(p[12:], uint32(t.Kind))
	copy(p[16:], t.Volume[:])
	putNumber(p[32:], t.Number)
	putNumber(p[56:], t.Before)
	le.PutUint64(p[80:], t.First)
	le.PutUint64(p[88:], t.End)
	le.PutUint32(p[96:], t.Blocks)
	le.PutUint32(p[100:], t.Extents)
	le.PutUint64(p[104:], t.Content)
	if t.Encrypted {
		p[112] = 1
	}
	le.PutUint32(p[184:], directory)
	le.PutUint32(p[trailerCRC:], crc32c.Checksum(p[:trailerCRC]))
	return b
}

// DecodeTail reads trailer and directory from the last bytes of the object with this name. tail must
// hold both: MaxTail bytes, or the whole object if that is shorter.
func DecodeTail(tail []byte, want Name) (Trailer, []Extent, error) {
	t, sum, err := decodeTrailer(tail, want)
	if err != nil {
		return t, nil, err
	}
	end := len(tail) - TrailerSize
	n := int(t.Extents) * extentSize
	merged := want.Kind == KindMerged
	if t.Extents > MaxExtents || t.Blocks > MaxBlocks || n > end || merged && t.Version < Version2 || crc32c.Checksum(tail[end-n:end]) != sum {
		return t, nil, fmt.Errorf("%w: directory of object %s", ErrCorrupt, want)
	}
	if t.Version == CompressedVersion && !t.hasValidContent() {
		return t, nil, fmt.Errorf("%w: object %s has %d blocks in %d bytes", ErrCorrupt, want, t.Blocks, t.Content)
	}
	extents := make([]Extent, t.Extents)
	le, place, index := binary.LittleEndian, uint64(0), uint32(0)
	after := Damaged + 1
	for i := range extents {
		p := tail[end-n+i*extentSize:]
		e := Extent{Place: le.Uint64(p), Ref: Ref(le.Uint64(p[8:])), Blocks: le.Uint32(p[16:]), Index: le.Uint32(p[20:])}
		ok := e.Blocks > 0 && (merged || t.Unordered || e.Place >= place) && e.End() > e.Place && e.End() <= MaxSize/BlockSize
		if merged {
			ok = ok && e.Ref >= after && int(e.Blocks) <= MaxBlocks-e.Ref.Block() && e.Ref.check(KindSegment)
			after = e.Ref + Ref(e.Blocks)
		}
		if e.Ref == Hole {
			ok = ok && e.Index == noIndex
			e.Index = 0
		} else {
			ok = ok && e.Ref.Stored() && e.Index == index && e.Blocks <= t.Blocks-index
			index += e.Blocks
		}
		if !ok {
			return t, nil, fmt.Errorf("%w: extent %d of object %s", ErrCorrupt, i, want)
		}
		extents[i], place = e, e.End()
	}
	if index != t.Blocks {
		return t, nil, fmt.Errorf("%w: object %s has %d blocks, its directory %d", ErrCorrupt, want, t.Blocks, index)
	}
	return t, extents, nil
}

// isVersionOf reports whether an object of a kind may have a version.
func isVersionOf(kind Kind, version uint32) bool {
	switch version {
	case Version3:
		return kind == KindSegment
	case CompressedVersion:
		return kind == KindMerged
	}
	return version == Version1 || version == Version2
}

func decodeTrailer(tail []byte, want Name) (t Trailer, directory uint32, err error) {
	le := binary.LittleEndian
	if len(tail) < TrailerSize {
		return t, 0, fmt.Errorf("%w: object %s has %d bytes", ErrCorrupt, want, len(tail))
	}
	p := tail[len(tail)-TrailerSize:]
	if le.Uint64(p) != trailerMagic || le.Uint32(p[trailerCRC:]) != crc32c.Checksum(p[:trailerCRC]) {
		return t, 0, fmt.Errorf("%w: trailer of object %s", ErrCorrupt, want)
	}
	version := le.Uint32(p[8:])
	if !isVersionOf(want.Kind, version) {
		return t, 0, fmt.Errorf("%w: object %s has version %d", ErrVersion, want, version)
	}
	t = Trailer{
		Version: version, Unordered: version == Version3, Encrypted: p[112] != 0,
		Name:   Name{Volume: ID(p[16:32]), Kind: Kind(le.Uint32(p[12:])), Number: number(p[32:])},
		Before: number(p[56:]), First: le.Uint64(p[80:]), End: le.Uint64(p[88:]),
		Blocks: le.Uint32(p[96:]), Extents: le.Uint32(p[100:]), Content: le.Uint64(p[104:]),
	}
	if t.Unordered {
		t.Version = Version2
	}
	if t.Name != want {
		return t, 0, fmt.Errorf("%w: object %s says that it is %s", ErrCorrupt, want, t.Name)
	}
	if int64(t.Content) < 0 { // it would make up for blocks that the object lacks
		return t, 0, fmt.Errorf("%w: object %s claims a content of %d bytes", ErrCorrupt, want, t.Content)
	}
	return t, le.Uint32(p[184:]), nil
}
