package format

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/test/golden"

	"github.com/gravenio/graven/pmemlog/crc32c"
)

var (
	volume = ID{0xf0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15}
	term   = Term{Epoch: 3, Nonce: 0xabcdef}
)

func TestChange(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		Change
		payload uint32
	}{
		{Change{OpWrite, 4096, 8192}, 8192},
		{Change{OpZero, 0, 1<<32 - 4096}, 0},
		{Change{OpWrite, MaxSize - 4096, 4096}, 4096},
		{Change{Op: OpHead}, 100},
		{Change{Op: OpSnapshot}, 40},
	} {
		if got, err := DecodeChange(c.Encode(), c.payload); err != nil || got != c.Change {
			t.Errorf("%+v: %+v, %v", c, got, err)
		}
	}
	for _, c := range []struct {
		Change
		payload uint32
		want    error
	}{
		{Change{OpWrite, 4096, 8192}, 4096, ErrCorrupt},
		{Change{OpWrite, 1, 4096}, 4096, ErrCorrupt},
		{Change{OpWrite, 0, 0}, 0, ErrCorrupt},
		{Change{OpWrite, MaxSize, 4096}, 4096, ErrCorrupt},
		{Change{OpZero, 1<<64 - 4096, 8192}, 0, ErrCorrupt},
		{Change{OpZero, 0, 4096}, 4096, ErrCorrupt},
		{Change{OpHead, 0, 4096}, 0, ErrCorrupt},
		{Change{OpSnapshot, 0, 4096}, 0, ErrCorrupt},
		{Change{7, 0, 4096}, 4096, ErrVersion},
	} {
		if got, err := DecodeChange(c.Encode(), c.payload); !errors.Is(err, c.want) {
			t.Errorf("%+v: %+v, %v; want %v", c, got, err, c.want)
		}
	}
}

func someHead() *Head {
	return &Head{
		Version: 1, Size: 1 << 30, Upto: 640, LastSegment: 9, Checkpoint: Number{2, term}, Stores: []ID{{7}},
		Writers: []Writer{{5, Term{1, 11}}, {8, term}},
	}
}

func someHead2() *Head {
	h := someHead()
	h.Version, h.LastTerm = Version3, term
	return h
}

// someHead3 has changes of snapshots.
func someHead3() *Head {
	h := someHead2()
	h.Records = []SnapshotRecord{{someSnapshotChange(), 128, 5}, {SnapshotChange{ID: ID{8}, Delete: true, Time: 7}, 640, 9}}
	return h
}

func someSnapshotChange() SnapshotChange {
	return SnapshotChange{ID: ID{7, 8, 9}, Name: "Monday_2026-12-21T07:00:00+01:00", Time: 1766300400000, Size: 1 << 30}
}

func TestHead(t *testing.T) {
	t.Parallel()
	for _, h := range []*Head{someHead2(), someHead3()} {
		testHead(t, h)
	}
}

func testHead(t *testing.T, h *Head) {
	t.Helper()
	b := h.Encode()
	if got, err := DecodeHead(b); err != nil || !reflect.DeepEqual(got, h) {
		t.Errorf("%+v, %v; want %+v", got, err, h)
	}
	for segment, want := range map[uint64]Term{5: {1, 11}, 7: {1, 11}, 8: term, 9: term} {
		if got, ok := h.TermOf(segment); !ok || got != want {
			t.Errorf("segment %d: %+v, %v", segment, got, ok)
		}
	}
	for _, segment := range []uint64{4, 10} {
		if got, ok := h.TermOf(segment); ok {
			t.Errorf("segment %d: %+v", segment, got)
		}
	}
	for n := range len(b) {
		if _, err := DecodeHead(b[:n]); !errors.Is(err, ErrCorrupt) {
			t.Errorf("cut to %d bytes: %v", n, err)
		}
	}
	newer := slices.Clone(b)
	newer[4] = 4
	if _, err := DecodeHead(newer); !errors.Is(err, ErrVersion) {
		t.Errorf("a newer version: %v", err)
	}
	most := &Head{Size: 4096, LastSegment: MaxWriters, Stores: make([]ID, MaxStores)}
	for i := range uint64(MaxWriters) {
		most.Writers = append(most.Writers, Writer{First: i + 1})
	}
	for range MaxRecords {
		most.Records = append(most.Records, SnapshotRecord{SnapshotChange: someSnapshotChange()})
	}
	if b := most.Encode(); len(b) > 16<<10 {
		t.Errorf("the largest head has %d bytes", len(b))
	}
}

