package manage_test

import (
	"testing"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/release"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage"
)

// clone creates a clone of a snapshot. A size of 0 is the snapshot's size.
func (d *disk) clone(snapshot string, size int64) *disk {
	d.t.Helper()
	o := small(size)
	o.From = d.at(snapshot)
	return newDisk(d.t, o)
}

// hasCopies reports whether copies of a volume are registered. The volume may have been deleted.
func hasCopies(t *testing.T, volumeID string) bool {
	t.Helper()
	request := openapi.ChangeCopiesRequest{ClientLevel: release.ClientLevel}
	rsp, err := apicall.Checked(client(t).ChangeCopiesWithResponse(t.Context(), volumeID, request))
	if openapi.IsProblem(err, openapi.ProblemNotFound) {
		return false
	}
	must(t, err)
	return len(rsp.JSON200.Copies) > 0
}

func wantCopies(t *testing.T, want bool, volumeIDs ...string) {
	t.Helper()
	for i, id := range volumeIDs {
		if got := hasCopies(t, id); got != want {
			t.Errorf("volume %d of %d: copies are registered: %t, want %t", i+1, len(volumeIDs), got, want)
		}
	}
}

// Clones of a served and of an idle volume are independent disks, also after their snapshots and
// their origins were deleted.
func TestClones(t *testing.T) {
	long(t)
	usual, withSnapshots := manage.GatewayOptions{}, manage.DeleteOptions{Snapshots: true}
	d1 := newDisk(t, small(32<<20))
	v1 := d1.open(usual)
	write(t, v1, span{1, 0, 32})
	d1.snapshot("monday")
	d2 := d1.clone("monday", 0)
	if from := d2.record().ClonedFrom; from == nil || from.Volume != d1.name || from.Snapshot != "monday" {
		t.Errorf("the clone is of %+v", from)
	}
	v2 := d2.open(usual)
	wantSpans(t, v2, span{1, 0, 32})
	write(t, v2, span{2, 0, 16})
	write(t, v1, span{3, 8, 16})
	d1.deleteSnapshots("monday")
	wantSpans(t, v1, span{1, 0, 8}, span{3, 8, 16}, span{1, 24, 8})
	wantSpans(t, v2, span{2, 0, 16}, span{1, 16, 16})
	must(t, v2.Close())

	d2.snapshot("own")
	d3 := d2.clone("own", 64<<20)
	v3 := d3.open(usual)
	wantSpans(t, v3, span{2, 0, 16}, span{1, 16, 16}, span{0, 32, 32})
	write(t, v3, span{4, 24, 16})
	v2 = d2.open(usual)
	write(t, v2, span{5, 0, 32})
	third := []span{{2, 0, 16}, {1, 16, 8}, {4, 24, 16}, {0, 40, 24}}
	wantSpans(t, v3, third...)
	must(t, v2.Close())
	must(t, v3.Close())

	wantThird := func() {
		t.Helper()
		v := d3.open(usual)
		wantSpans(t, v, third...)
		must(t, v.Close())
	}
	ids := []string{d1.record().VolumeID, d2.record().VolumeID, d3.record().VolumeID}
	d2.delete(withSnapshots) // before its clone, and while its origin is served
	wantThird()
	if from := d3.record().ClonedFrom; from.Volume != d2.name || from.Snapshot != "own" || from.Retired == nil {
		t.Errorf("after the deletion of its origin, the clone is of %+v", from)
	}
	if len(d1.record().Clones) == 0 {
		t.Error("the first volume has no clones any more")
	}
	wantSpans(t, v1, span{1, 0, 8}, span{3, 8, 16})
	must(t, v1.Close())
	d1.delete(withSnapshots)
	wantThird()
	if n := d3.wantIntact().Bytes; n < 40<<20 {
		t.Errorf("a check of the clone has read %d bytes, and left out the shared objects", n)
	}
	wantCopies(t, true, ids...)
	again := get(d1.Create(t.Context(), d1.name, small(32<<20)))(t) // the name is free
	d1.delete(withSnapshots)
	d3.delete(withSnapshots)
	wantCopies(t, false, append(ids, again.VolumeID)...)
}

// Each generation of clones is deleted before its own clone. The last clone has the writes of all
// generations, and its deletion leaves no copy.
func TestGenerationsOfClones(t *testing.T) {
	long(t)
	const generations = 4
	d := newDisk(t, small(32<<20))
	ids := []string{d.record().VolumeID}
	for i := range generations {
		d.fill(byte(i+1), int64(4*i)<<20, 8<<20)
		d.snapshot("last")
		next := d.clone("last", 0)
		d.delete(manage.DeleteOptions{Snapshots: true})
		d, ids = next, append(ids, next.record().VolumeID)
	}
	v := d.open(manage.GatewayOptions{})
	for i := range generations {
		wantSpans(t, v, span{byte(i + 1), 4 * i, 4})
	}
	must(t, v.Close())
	wantCopies(t, true, ids...)
	d.delete(manage.DeleteOptions{})
	wantCopies(t, false, ids...)
}
