package format

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/gravenio/graven/test/golden"
	"github.com/gravenio/graven/test/testseed"
)

// someLengths are those of the blocks of someCompressed; read-only.
var someLengths = []int{1, 700, BlockSize, 3000, BlockSize, 20, 1500}

// someCompressed returns an object whose blocks share pages, and cross their borders.
func someCompressed(lengths []int) (Name, []byte) {
	name := Name{volume, KindMerged, Number{5, term}}
	b := NewBuilder(Trailer{Version: CompressedVersion, Name: name}, nil)
	for i, n := range lengths {
		stored, ref := bytes.Repeat([]byte{byte(i%255 + 1)}, n), SegmentRef(12, i)
		b.MoveStored(uint64(100+i/3*10+i), ref, stored, SumOfStored(stored, ref))
	}
	object, _ := b.Finish()
	return name, object
}

// storedOf returns the blocks of an object, with nil for those that are damaged or lost.
func storedOf(t *testing.T, b []byte, name Name) (all [][]byte) {
	t.Helper()
	o, err := Parse(b, name)
	if err != nil {
		t.Fatal(err)
	}
	for block := range o.All() {
		all = append(all, o.Stored(b, block))
	}
	return all
}

func someCheckpointWithForms() (*Checkpoint, Trailer) {
	c, at := someCheckpoint3()
	c.Objects[0].Examined = true
	c.Objects[1].Version, c.Objects[1].Pages = CompressedVersion, 1
	return c, at
}

func TestCompressedGolden(t *testing.T) {
	t.Parallel()
	name, object := someCompressed(someLengths)
	object = golden.Check(t, "compressed.v4", object)
	for i, stored := range storedOf(t, object, name) {
		if want := bytes.Repeat([]byte{byte(i + 1)}, someLengths[i]); !bytes.Equal(stored, want) {
			t.Errorf("block %d has %d bytes, want %d", i, len(stored), len(want))
		}
	}
	least := LeastSize(CompressedVersion, KindMerged, len(someLengths), 4)
	if least+3*extentSize != int64(len(object)) {
		t.Errorf("the object has %d bytes, and its least size is %d", len(object), least)
	}

	c, at := someCheckpointWithForms()
	wantLong(t, "formscheckpoint.v2", c, at)
	object = c.Encode(at)
	if c.Bytes() != int64(len(object)) {
		t.Errorf("the checkpoint has %d bytes, and says %d", len(object), c.Bytes())
	}
}

func TestOnlyMergedObjectsAreCompressed(t *testing.T) {
	t.Parallel()
	name := Name{volume, KindSegment, Number{5, term}}
	segment := appendTrailer(nil, &Trailer{Name: name, Version: CompressedVersion}, 0)
	if _, _, err := DecodeTail(segment, name); !errors.Is(err, ErrVersion) {
		t.Errorf("a compressed segment: %v, want ErrVersion", err)
	}
	c, at := someCheckpoint3()
	c.Objects[0].Pages = 1
	if _, err := DecodeCheckpoint(c.Encode(at), at.Name); !errors.Is(err, ErrCorrupt) {
		t.Errorf("the entry of a compressed segment: %v, want ErrCorrupt", err)
	}
}

// A wrong byte in a block fails that block. A wrong byte in an end fails at most the two blocks that meet there. Mend
// keeps all other blocks, and another copy restores all.
func TestDamageOfACompressedObjectStaysLocal(t *testing.T) {
	t.Parallel()
	name, whole := someCompressed(someLengths)
	want, n := storedOf(t, whole, name), len(someLengths)
	most := map[int]int{} // damaged blocks, by the offset of the wrong byte
	for at := n * (sumSize + refSize); at < n*(sumSize+refSize+endSize); at++ {
		most[at] = 2
	}
	at := BlockSize
	for _, length := range someLengths {
		most[at], most[at+length-1], at = 1, 1, at+length
	}

	for at, most := range most {
		b := slices.Clone(whole)
		b[at] ^= 0x41
		bad, err := Verify(b, name)
		if bad < 1 || bad > most || !errors.Is(err, ErrCorrupt) || IsAsBuilt(b, name) {
			t.Fatalf("byte %d: %d damaged blocks, want 1 to %d: %v", at, bad, most, err)
		}
		mended, lost := Mend([][]byte{b}, name)
		if mended == nil || lost != bad {
			t.Fatalf("byte %d: Mend has lost %d blocks, want %d", at, lost, bad)
		}
		kept := 0
		for i, stored := range storedOf(t, mended, name) {
			if bytes.Equal(stored, want[i]) {
				kept++
			}
		}
		if kept != n-bad {
			t.Errorf("byte %d: Mend has kept %d blocks, want %d", at, kept, n-bad)
		}
	}
}