func TestName(t *testing.T) {
	t.Parallel()
	n := Name{volume, KindPages, Number{17, term}}
	const want = "f0010203-0405-0607-0809-0a0b0c0d0e0f/p/0000000000000011-0000000000000003-0000000000abcdef"
	if n.String() != want {
		t.Errorf("%s, want %s", n, want)
	}
	if got, ok := ParseName(want); !ok || got != n {
		t.Errorf("%+v, %v", got, ok)
	}
	for _, text := range []string{
		"", "graven-store", want + "x", want[:len(want)-1], "x" + want[1:], "F" + want[1:], want[:37] + "q" + want[38:], want + ".new",
		want + "-", want + "/", want[:len(want)-1] + "F", want[:39] + "+" + want[40:], want[:8] + want[9:], want[:37] + want[38:], want[:72],
	} {
		if got, ok := ParseName(text); ok {
			t.Errorf("%q is %+v", text, got)
		}
	}
}

func TestRef(t *testing.T) {
	t.Parallel()
	for _, r := range []struct {
		Ref
		kind   Kind
		number uint64
		block  int
		text   string
	}{
		{SegmentRef(1, 0), KindSegment, 1, 0, "s1:0"},
		{SegmentRef(MaxNumber, 2047), KindSegment, MaxNumber, 2047, "s4503599627370495:2047"},
		{PageRef(3, 4), KindPages, 3, 4, "p3:4"},
	} {
		if r.Kind() != r.kind || r.Number() != r.number || r.Block() != r.block || r.String() != r.text || !r.Stored() {
			t.Errorf("%v: %c %d %d", r, r.Kind(), r.Number(), r.Block())
		}
	}
	if Hole.Plus(3) != Hole || Damaged.Plus(3) != Damaged || SegmentRef(1, 2).Plus(3) != SegmentRef(1, 5) {
		t.Error("Plus")
	}
}

// someSegment has blocks for the places 3, 4 and 9, and zeroes for 5 to 8.
func someSegment(t testing.TB, version uint32) (Trailer, []byte, []Extent) {
	t.Helper()
	trailer := Trailer{Version: version, Name: Name{volume, KindSegment, Number{12, term}}, Before: Number{11, term}, First: 64, End: 640}
	b := NewBuilder(trailer, nil)
	add := func(place uint64) {
		ref, err := b.Add(place, func(to []byte) error {
			copy(to, bytes.Repeat([]byte{byte(place)}, BlockSize))
			return nil
		})
		if err != nil || ref != SegmentRef(12, b.Blocks()-1) {
			t.Fatalf("%v, %v", ref, err)
		}
	}
	add(3)
	add(4)
	b.AddZeroes(5, 4)
	add(9)
	failed := errors.New("no data")
	if _, err := b.Add(10, func([]byte) error { return failed }); !errors.Is(err, failed) {
		t.Fatal(err)
	}
	object, extents := b.Finish()
	trailer.Blocks, trailer.Extents = 3, 3
	return trailer, inVersion(t, version, object, trailer.Name), extents
}

