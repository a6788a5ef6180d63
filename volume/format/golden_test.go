package format

import (
	"errors"
	"reflect"
	"slices"
	"testing"

	"github.com/gravenio/graven/test/golden"
)

// wantOldHead checks a head of a version that is no longer written.
func wantOldHead(t *testing.T, file string, version uint32, want *Head) {
	t.Helper()
	want.Version = version
	if got, err := DecodeHead(golden.Read(t, file)); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%s: %+v, %v; want %+v", file, got, err, want)
	}
}

// wantLong checks a long checkpoint, which is no longer written. A sweep compares its size with that of the object.
func wantLong(t *testing.T, file string, want *Checkpoint, at Trailer) {
	t.Helper()
	b := golden.Read(t, file)
	got, err := DecodeCheckpoint(b, at.Name)
	if err != nil || got.Bytes() != int64(len(b)) {
		t.Fatalf("%s has %d bytes: %+v, %v", file, len(b), got, err)
	}
	got.CountRuns()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s: %+v, want %+v", file, got, want)
	}
}

// The format that is written today.
func TestVersion3(t *testing.T) {
	t.Parallel()
	for file, want := range map[string]*Head{"head.v3": someHead2(), "snapshothead.v3": someHead3()} {
		if got, err := DecodeHead(golden.Check(t, file, want.Encode())); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %+v, %v; want %+v", file, got, err, want)
		}
	}
	c, at := someCheckpointWithForms()
	c.Snapshots[1].MapOnly, c.Snapshots[1].KeepsFull = true, true
	c.Size, c.Pages = 1<<30, someShortCheckpoint(1<<30).Pages
	c.CountRuns()
	got, err := DecodeCheckpoint(golden.Check(t, "shortcheckpoint.v2", c.Encode(at)), at.Name)
	if err != nil || !reflect.DeepEqual(got, c) {
		t.Errorf("checkpoint: %+v, %v; want %+v", got, err, c)
	}
}

// The released formats: today's code reads them, and writes the same bytes for the parts that it still writes.
func TestVersion1(t *testing.T) {
	t.Parallel()
	var changes []byte
	for _, c := range []Change{{OpWrite, 4096, 8192}, {OpZero, 1 << 40, 1 << 20}, {Op: OpHead}} {
		meta := c.Encode()
		changes = append(changes, meta[:]...)
	}
	golden.Check(t, "changes.v1", changes)

	wantOldHead(t, "head.v1", Version1, someHead())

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
	wantLong(t, "checkpoint.v1", c, at)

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
	wantOldHead(t, "snapshothead.v2", Version2, someHead3())
	c, at := someCheckpoint3()
	wantLong(t, "snapshotcheckpoint.v2", c, at)
}

// The same for map-only snapshots.
func TestMapOnly(t *testing.T) {
	t.Parallel()
	c, at := someCheckpoint3()
	c.Snapshots[0].MapOnly, c.Snapshots[1].MapOnly, c.Snapshots[1].KeepsFull = true, true, true
	wantLong(t, "maponlysnapshots.v2", c, at)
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
	wantOldHead(t, "head.v2", Version2, someHead2())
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
	wantLong(t, "checkpoint.v2", c, at)
}
