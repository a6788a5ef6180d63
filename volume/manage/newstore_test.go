package manage

import (
	"testing"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/volume/objects"
)

func TestClusterStoreHoweverItIsTyped(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"cluster://", "Cluster://\n"} {
		if got, _, err := newStore(t.Context(), nil, text); got.URL != apicall.ClusterStore || err != nil {
			t.Errorf("as --store, %q is %q, %v", text, got.URL, err)
		}
	}
}

// Clones, and volumes on the daemons' disks, have no place.
func TestNoPlaceIsNoRisk(t *testing.T) {
	t.Parallel()
	if risk := storeRisk(objects.Place{}); risk != "" {
		t.Errorf("the warning is %q", risk)
	}
}
