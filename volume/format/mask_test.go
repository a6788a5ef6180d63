package format

import (
	"bytes"
	"slices"
	"testing"
)

func TestMask(t *testing.T) {
	t.Parallel()
	for what, trailer := range map[string]Trailer{
		"version 1":  {Name: Name{Kind: KindSegment}, Version: Version1},
		"segment":    {Name: Name{Kind: KindSegment}, Version: Version2},
		"merged":     {Name: Name{Kind: KindMerged}, Version: Version2},
		"compressed": {Name: Name{Kind: KindMerged}, Version: CompressedVersion},
	} {
		trailer.Number.Number = 7
		built := NewBuilder(trailer, nil)
		for i := range 5 {
			content, ref := bytes.Repeat([]byte{0xa0 + byte(i)}, BlockSize), SegmentRef(uint64(2+i), 3)
			if trailer.Version == CompressedVersion {
				content = content[:100+i]
			}
			if trailer.Kind == KindMerged {
				built.MoveStored(uint64(i), ref, content, SumOfStored(content, ref))
			} else {
				_, _ = built.Add(uint64(i), func(p []byte) error { copy(p, content); return nil }) // it never fails
			}
		}
		object, _ := built.Finish()
		object = inVersion(t, trailer.Version, object, trailer.Name)
		parsed, err := Parse(object, trailer.Name)
		if err != nil {
			t.Fatal(err)
		}
		isHidden := func(b Block) bool { return b.Place%2 == 0 }
		mask := NewMask(parsed.Trailer, parsed.extents, isHidden)

		whole := slices.Clone(object)
		if err := mask.Apply(whole, 0, bytes.NewReader(object)); err != nil {
			t.Fatal(err)
		}
		masked, err := Parse(whole, trailer.Name)
		if _, damage := Verify(whole, trailer.Name); err != nil || damage != nil {
			t.Fatalf("%s: the masked object is not intact: %v, %v", what, err, damage)
		}
		for block := range masked.All() {
			want := parsed.Stored(object, block)
			if isHidden(block) {
				want = make([]byte, len(want))
			}
			if got := masked.Stored(whole, block); !bytes.Equal(got, want) {
				t.Errorf("%s: block %d begins with %.4x, want %.4x", what, block.Index, got, want)
			}
		}
		for _, step := range []int{3, 1001, BlockSize} { // ranges that cut checksums and blocks
			pieces := slices.Clone(object)
			for off := 0; off < len(pieces); off += step {
				err := mask.Apply(pieces[off:min(off+step, len(pieces))], int64(off), bytes.NewReader(object))
				if err != nil {
					t.Fatal(err)
				}
			}
			if !bytes.Equal(pieces, whole) {
				t.Errorf("%s: ranges of %d bytes differ from the whole masked object", what, step)
			}
		}
	}
}
