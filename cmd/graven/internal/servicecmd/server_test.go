package servicecmd

import (
	"testing"

	"github.com/gravenio/graven/store"
)

func TestVolumeStoreOfTheServer(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"cluster://", "Cluster://\n"} {
		if got, err := volumeStore(text); got != store.ClusterStore || err != nil {
			t.Errorf("%q is %q, %v", text, got, err)
		}
	}
}
