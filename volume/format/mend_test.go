package format

import (
	"bytes"
	"testing"
)

// Each block that is intact in some copy is kept, and only others are given up.
func TestMend(t *testing.T) {
	t.Parallel()
	for _, of := range []struct {
		version uint32
		kind    Kind
	}{{Version1, KindSegment}, {Version2, KindSegment}, {Version2, KindMerged}} {
		name := Name{Volume: ID{1}, Kind: of.kind, Number: Number{Number: 9, Term: Term{Epoch: 1}}}
		b := NewBuilder(Trailer{Name: name, Version: of.version}, nil)
		for i := range MaxBlocks {
			content := bytes.Repeat([]byte{byte(i) | 1}, BlockSize)
			if ref := SegmentRef(3, i); of.kind == KindMerged {
				b.Move(uint64(i), ref, content, Sum(content, ref))
			} else if _, err := b.Add(uint64(i), func(p []byte) error { copy(p, content); return nil }); err != nil {
				t.Fatal(err)
			}
		}
		whole, _ := b.Finish()
		whole = inVersion(t, of.version, whole, name)
		block := func(i int) int { return int(BlockOffset(of.version, of.kind, MaxBlocks, i)) + 100 }
		flipped := func(places ...int) []byte {
			c := bytes.Clone(whole)
			for _, at := range places {
				c[at] ^= 1
			}
			return c
		}
		const hopeless = -1
		for what, c := range map[string]struct {
			copies [][]byte
			lost   int
		}{
			"different blocks":            {[][]byte{flipped(block(0)), flipped(block(MaxBlocks - 1))}, 0},
			"two in one, one in another":  {[][]byte{flipped(block(0), block(5)), flipped(block(9))}, 0},
			"two in each":                 {[][]byte{flipped(block(0), block(5)), flipped(block(9), block(20))}, 0},
			"a trailer and a block":       {[][]byte{flipped(len(whole) - 9), flipped(block(3))}, 0},
			"cut off, and a block":        {[][]byte{whole[:block(7)], flipped(block(3))}, 0},
			"the same block, and another": {[][]byte{flipped(block(2), block(5)), flipped(block(2)+1, block(9))}, 1},
			"the only copy":               {[][]byte{flipped(block(2), block(5))}, 2},
			"both trailers":               {[][]byte{flipped(len(whole) - 9), flipped(len(whole) - 10)}, hopeless},
			"nothing":                     {nil, hopeless},
		} {
			got, lost := Mend(c.copies, name)
			if got == nil {
				lost = hopeless
			}
			bad, _ := Verify(got, name)
			if lost != c.lost || lost == 0 && !bytes.Equal(got, whole) || lost > 0 && (bad != lost || !IsAsBuilt(got, name)) {
				t.Errorf("version %d, kind %c, %s: %d blocks are lost and %d damaged, want %d", of.version, of.kind, what, lost, bad, c.lost)
			}
		}
	}
}
