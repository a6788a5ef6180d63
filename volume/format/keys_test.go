package format

import (
	"bytes"
	"reflect"
	"testing"
)

func TestCheckpointHasKeys(t *testing.T) {
	t.Parallel()
	c, at := someCheckpoint2()
	c.Keys = &Keys{WrappedKeys{"digest", "name", "sealed"}, []uint64{3, 7, 7}}
	b := c.Encode(at)
	if got, err := DecodeCheckpoint(b, at.Name); err != nil || !reflect.DeepEqual(got.Keys, c.Keys) ||
		c.Bytes() != int64(len(b)) {
		t.Errorf("%d bytes are %+v, %v", len(b), got, err)
	}
	for segment, want := range map[uint64]int{2: -1, 3: 0, 6: 0, 7: 2, 8: 2} {
		if got := c.Keys.Index(SegmentRef(segment, MaxBlocks-1)); got != want {
			t.Errorf("segment %d has key %d, want %d", segment, got, want)
		}
	}
}

func FuzzDecodeKeys(f *testing.F) {
	b := (&Keys{WrappedKeys{"d", "n", "s"}, []uint64{1}}).append(nil)
	for n := range len(b) + 1 {
		f.Add(b[:n])
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if k := decodeKeys(b); !bytes.Equal(k.append(nil), b[:k.bytes()]) {
			t.Errorf("%x is %+v", b, k)
		}
	})
}
