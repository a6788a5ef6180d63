package schema

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/uuid"
)

// Servers of the first release take a packed inventory for an empty one.
func TestInventoryIsPackedEarlyOnlyOnRequest(t *testing.T) {
	t.Parallel()
	live := LiveRecord{Header: NewHeader(), FreeBytes: 7, Health: Health{Status: "slow"}}
	for range plainReplicas + 1 {
		live.Replicas = append(live.Replicas, ReplicaSummary{ReplicaID: uuid.NewString(), LogID: uuid.NewString()})
	}
	for _, live.PackEarly = range []bool{false, true} {
		value := Encode(live)
		got, err := Decode[LiveRecord]("live", []byte(value))
		if err != nil || !slices.Equal(got.Replicas, live.Replicas) || strings.Contains(value, `"packed"`) != live.PackEarly {
			t.Errorf("early %v: %d replicas in %d bytes; %v", live.PackEarly, len(got.Replicas), len(value), err)
		}
		if state, err := Decode[LiveState]("live", []byte(value)); err != nil || state != (LiveState{live.Header, live.FreeBytes, live.Health}) {
			t.Errorf("early %v: %+v, %v", live.PackEarly, state, err)
		}
	}
}
