package format

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/iotest"
)

// fullObject builds an object of the kind with all blocks that it can have.
func fullObject(t testing.TB, version uint32, kind Kind, lost int) ([]byte, Name) {
	t.Helper()
	name := Name{Volume: volume, Kind: kind, Number: Number{5, term}}
	b := NewBuilder(Trailer{Name: name, Version: version}, nil)
	content, random := make([]byte, BlockSize), rand.NewChaCha8([32]byte{byte(kind)})
	for i := range MaxBlocks {
		_, _ = random.Read(content)
		var err error
		switch {
		case kind == KindMerged:
			ref := SegmentRef(uint64(4+i), i)
			b.Move(uint64(2*i), ref, content, Sum(content, ref))
		case i == lost:
			_, err = b.AddDamaged(uint64(i))
		default:
			_, err = b.Add(uint64(i), func(p []byte) error { copy(p, content); return nil })
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	object, _ := b.Finish()
	return inVersion(t, version, object, name), name
}

// VerifyAt says of objects of true size what Verify says, and takes a block that was lost before for what it is.
func TestVerifyAt(t *testing.T) {
	t.Parallel()
	at := func(b []byte, name Name) error { return VerifyAt(bytes.NewReader(b), int64(len(b)), name) }
	checkpoint := Name{Volume: volume, Kind: KindCheckpoint, Number: Number{5, term}}
	withoutRuns := slices.Repeat([]Ref{Hole, Damaged}, 1<<18)
	table := (&Checkpoint{Size: 1 << 40, Pages: withoutRuns}).Encode(Trailer{Name: checkpoint})
	second := checkpoint
	second.Kind = KindCopy
	type object struct {
		b    []byte
		name Name
	}
	all := map[string]object{"checkpoint": {table, checkpoint}, "its copy": {table, second}}
	for what, o := range map[string]struct {
		version uint32
		kind    Kind
	}{"segment": {2, KindSegment}, "old segment": {1, KindSegment}, "pages": {2, KindPages}, "merged": {2, KindMerged}} {
		b, name := fullObject(t, o.version, o.kind, -1)
		all[what] = object{b, name}
	}
	for what, o := range all {
		if err := at(o.b, o.name); err != nil {
			t.Errorf("%s: %v", what, err)
		}
		other := o.name
		other.Epoch++
		if err := at(o.b, other); !errors.Is(err, ErrCorrupt) {
			t.Errorf("%s under another name: %v", what, err)
		}
		for _, n := range []int{0, 100, TrailerSize, len(o.b) / 2, len(o.b) - 1} {
			if err := at(o.b[:n], o.name); !errors.Is(err, ErrCorrupt) {
				t.Errorf("the first %d bytes of %s: %v", n, what, err)
			}
		}
		for _, i := range []int{0, 100, len(o.b) / 3, len(o.b) - MaxTail, len(o.b) - TrailerSize - 1, len(o.b) - 1} {
			o.b[i] ^= 4
			if _, whole := Verify(o.b, o.name); !errors.Is(at(o.b, o.name), ErrCorrupt) || whole == nil {
				t.Errorf("byte %d of %s is wrong: %v; Verify says %v", i, what, at(o.b, o.name), whole)
			}
			o.b[i] ^= 4
		}
		broken := errors.New("broken")
		if err := VerifyAt(brokenReader{broken}, int64(len(o.b)), o.name); !errors.Is(err, broken) {
			t.Errorf("%s on a broken disk: %v", what, err)
		}
	}
	for _, version := range []uint32{1, 2} {
		b, name := fullObject(t, version, KindSegment, 1000)
		if err := at(b, name); err != nil {
			t.Errorf("with a block that was lost, in version %d: %v", version, err)
		}
		b[BlockOffset(version, KindSegment, MaxBlocks, 1000)]++
		if err := at(b, name); !errors.Is(err, ErrCorrupt) {
			t.Errorf("with a damaged one, in version %d: %v", version, err)
		}
	}
}

type brokenReader struct{ err error }

func (r brokenReader) ReadAt([]byte, int64) (int, error) { return iotest.ErrReader(r.err).Read(nil) }

// FuzzVerifyAt: whatever comes in, no panic, and what Verify finds whole is whole.
func FuzzVerifyAt(f *testing.F) {
	name := Name{Volume: volume, Kind: KindSegment, Number: Number{5, term}}
	for _, version := range []uint32{1, 2} {
		b := NewBuilder(Trailer{Name: name, Version: version}, nil)
		_, err := b.Add(7, func(p []byte) error { p[0] = 1; return nil })
		if err != nil {
			f.Fatal(err)
		}
		b.AddZeroes(9, 3)
		object, _ := b.Finish()
		f.Add(object, byte(KindSegment))
	}
	f.Add((&Checkpoint{Size: 1 << 20, Pages: make([]Ref, 1)}).Encode(Trailer{Name: name}), byte(KindCheckpoint))
	f.Fuzz(func(t *testing.T, b []byte, kind byte) {
		name := name
		name.Kind = Kind(kind)
		err := VerifyAt(bytes.NewReader(b), int64(len(b)), name)
		if _, whole := Verify(b, name); whole == nil && err != nil {
			t.Fatalf("Verify finds nothing, but VerifyAt says %v", err)
		}
		if digestOf(b, 1).provesWhole(name) && err != nil {
			t.Fatalf("a digest finds nothing, but VerifyAt says %v", err)
		}
	})
}
