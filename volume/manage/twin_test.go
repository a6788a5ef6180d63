package manage

import (
	"errors"
	"testing"

	"github.com/gravenio/graven/openapi"
)

func TestTwinRemovesNoObjects(t *testing.T) {
	t.Parallel()
	twin := openapi.Volume{
		Unreconciled: true, Stores: []openapi.VolumeStore{{URL: "file:///srv"}},
		Log: openapi.Log{State: openapi.LogUnavailable, AckQuorum: 1, Replicas: []openapi.Replica{
			{DaemonState: openapi.DaemonDown, Lacks: openapi.LacksDaemon},
		}},
	}
	if err := reconcileForDeletion(t.Context(), nil, &twin, &DeleteOptions{}); !errors.Is(err, ErrLosesData) {
		t.Errorf("the deletion in a twin ends with %v, want ErrLosesData", err)
	}
	if err := refuseTwin(&twin, &DeleteOptions{KeepObjects: true}); err != nil {
		t.Errorf("a deletion that keeps the objects: %v", err)
	}
	twin.Log.Replicas[0] = openapi.Replica{DaemonState: openapi.DaemonUp, Lacks: openapi.LacksRegion}
	if err := refuseTwin(&twin, &DeleteOptions{}); err != nil {
		t.Errorf("a deletion in the real cluster: %v", err)
	}
}
