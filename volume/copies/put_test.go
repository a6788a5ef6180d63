package copies

import (
	"encoding/binary"
	"hash/crc32"
	"path/filepath"
	"slices"
	"testing"

	"github.com/gravenio/graven/internal/files/aio/aiotest"
	"github.com/gravenio/graven/volume/format"
)

func TestWhichObjectsFillThePageCache(t *testing.T) {
	t.Parallel()
	for what, c := range map[string]struct {
		kind      format.Kind
		pageCache bool
		want      bool
	}{
		"a segment":                {format.KindSegment, false, false},
		"a segment with PageCache": {format.KindSegment, true, true},
		"pages of the map":         {format.KindPages, false, true},
	} {
		d := opened(t, formatted(t, aiotest.Dir(t)), Options{PageCache: c.pageCache})
		if err := d.Create(copyID, ownerID); err != nil {
			t.Fatal(err)
		}
		name, _ := put(t, serve(t, d, Handler(d)), c.kind, 1, 512)
		for _, off := range []int64{0, 1 << 20} {
			if got := aiotest.IsCached(t, onDisk(d, name), off); got != c.want {
				t.Errorf("%s: byte %d is in the cache: %v", what, off, got)
			}
		}
	}
}

// A trailer's length of content counts for the object's size, and can make up for blocks that the object lacks.
func TestObjectThatLacksItsBlocksIsRefused(t *testing.T) {
	t.Parallel()
	d := withCopy(t)
	c := serve(t, d, Handler(d))
	name, whole := object(t, format.KindSegment, 1, 64)
	for _, lacking := range []int{block, 65 * block} {
		b := slices.Clone(whole[lacking:])
		trailer := b[len(b)-format.TrailerSize:]
		binary.LittleEndian.PutUint64(trailer[104:], uint64(-lacking))
		sum := crc32.Checksum(trailer[:len(trailer)-4], crc32.MakeTable(crc32.Castagnoli))
		binary.LittleEndian.PutUint32(trailer[len(trailer)-4:], sum)
		if c.Put(t.Context(), name, b) == nil {
			t.Errorf("the disk has taken an object that lacks %d bytes", lacking)
		}
	}
	if left, _ := filepath.Glob(onDisk(d, name) + "*"); len(left) > 0 {
		t.Errorf("the disk keeps %v", left)
	}
}

// The agent reads a compressed object back to check it.
func TestCompressedObjectLeavesThePageCache(t *testing.T) {
	t.Parallel()
	name := format.Name{Volume: volumeID(), Kind: format.KindMerged, Number: format.Number{Number: 1}}
	for _, pageCache := range []bool{false, true} {
		for version, length := range map[uint32]int{format.Version2: block, format.CompressedVersion: block - 1} {
			b, stored := format.NewBuilder(format.Trailer{Name: name, Version: version}, nil), make([]byte, length)
			for i := range 512 {
				ref := format.SegmentRef(1, i)
				b.MoveStored(uint64(i), ref, stored, format.SumOfStored(stored, ref))
			}
			content, _ := b.Finish()
			d := opened(t, formatted(t, aiotest.Dir(t)), Options{PageCache: pageCache})
			if err := d.Create(copyID, ownerID); err != nil {
				t.Fatal(err)
			}
			if err := serve(t, d, Handler(d)).Put(t.Context(), name.String(), content); err != nil {
				t.Fatal(err)
			}
			if got := aiotest.IsCached(t, onDisk(d, name.String()), 1<<20); got != pageCache {
				t.Errorf("version %d, with PageCache %v: the object is in the cache: %v", version, pageCache, got)
			}
		}
	}
}