// inVersion returns an object as it is stored in a version. TestVersion1 compares the result with released bytes.
func inVersion(t testing.TB, version uint32, object []byte, name Name) (old []byte) {
	t.Helper()
	if version != Version1 {
		return object
	}
	o, err := Parse(object, name)
	if err != nil {
		t.Fatal(err)
	}
	at := object[BlockOffset(o.Version, o.Kind, int(o.Blocks), 0):]
	for _, sum := range o.front.Sums {
		old, at = binary.LittleEndian.AppendUint64(append(old, at[:BlockSize]...), uint64(sum)), at[BlockSize:]
	}
	_, directory, _ := decodeTrailer(object, name) // Parse has checked it
	o.Version = Version1
	return appendTrailer(append(old, at[:len(at)-TrailerSize]...), &o.Trailer, directory)
}

// someMerged has three blocks that are left of two segments.
func someMerged() (Trailer, []byte, []Extent) {
	trailer := Trailer{Version: 2, Name: Name{volume, KindMerged, Number{5, term}}}
	b := NewBuilder(trailer, nil)
	for i, at := range []Ref{SegmentRef(12, 3), SegmentRef(12, 4), SegmentRef(14, 0)} {
		content := bytes.Repeat([]byte{byte(i)}, BlockSize)
		b.Move(uint64(100-i/2*50+i%2), at, content, Sum(content, at))
	}
	object, extents := b.Finish()
	trailer.Blocks, trailer.Extents = 3, 2
	return trailer, object, extents
}

// Objects of version 2 have their blocks on page boundaries, and the checksums together.
func TestObjectVersion2(t *testing.T) {
	t.Parallel()
	segment, object, extents := someSegment(t, 2)
	testObject2(t, segment, object, extents, []byte{3, 4, 9}, []Ref{SegmentRef(12, 0), SegmentRef(12, 1), SegmentRef(12, 2)})
	merged, object, extents := someMerged()
	if !slices.Equal(extents, []Extent{{100, SegmentRef(12, 3), 2, 0}, {50, SegmentRef(14, 0), 1, 2}}) {
		t.Errorf("extents %+v", extents)
	}
	testObject2(t, merged, object, extents, []byte{0, 1, 2}, []Ref{SegmentRef(12, 3), SegmentRef(12, 4), SegmentRef(14, 0)})
	merged.Version = 1
	old := appendTrailer(nil, &Trailer{Name: merged.Name, Version: 1}, 0)
	if _, _, err := DecodeTail(old, merged.Name); !errors.Is(err, ErrCorrupt) {
		t.Errorf("a merged object of version 1: %v", err)
	}
}

func testObject2(t *testing.T, want Trailer, object []byte, extents []Extent, content []byte, refs []Ref) {
	t.Helper()
	if int64(len(object)) != want.Size() {
		t.Errorf("%d bytes, want %d", len(object), want.Size())
	}
	at := func(i int) int64 { return BlockOffset(2, want.Kind, len(refs), i) }
	got, read, err := DecodeTail(object[at(len(refs)):], want.Name)
	if err != nil || got != want || !slices.Equal(read, extents) {
		t.Errorf("%+v, %+v, %v", got, read, err)
	}
	check := func() error {
		front := DecodeFront(object[:FrontSize(2, want.Kind, len(refs))], want.Kind, len(refs))
		_, _, err := DecodeTail(object, want.Name)
		for i, ref := range refs {
			b := object[at(i):][:BlockSize]
			if index, ok := front.Find(ref, 1); !ok || index != i || Sum(b, ref) != front.Sums[i] || Sum(b, ref+1) == front.Sums[i] {
				err = errors.Join(err, fmt.Errorf("block %v at %d, %v", ref, index, ok))
			}
			if at(i)%BlockSize != 0 || b[0] != content[i] || b[BlockSize-1] != content[i] {
				err = errors.Join(err, fmt.Errorf("content of block %v", ref))
			}
		}
		return err
	}
	if err := check(); err != nil {
		t.Error(err)
	}
	used := 4 * len(refs)
	if want.Kind == KindMerged {
		used *= 3
	}
	for i := 0; i < len(object); i += 5 {
		if i >= used && i < BlockSize {
			continue // zeroes
		}
		if object[i] ^= 4; check() == nil {
			t.Errorf("byte %d was flipped, and nothing noticed", i)
		}
		object[i] ^= 4
	}
}

