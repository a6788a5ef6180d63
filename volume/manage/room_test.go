package manage

import (
	"testing"

	"github.com/gravenio/graven/openapi"
)

func TestRoomAmongDisks(t *testing.T) {
	t.Parallel()
	const gib = 1 << 30
	daemon := func(id string, state openapi.DaemonState, free int64) openapi.Daemon {
		return openapi.Daemon{DaemonID: id, State: state, Store: &openapi.DaemonStore{FreeBytes: free * gib, SizeBytes: 100 * gib}}
	}
	all := []openapi.Daemon{daemon("a", openapi.DaemonUp, 1), daemon("b", openapi.DaemonUp, 9), daemon("c", openapi.DaemonUp, 3), daemon("d", openapi.DaemonDown, 90), {}}
	want := usable(gib, 100*gib) + usable(3*gib, 100*gib) // b has a copy of everything
	if r, known := roomAmong(all, 2, 32*gib, noFillLimit); !known || r.free != want || r.most != want+31*gib {
		t.Errorf("%+v, want %d bytes free", r, want)
	}
}

func TestRoomBelowTheFillLimit(t *testing.T) {
	t.Parallel()
	const gib = 1 << 30
	disk := &openapi.DaemonStore{SizeBytes: 500 * gib, UsedBytes: 70 * gib, FreeBytes: 30 * gib}
	all := []openapi.Daemon{
		{DaemonID: "a", State: openapi.DaemonUp, Store: disk}, {DaemonID: "b", State: openapi.DaemonUp, Store: disk},
	}
	for maxFill, want := range map[int]uint64{90: 20 * gib, 50: 0} {
		if r, _ := roomAmong(all, 2, 0, maxFill); r.free != want {
			t.Errorf("up to %d%%: %+v", maxFill, r)
		}
	}
}
