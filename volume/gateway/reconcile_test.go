package gateway

import (
	"errors"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/replog"
)

// Until all daemons have reported to a restored etcd, the first report makes the others look behind.
func TestRestoredLogIsNotGoneWhileReportsAreOutdated(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		lacks  [3]openapi.ReplicaLacks
		isGone bool
	}{
		{[3]openapi.ReplicaLacks{"", openapi.LacksNewest, openapi.LacksNewest}, false},
		{[3]openapi.ReplicaLacks{"", openapi.LacksAll, openapi.LacksDaemon}, false},
		{[3]openapi.ReplicaLacks{openapi.LacksNewest, openapi.LacksRegion, openapi.LacksRegion}, true},
		{[3]openapi.ReplicaLacks{"", openapi.LacksDaemon, openapi.LacksRecords}, true},
	} {
		g := &Gateway{o: Options{Mode: Command}}
		g.Record.Unreconciled, g.Record.Log.State, g.Record.Log.AckQuorum = true, openapi.LogUnavailable, 2
		g.Record.Log.Replicas = []openapi.Replica{{Lacks: c.lacks[0]}, {Lacks: c.lacks[1]}, {Lacks: c.lacks[2]}, {State: openapi.ReplicaLearner}}
		if err := g.mayOpenRestored(); errors.Is(err, replog.ErrNoQuorum) != c.isGone {
			t.Errorf("the replicas lack %q: %v", c.lacks, err)
		}
	}
}
