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
	copies := []openapi.VolumeCopy{{DaemonID: "a"}, {DaemonID: "b"}}
	for own, want := range map[uint64]uint64{0: 3 * gib, 4 * gib: 5 * gib} {
		if r, known := roomAmong(all, copies, 2, own); !known || r.most != usable(want, 100*gib) || r.free != usable(gib, 100*gib) {
			t.Errorf("with %d bytes to free: %+v, want %d", own, r, want)
		}
	}
}
