package format

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/gravenio/graven/pmemlog/crc32c"
)

const (
	checkpointFixed = 64
	checkpointMore  = 32 // of version 2
	entrySize       = 24
	authorSize      = 32

	// In the count of an entry's blocks, since version 2.
	entryMerged  = 1 << 15
	entryVersion = 1 << 14 // the object is of version 2

	flagShares  = 1  // see Checkpoint.Shares
	flagShort   = 2  // runs of references are written as two words; see runs.go
	flagMapOnly = 4  // see Checkpoint.MapOnly
	flagHasMaps = 8  // it lists a map-only snapshot
	flagKeys    = 16 // see Checkpoint.Keys
	flagForms   = 32 // see Object.Pages and Object.Examined

	// PageRefs is the number of references in a page of the map.
	PageRefs = BlockSize / 8
)

// Page is a page of the map: a reference for each of PageRefs consecutive blocks of the disk.
type Page [PageRefs]Ref

// Encode writes the page into b, which is BlockSize long.
func (p *Page) Encode(b []byte) {
	for i, r := range p {
		binary.LittleEndian.PutUint64(b[i*8:], uint64(r))
	}
}

// Decode reads the page from b, which is BlockSize long.
func (p *Page) Decode(b []byte) error {
	for i := range p {
		p[i] = Ref(binary.LittleEndian.Uint64(b[i*8:]))
		if !p[i].check(KindSegment) {
			return fmt.Errorf("%w: map page with reference %v", ErrCorrupt, p[i])
		}
	}
	return nil
}

// Checkpoint is the top of the map, and the table of the objects that the map needs. Its content is
//
//	0    u64  size of the disk in bytes
//	8    i64  time, in milliseconds since 1970
//	16   u64  the last segment that it includes
//	24   u64  upto: it includes all log records below this LSN
//	32   u64  references to pages; in a short one, the words that they take
//	40   u64  objects
//	48   u32  authors
//	52   u32  snapshots; zero in version 1
//	56   u64  the highest number of an object of kind p or m; zero in version 1
//	64   in version 2 only: epoch and nonce of the last segment, u64 each, u64 blocks of the disk that hold data if the objects don't say it,
//	     and u64 flags: 1 if it names objects of other volumes, 2 if it is short, 4 if it is map-only, 8 if it lists a map-only snapshot
//	     the references, u64 each. In a short one, a number of 2 or more without bit 63 is the length of a run that begins with the
//	     reference before it: all holes, all lost, or consecutive pages of one object
//	     the objects: u64 reference of the first block, u64 number in its name, u32 author, u16 blocks,
//	     u16 blocks alive. In version 2, bit 14 of blocks is set for an object of version 2, and bit 15 for one of kind m
//	     with the flag 32: a u16 for each object, with its pages if it is compressed, and bit 15 if it was examined
//	     the authors: UUID of the volume, u64 epoch, u64 nonce
//	     with the flag 16: the keys, see [Keys]
//	     the snapshots, see [Snapshot]
type Checkpoint struct {
	Size        uint64
	Time        int64
	LastSegment uint64
	Upto        uint64
	LastObject  uint64   // the highest number that an object of kind p or m ever had; zero in version 1
	LastTerm    Term     // in which the last segment was written; zero in version 1
	Pages       []Ref    // one for each PageRefs blocks of the disk
	Objects     []Object // in the order of First
	Authors     []Author
	Snapshots   []Snapshot // in the order of At
	Used        uint64     // blocks of the disk that hold data; 0 if the table says so, which it does without snapshots and clones
	// Shares says that some objects are those of other volumes, from which this one was cloned.
	Shares bool
	// MapOnly says that it has only the map of a snapshot, and no objects, authors or snapshots.
	MapOnly bool
	// Keys is nil unless the volume is encrypted.
	Keys *Keys

	words      int  // that the references take; see CountRuns
	isVersion1 bool // it was decoded from version 1, whose header is shorter
}

// Author is a writer of objects: a volume in a term.
type Author struct {
	Volume ID
	Term
}

// Object is an entry of the object table: it says where the blocks with the references from First on
// are.
type Object struct {
	First   Ref    // of its first block
	Number  uint64 // in its name
	Author  uint32 // index in the table of authors
	Blocks  uint16
	Alive   uint16 // how many of them the map refers to; a hint
	Merged  bool   // it is of kind m, and has the blocks that are left of all segments up to the next entry
	Version uint8  // of the object
	// Pages is how many times BlockSize bytes the blocks take if the object has CompressedVersion, and otherwise 0.
	Pages uint16
	// Examined says that compressing the object, or compressing it again, would save too little.
	Examined bool
}

