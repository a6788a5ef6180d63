package manage_test

import (
	"slices"
	"testing"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage"
)

// Snapshots are taken and deleted with and without a gateway. A rollback needs an idle volume, and
// keeps newer snapshots.
func TestSnapshotsAndRollback(t *testing.T) {
	t.Parallel()
	d := newDisk(t, small(1<<30))
	v := d.open(manage.GatewayOptions{})
	write(t, v, span{1, 0, 8})
	d.snapshot("one")
	write(t, v, span{2, 0, 8})
	wantRefusal(t, errorOf(d.Rollback(t.Context(), d.at("one"), manage.RollbackOptions{})), manage.ErrInUse, "stop the guest")
	must(t, v.Close())
	d.snapshot("two")
	d.rollBack("one")
	list := get(apicall.Checked(client(t).ListSnapshotsWithResponse(t.Context(), d.name)))(t).JSON200.Items
	if !slices.EqualFunc(list, []string{"one", "two"}, func(s openapi.Snapshot, name string) bool { return s.Name == name }) {
		t.Errorf("after the rollback, the snapshots are %+v", list)
	}
	v = d.open(manage.GatewayOptions{})
	wantSpans(t, v, span{1, 0, 8})
	d.deleteSnapshots("one")
	must(t, v.Close())
	d.deleteSnapshots("two")
	if n := d.record().SnapshotCount; n != 0 {
		t.Errorf("%d snapshots are left", n)
	}
	for _, kind := range []openapi.JournalKind{openapi.JournalVolumeSnapshotCreated, openapi.JournalVolumeSnapshotDeleted, openapi.JournalVolumeRolledBack} {
		d.wantJournal(kind, "one")
	}
}
