package logcmd

import (
	"bytes"
	"errors"
	"fmt"
	"testing"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/rdmaio"
	"github.com/gravenio/graven/rdmaio/card"
	"github.com/gravenio/graven/replog"
)

// Replicas that were written the same way share a row; a reason is said once, and is
// short where there is nothing to do.
func TestWrittenRows(t *testing.T) {
	t.Parallel()
	route := func(daemon, transport, card string, why error) replog.ReplicaRoute {
		return replog.ReplicaRoute{Daemon: daemon, Route: rdmaio.Route{Transport: transport, Card: card, Why: why}}
	}
	none := fmt.Errorf("%w 10.0.0.1: make one", card.ErrNoCard)
	disk := errors.New("its pool is on a disk")
	var out bytes.Buffer
	a := &ui.App{Streams: ui.Streams{Out: &out}}
	all := writtenReplicas([]replog.ReplicaRoute{
		route("d1", "verbs", "mlx5_0", nil), route("d2", "tcp", "", disk), route("d3", "verbs", "mlx5_0", nil),
		route("d4", "tcp", "", none), route("d5", "", "", disk), route("d6", "tcp", "", nil), route("d7", "tcp", "", disk),
	})
	if err := a.ShowTable(func(t *ui.Table) { writtenRows(t, all) }); err != nil {
		t.Fatal(err)
	}
	want := `by verbs     d1 and d3, from mlx5_0
by tcp       d2 and d7: its pool is on a disk
by tcp       d4: no RDMA card here
not written  d5: its pool is on a disk
by tcp       d6
`
	if out.String() != want {
		t.Errorf("got\n%swant\n%s", &out, want)
	}
	if got := all[3].Reason; got != none.Error() {
		t.Errorf("the whole reason is %q", got)
	}
}
