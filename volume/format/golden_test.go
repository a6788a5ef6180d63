package format

import (
	"errors"
	"reflect"
	"slices"
	"testing"

	"github.com/gravenio/graven/internal/test/golden"
)

// The released formats: today's code writes the same bytes, and reads them.
func TestVersion1(t *testing.T) {
	t.Parallel()
	var changes []byte
	for _, c := range []Change{{OpWrite, 4096, 8192}, {OpZero, 1 << 40, 1 << 20}, {Op: OpHead}} {
		meta := c.Encode()
		changes = append(changes, meta[:]...)
	}
	golden.Check(t, "changes.v1", changes)

	head, err := DecodeHead(golden.Check(t, "head.v1", someHead().Encode()))
	if err != nil || !reflect.DeepEqual(head, someHead()) {
		t.Errorf("head: %+v, %v", head, err)
	}

	want, object, extents := someSegment(t, 1)
	object = golden.Check(t, "segment.v1", object)
	trailer, read, err := DecodeTail(object, want.Name)
	if err != nil || trailer != want || !slices.Equal(read, extents) {
		t.Errorf("segment: %+v, %+v, %v", trailer, read, err)
	}
	if b, err := OpenBlock(object[2*StoredBlock:], SegmentRef(12, 2)); err != nil || b[0] != 9 {
		t.Errorf("a block: %v", err)
	}

	c, at := someCheckpoint()
	if got, err := DecodeCheckpoint(golden.Check(t, "checkpoint.v1", c.Encode(at)), at.Name); err != nil || !reflect.DeepEqual(got, c) {
		t.Errorf("checkpoint: %+v, %v", got, err)
	}

	var p, page Page
	p[0], p[1], p[511] = SegmentRef(4, 5), Damaged, SegmentRef(MaxNumber, 0)
	b := make([]byte, BlockSize)
	p.Encode(b)
	if err := page.Decode(golden.Check(t, "page.v1", b)); err != nil || page != p {
		t.Errorf("page: %v", err)
	}
}

// The same for snapshots, which volumes of version 2 can have.
func TestSnapshots(t *testing.T) {
	t.Parallel()
	change := someSnapshotChange()
	if got, err := DecodeSnapshotChange(golden.Check(t, "snapshotchange.v2", change.Encode())); err != nil || got != change {
		t.Errorf("change: %+v, %v", got, err)
	}
	if head, err := DecodeHead(golden.Check(t, "snapshothead.v2", someHead3().Encode())); err != nil || !reflect.DeepEqual(head, someHead3()) {
		t.Errorf("head: %+v, %v", head, err)
	}
	c, at := someCheckpoint3()
	if got, err := DecodeCheckpoint(golden.Check(t, "snapshotcheckpoint.v2", c.Encode(at)), at.Name); err != nil || !reflect.DeepEqual(got, c) {
		t.Errorf("checkpoint: %+v, %v", got, err)
	}
}

// The same for map-only snapshots.
func TestMapOnly(t *testing.T) {
	t.Parallel()
	c, at := someCheckpoint3()
	c.Snapshots[0].MapOnly, c.Snapshots[1].MapOnly, c.Snapshots[1].KeepsFull = true, true, true
	if got, err := DecodeCheckpoint(golden.Check(t, "maponlysnapshots.v2", c.Encode(at)), at.Name); err != nil || !reflect.DeepEqual(got, c) {
		t.Errorf("checkpoint: %+v, %v", got, err)
	}
	object := golden.Check(t, "map.v2", c.Map().Encode(at))
	if got, err := DecodeMap(object, at.Name); err != nil || !got.MapOnly || got.Used != c.Used || !slices.Equal(got.Pages, c.Pages) || len(got.Objects)+len(got.Snapshots) > 0 {
		t.Errorf("map: %+v, %v", got, err)
	}
	if _, err := DecodeCheckpoint(object, at.Name); !errors.Is(err, ErrMapOnly) {
		t.Errorf("the map as a checkpoint: %v", err)
	}
}

// The same for version 2. What is as in version 1 is not repeated.
func TestVersion2(t *testing.T) {
	t.Parallel()
	head, err := DecodeHead(golden.Check(t, "head.v2", someHead2().Encode()))
	if err != nil || !reflect.DeepEqual(head, someHead2()) {
		t.Errorf("head: %+v, %v", head, err)
	}
	for name, f := range map[string]func() (Trailer, []byte, []Extent){
		"segment.v2": func() (Trailer, []byte, []Extent) { return someSegment(t, 2) },
		"merged.v2":  someMerged,
	} {
		want, object, extents := f()
		trailer, read, err := DecodeTail(golden.Check(t, name, object), want.Name)
		if err != nil || trailer != want || !slices.Equal(read, extents) {
			t.Errorf("%s: %+v, %+v, %v", name, trailer, read, err)
		}
	}
	c, at := someCheckpoint2()
	if got, err := DecodeCheckpoint(golden.Check(t, "checkpoint.v2", c.Encode(at)), at.Name); err != nil || !reflect.DeepEqual(got, c) {
		t.Errorf("checkpoint: %+v, %v", got, err)
	}
}
