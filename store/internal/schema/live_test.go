package schema

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/uuid"
)

func TestLongInventoryIsPacked(t *testing.T) {
	t.Parallel()
	live := LiveRecord{Header: NewHeader(), FreeBytes: 7, Health: Health{Status: "slow"}}
	for range plainReplicas + 1 {
		live.Replicas = append(live.Replicas, ReplicaSummary{ReplicaID: uuid.NewString(), LogID: uuid.NewString()})
	}
	for _, isLong := range []bool{true, false} {
		value := Encode(live)
		got, err := Decode[LiveRecord]("live", []byte(value))
		if err != nil || !slices.Equal(got.Replicas, live.Replicas) || strings.Contains(value, `"packed"`) != isLong {
			t.Errorf("long %v: %d replicas in %d bytes; %v", isLong, len(got.Replicas), len(value), err)
		}
		if state, err := Decode[LiveState]("live", []byte(value)); err != nil || state != (LiveState{live.Header, live.FreeBytes, live.Health}) {
			t.Errorf("long %v: %+v, %v", isLong, state, err)
		}
		live.Replicas = live.Replicas[1:]
	}
}