// Blocks of a merged object are found together if all of them are there.
func TestFront(t *testing.T) {
	t.Parallel()
	f := Front{Sums: make([]uint32, 3), Refs: []Ref{SegmentRef(12, 3), SegmentRef(12, 4), SegmentRef(14, 0)}}
	for _, c := range []struct {
		ref   Ref
		n     int
		index int
		ok    bool
	}{{SegmentRef(12, 3), 2, 0, true}, {SegmentRef(14, 0), 1, 2, true}, {SegmentRef(12, 4), 2, 0, false}, {SegmentRef(14, 0), 2, 0, false}, {SegmentRef(13, 0), 1, 0, false}} {
		if index, ok := f.Find(c.ref, c.n); ok != c.ok || ok && index != c.index {
			t.Errorf("%d blocks from %v on: %d, %v", c.n, c.ref, index, ok)
		}
	}
	if _, ok := (&Front{Sums: f.Sums}).Find(SegmentRef(1, 2), 2); ok {
		t.Error("more blocks than there are")
	}
}

func TestObject(t *testing.T) {
	t.Parallel()
	want, object, extents := someSegment(t, 1)
	if !slices.Equal(extents, []Extent{{3, SegmentRef(12, 0), 2, 0}, {5, Hole, 4, 0}, {9, SegmentRef(12, 2), 1, 2}}) {
		t.Errorf("extents %+v", extents)
	}
	if int64(len(object)) != want.Size() {
		t.Errorf("%d bytes, want %d", len(object), want.Size())
	}
	got, read, err := DecodeTail(object[3*StoredBlock:], want.Name)
	if err != nil || got != want || !slices.Equal(read, extents) {
		t.Errorf("%+v, %+v, %v", got, read, err)
	}
	for i, place := range []byte{3, 4, 9} {
		stored := object[i*StoredBlock:][:StoredBlock]
		if b, err := OpenBlock(stored, SegmentRef(12, i)); err != nil || b[0] != place || b[BlockSize-1] != place {
			t.Errorf("block %d: %v", i, err)
		}
		if _, err := OpenBlock(stored, SegmentRef(13, i)); !errors.Is(err, ErrCorrupt) {
			t.Errorf("block %d under another reference: %v", i, err)
		}
	}
	other := want.Name
	other.Nonce++
	if _, _, err := DecodeTail(object, other); !errors.Is(err, ErrCorrupt) {
		t.Errorf("under another name: %v", err)
	}
}

// Each flipped bit of an object is found by the part that it belongs to.
func TestFlippedBits(t *testing.T) {
	t.Parallel()
	trailer, object, extents := someSegment(t, 1)
	for i := 0; i < len(object); i += 7 {
		if i%StoredBlock >= BlockSize+4 && i < 3*StoredBlock {
			continue // zeroes
		}
		object[i] ^= 4
		_, _, err := DecodeTail(object, trailer.Name)
		for at := range 3 {
			_, bad := OpenBlock(object[at*StoredBlock:], extents[0].Ref.Plus(uint64(at)))
			err = errors.Join(err, bad)
		}
		object[i] ^= 4
		if !errors.Is(err, ErrCorrupt) {
			t.Errorf("byte %d: %v", i, err)
		}
	}
}

func someCheckpoint() (*Checkpoint, Trailer) {
	c := &Checkpoint{
		Size: 5 << 20, Time: 1, LastSegment: 2, Upto: 640, Pages: []Ref{PageRef(1, 0), Hole, Damaged},
		Objects: []Object{
			{First: SegmentRef(1, 0), Number: 1, Author: 0, Blocks: MaxBlocks, Alive: 3, Version: 1},
			{First: SegmentRef(2, 0), Number: 2, Author: 1, Blocks: 1, Alive: 0, Version: 1},
			{First: PageRef(1, 0), Number: 1, Author: 1, Blocks: 1, Alive: 1, Version: 1},
		},
		Authors: []Author{{volume, Term{1, 11}}, {volume, term}},
	}
	c.CountRuns()
	return c, Trailer{Name: Name{volume, KindCheckpoint, Number{2, term}}}
}

