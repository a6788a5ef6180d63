package manage

import (
	"testing"

	"github.com/gravenio/graven/internal/apicall"
)

func TestClusterStoreHoweverItIsTyped(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"cluster://", "Cluster://\n"} {
		if got, _, err := newStore(t.Context(), nil, text); got.URL != apicall.ClusterStore || err != nil {
			t.Errorf("as --store, %q is %q, %v", text, got.URL, err)
		}
	}
}
