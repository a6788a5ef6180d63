package store

import (
	"strconv"
	"testing"

	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
	"github.com/gravenio/graven/store/placement"
)

// A daemon reports a full directory only when it has created the replicas. A volume that was placed
// there meanwhile could never be opened.
func TestNoReplicaIsPlacedBeyondTheInventory(t *testing.T) {
	t.Parallel()
	all := newTables()
	d := all.row("d1")
	d.Rec, d.Live = &schema.DaemonRecord{CapacityBytes: MaxBytes, Quarantined: []string{"q"}}, &view.LiveRow{
		Rec: &schema.LiveRecord{FreeBytes: MaxBytes},
	}
	all.refresh("d1")
	fits := func() bool {
		_, err := all.index.Place(placement.Request{Replicas: 1, ReplicaBytes: 1 << 20}, 1)
		return err == nil
	}
	n := 0
	for ; fits() && n <= MaxInventory; n++ {
		id := strconv.Itoa(n)
		all.setLog(id, &schema.LogRecord{Name: id, Replicas: []schema.ReplicaRecord{{ReplicaID: id, DaemonID: "d1"}}}, 1)
	}
	if all.removeLog("0"); n != MaxInventory-1 || !fits() {
		t.Errorf("%d replicas were placed; room after a deletion: %v", n, fits())
	}
}
