package logopen

import (
	"testing"

	"github.com/gravenio/graven/rdmaio"
	"github.com/gravenio/graven/replog"
)

// Commands advise a recovery, which may give up records, for lacking replicas only.
func TestFullPoolsAreNoLackOfReplicas(t *testing.T) {
	t.Parallel()
	kinds := map[error]bool{rdmaio.ErrNoSpace: false, rdmaio.ErrVersion: false, rdmaio.ErrReplicaMissing: true}
	for kind, want := range kinds {
		if got := LacksReplicas(&replog.ReplicasError{Err: &rdmaio.Error{Kind: kind}}); got != want {
			t.Errorf("%v: %v, want %v", kind, got, want)
		}
	}
}