func TestMendTakesBlocksThatShareAPage(t *testing.T) {
	t.Parallel()
	name, whole := someCompressed(someLengths)
	a, b := slices.Clone(whole), slices.Clone(whole)
	a[BlockSize]++
	b[BlockSize+1]++
	a[2*BlockSize-1]++ // the third block, on both sides of a page's border
	a[2*BlockSize]++
	if mended, lost := Mend([][]byte{a, b}, name); lost != 0 || !bytes.Equal(mended, whole) {
		t.Errorf("Mend has lost %d blocks that a copy has intact", lost)
	}
}

func TestVerifyAtReadsAllChunksOfACompressedObject(t *testing.T) {
	t.Parallel()
	random, lengths, total := rand.New(rand.NewPCG(testseed.New(t), 0)), make([]int, MaxBlocks), 0
	for i := range lengths {
		lengths[i] = 1 + random.IntN(BlockSize)
		total += lengths[i]
	}
	name, b := someCompressed(lengths)
	if !IsAsBuilt(b, name) {
		t.Fatal("the object counts as damaged")
	}
	for range 20 {
		at := FrontSize(CompressedVersion, KindMerged, MaxBlocks) + random.IntN(total)
		if b[at]++; IsAsBuilt(b, name) {
			t.Errorf("the wrong byte at %d is not found", at)
		}
		b[at]--
	}
}

// FuzzCompressedFront replaces the front, which has no checksum of its own.
func FuzzCompressedFront(f *testing.F) {
	name, whole := someCompressed(someLengths)
	f.Add(whole[:len(someLengths)*(sumSize+refSize+endSize)])
	f.Add(bytes.Repeat([]byte{0xff}, 200))
	f.Add(make([]byte, 200))
	f.Fuzz(func(t *testing.T, front []byte) {
		b := slices.Clone(whole)
		copy(b[:BlockSize], front)
		bad, err := Verify(b, name)
		if err == nil && !IsAsBuilt(b, name) {
			t.Fatal("Verify finds nothing, but VerifyAt does")
		}
		if mended, lost := Mend([][]byte{b}, name); mended == nil || lost > bad {
			t.Fatalf("of %d damaged blocks, Mend has lost %d, or the whole object", bad, lost)
		}
	})
}

// The ends and the checksums of a thousand blocks share a page.
func TestMendTakesEntriesThatShareAPageOfTheFront(t *testing.T) {
	t.Parallel()
	name, whole := someCompressed(someLengths)
	sum := func(i int) int { return i * sumSize }
	ref := func(i int) int { return len(someLengths)*sumSize + i*refSize }
	end := func(i int) int { return len(someLengths)*(sumSize+refSize) + i*endSize }
	for what, wrong := range map[string][2][]int{
		"a block and an end":  {{BlockSize}, {end(4)}},
		"two ends":            {{end(1)}, {end(4)}},
		"two checksums":       {{sum(1)}, {sum(4)}},
		"ends and references": {{end(1), ref(3) + 7}, {end(4), ref(1) + 7}},
	} {
		copies := [][]byte{slices.Clone(whole), slices.Clone(whole)}
		for i, offsets := range wrong {
			for _, at := range offsets {
				copies[i][at] ^= 0x41
			}
		}
		if mended, lost := Mend(copies, name); lost != 0 || !bytes.Equal(mended, whole) {
			t.Errorf("%s: Mend has lost %d blocks that a copy has intact", what, lost)
		}
	}
}