// Kind returns the kind of the object.
func (o *Object) Kind() Kind {
	if o.Merged {
		return KindMerged
	}
	return o.First.Kind()
}

func (o *Object) count() uint16 {
	n := o.Blocks
	if o.Merged {
		n |= entryMerged
	}
	if o.Version >= Version2 {
		n |= entryVersion
	}
	return n
}

// Bytes returns the size of the checkpoint's object. For a decoded checkpoint, that is the size of the stored object,
// whatever its encoding.
func (c *Checkpoint) Bytes() int64 {
	n := checkpointFixed + c.words*8 + len(c.Objects)*entrySize + len(c.Authors)*authorSize + c.Keys.bytes()
	if !c.isVersion1 {
		n += checkpointMore
	}
	if c.HasForms() {
		n += len(c.Objects) * formSize
	}
	for i := range c.Snapshots {
		n += c.Snapshots[i].bytes()
	}
	return int64(n + TrailerSize)
}

// Memory returns about how many bytes the checkpoint takes in memory.
func (c *Checkpoint) Memory() uint64 { return uint64(len(c.Pages)*8 + len(c.Objects)*32) }

// Encode returns the bytes of the checkpoint's object, which is short and has version 2.
func (c *Checkpoint) Encode(t Trailer) []byte {
	le := binary.LittleEndian
	b := make([]byte, checkpointFixed, c.Bytes())
	le.PutUint64(b, c.Size)
	le.PutUint64(b[8:], uint64(c.Time))
	le.PutUint64(b[16:], c.LastSegment)
	le.PutUint64(b[24:], c.Upto)
	le.PutUint64(b[40:], uint64(len(c.Objects)))
	le.PutUint32(b[48:], uint32(len(c.Authors)))
	le.PutUint32(b[52:], uint32(len(c.Snapshots)))
	le.PutUint64(b[56:], c.LastObject)
	b = le.AppendUint64(b, c.LastTerm.Epoch)
	b = le.AppendUint64(b, c.LastTerm.Nonce)
	b = le.AppendUint64(b, c.Used)
	b = le.AppendUint64(b, c.flags())
	fixed := len(b)
	b = c.appendRefs(b)
	le.PutUint64(b[32:], uint64(len(b)-fixed)/8)
	for _, o := range c.Objects {
		b = le.AppendUint64(b, uint64(o.First))
		b = le.AppendUint64(b, o.Number)
		b = le.AppendUint32(b, o.Author)
		b = le.AppendUint16(b, o.count())
		b = le.AppendUint16(b, o.Alive)
	}
	if c.HasForms() {
		for i := range c.Objects {
			b = le.AppendUint16(b, c.Objects[i].form())
		}
	}
	for _, a := range c.Authors {
		b = append(b, a.Volume[:]...)
		b = le.AppendUint64(b, a.Epoch)
		b = le.AppendUint64(b, a.Nonce)
	}
	b = c.Keys.append(b)
	for i := range c.Snapshots {
		b = c.Snapshots[i].append(b)
	}
	t.Version, t.Blocks, t.Extents, t.Content = Version2, 0, 0, uint64(len(b))
	return appendTrailer(b, &t, crc32c.Checksum(b))
}

func (c *Checkpoint) flags() uint64 {
	flags := uint64(flagShort)
	if c.Shares {
		flags |= flagShares
	}
	if c.Keys != nil {
		flags |= flagKeys
	}
	if c.HasForms() {
		flags |= flagForms
	}
	if c.MapOnly {
		flags |= flagMapOnly
	}
	if slices.ContainsFunc(c.Snapshots, func(s Snapshot) bool { return s.MapOnly }) {
		flags |= flagHasMaps
	}
	return flags
}

func decodeObject(b []byte, version uint32) Object {
	le := binary.LittleEndian
	o := Object{First: Ref(le.Uint64(b)), Number: le.Uint64(b[8:]), Author: le.Uint32(b[16:]), Blocks: le.Uint16(b[20:]), Alive: le.Uint16(b[22:]), Version: Version1}
	if version == Version2 {
		if o.Merged = o.Blocks&entryMerged != 0; o.Blocks&entryVersion != 0 {
			o.Version = Version2
		}
		o.Blocks &^= entryMerged | entryVersion
	}
	return o
}

// PagesOf returns the number of map pages of a disk of this size.
func PagesOf(size uint64) uint64 {
	return (size/BlockSize + PageRefs - 1) / PageRefs
}

