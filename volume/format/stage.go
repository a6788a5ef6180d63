package format

import (
	"encoding/binary"
	"fmt"
	"math/bits"
	"slices"
	"sync"

	"github.com/gravenio/graven/pmemlog/crc32c"
)

const (
	stagedFixed = 28

	linkVersion = 2 // of the recipe that is a Link
	linkFixed   = 32

	// MaxStageBlocks is the maximum size of a stage, in blocks: the front and the blocks of a segment.
	MaxStageBlocks = MaxBlocks*sumSize/BlockSize + MaxBlocks
	// MaxLink is the maximum size of a [Link], in bytes.
	MaxLink = linkFixed + MaxStageBlocks*BlockSize + MaxTail
)

// Staged is the payload of a staged write. It says where a stage has the data:
//
//	0   the stage's number, epoch and nonce, u64 each
//	24  u32  where the data begin in the stage, in blocks
//	28  u32  CRC32C of each block
type Staged struct {
	Stage Number
	Block uint32
	CRCs  []uint32
}

// Encode returns the payload of the log record.
func (s *Staged) Encode() []byte {
	b := make([]byte, stagedFixed, stagedSize(uint64(len(s.CRCs))))
	putNumber(b, s.Stage)
	binary.LittleEndian.PutUint32(b[24:], s.Block)
	return appendCRCs(b, s.CRCs)
}

func stagedSize(blocks uint64) uint64 { return stagedFixed + blocks*sumSize }

func appendCRCs(b []byte, crcs []uint32) []byte {
	for _, crc := range crcs {
		b = binary.LittleEndian.AppendUint32(b, crc)
	}
	return b
}

// DecodeStaged reads the payload of a staged write of so many blocks.
func DecodeStaged(b []byte, blocks uint64) (*Staged, error) {
	if blocks > MaxBlocks || uint64(len(b)) != stagedSize(blocks) {
		return nil, fmt.Errorf("%w: a staged write of %d blocks in %d bytes", ErrCorrupt, blocks, len(b))
	}
	s := &Staged{Stage: number(b), Block: binary.LittleEndian.Uint32(b[24:]), CRCs: DecodeFront(b[stagedFixed:], KindStage, int(blocks)).Sums}
	if uint64(s.Block)+blocks > MaxStageBlocks {
		return nil, fmt.Errorf("%w: a staged write of %d blocks from block %d on", ErrCorrupt, blocks, s.Block)
	}
	return s, nil
}

// BlockCRCs appends the CRC32C of each block of data. All other checksums of staged data follow from these, so each host reads the data once.
func BlockCRCs(to []uint32, data []byte) []uint32 {
	for one := range slices.Chunk(data, BlockSize) {
		to = append(to, crc32c.Checksum(one))
	}
	return to
}

// SumOfBlocks returns the checksum with which staged data are sent: the CRC32C of their [BlockCRCs], as u32 each.
func SumOfBlocks(crcs []uint32) uint32 {
	return crc32c.Checksum(appendCRCs(make([]byte, 0, len(crcs)*sumSize), crcs))
}

// refEffects has what the reference 0 changes in the checksum of a block, and what each of its bits changes besides; read-only.
var refEffects = sync.OnceValues(func() (ofZero uint32, ofBit *[64]uint32) {
	zeroes := make([]byte, BlockSize)
	ofBit = new([64]uint32)
	for i := range ofBit {
		ofBit[i] = Sum(zeroes, 1<<i) ^ Sum(zeroes, 0)
	}
	return Sum(zeroes, 0) ^ crc32c.Checksum(zeroes), ofBit
})

// sumFromCRC returns [Sum] from the CRC32C of the block's content. A CRC is linear.
func sumFromCRC(crc uint32, ref Ref) uint32 {
	sum, ofBit := refEffects()
	for left := uint64(ref); left != 0; left &= left - 1 {
		sum ^= ofBit[bits.TrailingZeros64(left)]
	}
	return sum ^ crc
}

// AddInPlace is [Builder.Add] for a block of an unordered segment that the builder's buffer already has, with its CRC32C.
// The buffer has its first block after the front of a full segment.
func (b *Builder) AddInPlace(place uint64, crc uint32) {
	ref := b.ref()
	b.buf, b.front.Sums = b.buf[:len(b.buf)+BlockSize], append(b.front.Sums, sumFromCRC(crc, ref))
	b.added(place, ref)
}

// Link is the recipe of a segment whose first blocks are in their place in a stage:
//
//	0   u32  version, 2
//	4   u32  number of these blocks
//	8   the stage's number, epoch and nonce, u64 each
//	32  what the object has before these blocks
//	    what it has after them
type Link struct {
	Trailer
	Stage       Name
	Staged      int // blocks
	Front, Rest []byte
}

// EncodeLink returns the recipe of a segment with so many blocks, of which a stage has the first ones.
func EncodeLink(object []byte, blocks int, stage Number, staged int) []byte {
	front := FrontSize(Version2, KindSegment, blocks)
	b := make([]byte, linkFixed, linkFixed+len(object)-staged*BlockSize)
	binary.LittleEndian.PutUint32(b, linkVersion)
	binary.LittleEndian.PutUint32(b[4:], uint32(staged))
	putNumber(b[8:], stage)
	return append(append(b, object[:front]...), object[front+staged*BlockSize:]...)
}

// StageOf returns the stage that the recipe of a volume's segment names. It returns false unless the recipe is a [Link].
func StageOf(recipe []byte, volume ID) (Name, bool) {
	if len(recipe) < linkFixed || binary.LittleEndian.Uint32(recipe) != linkVersion {
		return Name{}, false
	}
	return Name{Volume: volume, Kind: KindStage, Number: number(recipe[8:])}, true
}

// DecodeLink reads the recipe of the segment with this name. It keeps b.
func DecodeLink(b []byte, name Name) (*Link, error) {
	stage, ok := StageOf(b, name.Volume)
	if !ok || name.Kind != KindSegment || stage.Term != name.Term {
		return nil, fmt.Errorf("%w: %s has no stage in a recipe of %d bytes", ErrCorrupt, name, len(b))
	}
	staged, b := binary.LittleEndian.Uint32(b[4:]), b[linkFixed:]
	t, _, err := DecodeTail(b, name)
	if err != nil {
		return nil, err
	}
	if t.Version != Version2 || staged > t.Blocks || t.Size() != int64(len(b))+int64(staged)*BlockSize {
		return nil, fmt.Errorf("%w: the recipe of %s has %d staged blocks and %d other bytes", ErrCorrupt, name, staged, len(b))
	}
	front := FrontSize(Version2, KindSegment, int(t.Blocks))
	return &Link{Trailer: t, Stage: stage, Staged: int(staged), Front: b[:front], Rest: b[front:]}, nil
}

// Verify checks the segment's blocks. staged has the [BlockCRCs] of those in the stage.
func (l *Link) Verify(staged []uint32) error {
	for i, want := range DecodeFront(l.Front, KindSegment, int(l.Blocks)).Sums {
		ref := SegmentRef(l.Number.Number, i)
		var sum uint32
		if i < l.Staged {
			sum = sumFromCRC(staged[i], ref)
		} else {
			sum = Sum(l.Rest[(i-l.Staged)*BlockSize:], ref)
		}
		if sum != want {
			return fmt.Errorf("%w: block %d of object %s", ErrCorrupt, i, l.Name)
		}
	}
	return nil
}
