package format

import (
	"bytes"
	"encoding/hex"
	"errors"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/gravenio/graven/pmemlog/crc32c"
)

var unorderedName = Name{Volume: ID{1}, Kind: KindSegment, Number: Number{5, Term{2, 9}}}

// unordered returns a segment whose places descend and overlap, and the checksums of its blocks.
func unordered(t testing.TB, isUnordered bool) (object []byte, sums []uint32) {
	t.Helper()
	b, random := NewBuilder(Trailer{Name: unorderedName, Version: Version2, Unordered: isUnordered}, nil), rand.NewChaCha8([32]byte{})
	for _, place := range []uint64{8, 9, 3, 9} {
		if _, err := b.Add(place, func(p []byte) error {
			_, err := random.Read(p)
			sums = append(sums, crc32c.Checksum(p))
			return err
		}); err != nil {
			t.Fatal(err)
		}
	}
	object, _ = b.Finish()
	return object, sums
}

func TestOnlyVersion3IsUnordered(t *testing.T) {
	t.Parallel()
	object, _ := unordered(t, true)
	trailer, extents, err := DecodeTail(object, unorderedName)
	if err != nil || !trailer.Unordered || trailer.Version != Version2 || len(extents) != 3 || !IsAsBuilt(object, unorderedName) {
		t.Errorf("%+v with %+v: %v", trailer, extents, err)
	}
	if stored := object[len(object)-TrailerSize+8]; stored != Version3 {
		t.Errorf("the trailer has version %d", stored)
	}
	if object, _ = unordered(t, false); IsAsBuilt(object, unorderedName) {
		t.Error("a segment of version 2 may have its places in any order")
	}
}

func TestStagedBytes(t *testing.T) {
	t.Parallel()
	s := Staged{Stage: Number{1, Term{2, 3}}, Block: 4, CRCs: []uint32{0x05060708}}
	b := s.Encode()
	if got := hex.EncodeToString(b); got != "0100000000000000020000000000000003000000000000000400000008070605" {
		t.Errorf("the payload is %s", got)
	}
	if got, err := DecodeStaged(b, 1); err != nil || !reflect.DeepEqual(*got, s) {
		t.Errorf("%+v, %v", got, err)
	}
	s.Block = MaxStageBlocks
	if _, err := DecodeStaged(s.Encode(), 1); !errors.Is(err, ErrCorrupt) {
		t.Errorf("beyond the end of a stage: %v", err)
	}
	head := (&Head{Size: BlockSize, Stores: []ID{{1}}}).Encode()
	if got, err := DecodeHead(head); err != nil || got.Version != Version3 ||
		!bytes.Equal(head[4:8], []byte{2, 2, 0, 0}) {
		t.Errorf("head %x: %+v, %v", head[:8], got, err)
	}
}

func TestLinkChecksEachBlock(t *testing.T) {
	t.Parallel()
	object, sums := unordered(t, true)
	l, err := DecodeLink(EncodeLink(object, 4, Number{1, unorderedName.Term}, 3), unorderedName)
	if err != nil || !bytes.Equal(slices.Concat(l.Front, object[BlockSize:][:3*BlockSize], l.Rest), object) || l.Verify(sums) != nil {
		t.Fatal(err)
	}
	sums[0], sums[1] = sums[1], sums[0]
	if err := l.Verify(sums); !errors.Is(err, ErrCorrupt) {
		t.Errorf("with staged blocks in each other's place: %v", err)
	}
	sums[0], sums[1], l.Rest[0] = sums[1], sums[0], l.Rest[0]^1
	if err := l.Verify(sums); !errors.Is(err, ErrCorrupt) {
		t.Errorf("with a damaged block in the recipe: %v", err)
	}
	if _, err := DecodeLink(EncodeLink(object, 4, Number{1, Term{1, 9}}, 3), unorderedName); !errors.Is(err, ErrCorrupt) {
		t.Errorf("with the stage of another gateway: %v", err)
	}
}

func FuzzDecodeLink(f *testing.F) {
	object, _ := unordered(f, true)
	f.Add(EncodeLink(object, 4, Number{1, unorderedName.Term}, 4))
	f.Add((&Staged{Block: 2, CRCs: []uint32{1}}).Encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		if l, err := DecodeLink(b, unorderedName); err == nil {
			if size := len(l.Front) + l.Staged*BlockSize + len(l.Rest); int64(size) != l.Size() {
				t.Errorf("%d bytes for an object of %d", size, l.Size())
			}
			_ = l.Verify(make([]uint32, l.Staged)) // it must not panic
		}
		if s, err := DecodeStaged(b, 1); err == nil && !bytes.Equal(s.Encode(), b) {
			t.Errorf("%x is read as %+v", b, s)
		}
	})
}