// DecodeMap is [DecodeCheckpoint] for the checkpoint of a snapshot, which may be map-only.
func DecodeMap(b []byte, want Name) (*Checkpoint, error) {
	t, sum, err := decodeTrailer(b, want)
	if err != nil {
		return nil, err
	}
	bad := func(what string) (*Checkpoint, error) {
		return nil, fmt.Errorf("%w: %s of checkpoint %s", ErrCorrupt, what, want)
	}
	b = b[:len(b)-TrailerSize]
	if len(b) < checkpointFixed || t.Content != uint64(len(b)) || crc32c.Checksum(b) != sum {
		return bad("content")
	}
	le := binary.LittleEndian
	c := &Checkpoint{
		Size: le.Uint64(b), Time: int64(le.Uint64(b[8:])), LastSegment: le.Uint64(b[16:]), Upto: le.Uint64(b[24:]),
		isVersion1: t.Version == Version1,
	}
	pages, objects, authors, snapshots := le.Uint64(b[32:]), le.Uint64(b[40:]), uint64(le.Uint32(b[48:])), uint64(le.Uint32(b[52:]))
	fixed, newer, isShort, hasKeys, forms := checkpointFixed, false, false, false, uint64(0)
	if c.LastObject = le.Uint64(b[56:]); c.isVersion1 {
		newer = snapshots != 0 || c.LastObject != 0
	} else {
		if fixed += checkpointMore; len(b) < fixed {
			return bad("header")
		}
		c.LastTerm = Term{le.Uint64(b[64:]), le.Uint64(b[72:])}
		flags := le.Uint64(b[88:])
		c.Used, c.Shares, c.MapOnly = le.Uint64(b[80:]), flags&flagShares != 0, flags&flagMapOnly != 0
		newer = flags&^(flagShares|flagShort|flagMapOnly|flagHasMaps|flagKeys|flagForms) != 0
		isShort, hasKeys = flags&flagShort != 0, flags&flagKeys != 0
		if flags&flagForms != 0 {
			forms = objects
		}
	}
	if newer {
		return nil, fmt.Errorf("%w: checkpoint %s", ErrVersion, want)
	}
	left := uint64(len(b) - fixed)
	if !isSize(c.Size) || pages > PagesOf(c.Size) || (pages < PagesOf(c.Size) && !isShort) ||
		c.LastSegment > MaxNumber {
		return bad("header")
	}
	if objects > left/entrySize || authors > left/authorSize || snapshots > MaxSnapshots {
		return bad("length")
	}
	end := pages*8 + objects*entrySize + forms*formSize + authors*authorSize + snapshots*snapshotSize
	if end > left || end < left && snapshots == 0 && !hasKeys {
		return bad("length")
	}
	b = b[fixed:]
	if !c.decodeRefs(b[:pages*8], isShort) {
		return bad("reference to a page")
	}
	b = b[pages*8:]
	c.Objects = make([]Object, objects)
	for i := range c.Objects {
		p := b[i*entrySize:]
		o := decodeObject(p, t.Version)
		if !o.First.Stored() || o.First.Number() == 0 || uint64(o.Author) >= authors || o.Blocks > MaxBlocks || o.Merged && (o.First.Kind() != KindSegment || o.Version < Version2) || i > 0 && o.First <= c.Objects[i-1].First {
			return bad("object table")
		}
		c.Objects[i] = o
	}
	b = b[objects*entrySize:]
	for i := range forms {
		if !c.Objects[i].setForm(le.Uint16(b[i*formSize:])) {
			return bad("form of an object")
		}
	}
	b = b[forms*formSize:]
	for i := range authors {
		p := b[i*authorSize:]
		c.Authors = append(c.Authors, Author{ID(p), Term{le.Uint64(p[16:]), le.Uint64(p[24:])}})
	}
	if b = b[authors*authorSize:]; hasKeys {
		if c.Keys = decodeKeys(b); c.Keys == nil {
			return bad("keys")
		}
	}
	if err := c.decodeSnapshots(b[c.Keys.bytes():], snapshots, want); err != nil {
		return nil, err
	}
	return c, nil
}

func (c *Checkpoint) decodeSnapshots(b []byte, snapshots uint64, want Name) error {
	if snapshots > 0 {
		c.Snapshots = make([]Snapshot, 0, snapshots)
	}
	for ; snapshots > 0; snapshots-- {
		s, err := decodeSnapshot(b)
		if n := len(c.Snapshots); err == nil && n > 0 && s.At <= c.Snapshots[n-1].At {
			err = ErrCorrupt
		}
		if err != nil {
			return fmt.Errorf("%w: snapshots of checkpoint %s", err, want)
		}
		c.Snapshots, b = append(c.Snapshots, s), b[s.bytes():]
	}
	if len(b) > 0 {
		return fmt.Errorf("%w: %d bytes behind checkpoint %s", ErrCorrupt, len(b), want)
	}
	return nil
}