// someCheckpoint2 has objects of both versions, and a merged one.
func someCheckpoint2() (*Checkpoint, Trailer) {
	c, t := someCheckpoint()
	c.LastObject, c.LastTerm = 7, term
	c.Objects[1].Merged, c.Objects[1].Version, c.Objects[2].Version = true, 2, 2
	return c, t
}

// someCheckpoint3 has snapshots.
func someCheckpoint3() (*Checkpoint, Trailer) {
	c, t := someCheckpoint2()
	c.Used = 5
	c.Snapshots = []Snapshot{
		{ID: ID{7}, Name: "a", At: 64, Time: 5, Size: 4096, Checkpoint: Number{1, term}, LastSegment: 1, LastObject: 2, RolledBack: 100, Alone: 9, Deleted: true},
		{ID: ID{8}, Name: strings.Repeat("x", MaxSnapshotName), At: 640, Time: 6, Size: 5 << 20, Checkpoint: Number{2, term}, LastSegment: 2, LastObject: 7, Holders: []ID{{1}, {2}}},
	}
	return c, t
}

// Names are as people give them: days, times, words.
func TestSnapshotName(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]bool{
		"monday": true, "2026-12-24T11:00:00+01:00": true, "Before_Upgrade.1": true, strings.Repeat("x", 63): true,
		"": false, "-a": false, "a b": false, "a/b": false, "a@b": false, "ä": false, "a\n": false, strings.Repeat("x", 64): false,
	} {
		c := SnapshotChange{Name: name, Size: 4096}
		if _, err := DecodeSnapshotChange(c.Encode()); IsSnapshotName(name) != want || (err == nil) != want {
			t.Errorf("%q: %v, %v", name, IsSnapshotName(name), err)
		}
	}
}

func TestCheckpoint(t *testing.T) {
	t.Parallel()
	for _, some := range []func() (*Checkpoint, Trailer){someCheckpoint, someCheckpoint2, someCheckpoint3} {
		c, trailer := some()
		testCheckpoint(t, c, trailer)
	}
}

func testCheckpoint(t *testing.T, c *Checkpoint, trailer Trailer) {
	t.Helper()
	b := c.Encode(trailer)
	if int64(len(b)) != c.Bytes() {
		t.Errorf("%d bytes, want %d", len(b), c.Bytes())
	}
	if got, err := DecodeCheckpoint(b, trailer.Name); err != nil || !reflect.DeepEqual(got, c) {
		t.Errorf("%+v, %v; want %+v", got, err, c)
	}
	for i := range b {
		b[i] ^= 1
		if _, err := DecodeCheckpoint(b, trailer.Name); !errors.Is(err, ErrCorrupt) {
			t.Errorf("byte %d flipped: %v", i, err)
		}
		b[i] ^= 1
	}
}

func TestPage(t *testing.T) {
	t.Parallel()
	var p, got Page
	p[0], p[1], p[511] = SegmentRef(4, 5), Damaged, SegmentRef(MaxNumber, 0)
	b := make([]byte, BlockSize)
	p.Encode(b)
	if err := got.Decode(b); err != nil || got != p {
		t.Errorf("%v", err)
	}
	b[7] |= 0x80 // the first reference is one to a page now
	if err := got.Decode(b); !errors.Is(err, ErrCorrupt) {
		t.Errorf("a page that refers to a page: %v", err)
	}
}

func FuzzDecode(f *testing.F) {
	trailer, object, _ := someSegment(f, 1)
	_, object2, _ := someSegment(f, 2)
	merged, object3, _ := someMerged()
	c, at := someCheckpoint()
	c2, _ := someCheckpoint2()
	f.Add(object[3*StoredBlock:])
	f.Add(object2[3*BlockSize:])
	f.Add(object3[3*BlockSize:])
	f.Add(c.Encode(at))
	f.Add(c2.Encode(at))
	for _, name := range []string{"head.v1", "head.v2", "snapshothead.v2", "checkpoint.v1", "snapshotcheckpoint.v2"} {
		f.Add(golden.Read(f, name))
	}
	f.Add(someHead2().Encode())
	f.Add(someHead3().Encode())
	c3, _ := someCheckpoint3()
	f.Add(c3.Encode(at))
	c4, _ := someCheckpointWithForms()
	f.Add(c4.Encode(at))
	_, object4 := someCompressed([]int{1, 2})
	f.Add(object4)
	f.Add(someShortCheckpoint(1 << 30).Encode(at))
	change := someSnapshotChange()
	f.Add(change.Encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		if h, err := DecodeHead(b); err == nil && h.Version == Version3 && !bytes.Equal(h.Encode(), b) {
			t.Errorf("a head that isn't read back: %+v", h)
		}
		if c, err := DecodeSnapshotChange(b); err == nil && !bytes.Equal(c.Encode(), b) {
			t.Errorf("a change of a snapshot that isn't read back: %+v", c)
		}
		for _, name := range []Name{trailer.Name, merged.Name, at.Name} {
			b := slices.Clone(b)
			fixSums(b)
			_, _, _ = DecodeTail(b, name)
			_, _ = Verify(b, name)
			if c, err := DecodeMap(b, name); err == nil {
				c.CountRuns()
				if again, err := DecodeMap(c.Encode(Trailer{Name: name}), name); err != nil || !reflect.DeepEqual(c, again) {
					t.Errorf("a checkpoint that isn't read back: %+v: %v", c, err)
				}
			}
		}
	})
}

// fixSums makes the checksums of an object right, so that the fuzzer gets beyond them.
func fixSums(b []byte) {
	if len(b) < TrailerSize {
		return
	}
	end := len(b) - TrailerSize
	p := b[end:]
	from := end - int(binary.LittleEndian.Uint32(p[100:]))*extentSize
	if Kind(binary.LittleEndian.Uint32(p[12:])) == KindCheckpoint {
		from = 0
	}
	if from >= 0 && from <= end {
		binary.LittleEndian.PutUint32(p[184:], crc32c.Checksum(b[from:end]))
	}
	binary.LittleEndian.PutUint32(p[trailerCRC:], crc32c.Checksum(p[:trailerCRC]))
}

// Neighbours by number are in one object only up to its last block.
func TestRun(t *testing.T) {
	t.Parallel()
	last := SegmentRef(3, MaxBlocks-1)
	for _, c := range []struct {
		refs []Ref
		want int
	}{
		{nil, 0},
		{[]Ref{SegmentRef(3, 5), SegmentRef(3, 6), SegmentRef(3, 8)}, 2},
		{[]Ref{last - 1, last, last + 1, last + 2}, 2},
		{[]Ref{last, last + 1}, 1},
		{[]Ref{last + 1, last + 2}, 2},
		{[]Ref{PageRef(3, MaxBlocks-1), PageRef(4, 0)}, 1},
		{[]Ref{Hole, Hole, Damaged}, 2},
		{[]Ref{Damaged, Damaged, Hole}, 2},
	} {
		if got := Run(c.refs); got != c.want {
			t.Errorf("%v: %d, want %d", c.refs, got, c.want)
		}
	}
}

func TestHeadWithManyStores(t *testing.T) {
	t.Parallel()
	for n := MaxStores; n <= maxWideStores; n++ {
		b := (&Head{Size: 4096, Stores: make([]ID, n)}).Encode()
		if got, err := DecodeHead(b); err != nil || len(got.Stores) != n || (b[5]&1 == 0) != (n == MaxStores) {
			t.Errorf("%d stores: %+v, %v, from % x", n, got, err, b[:8])
		}
	}
}
