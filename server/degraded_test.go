package server_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/openapi"
)

// threeHosts starts a cluster with the daemons d1 to d3 on the hosts h1 to h3.
func threeHosts(t *testing.T) *cluster {
	t.Helper()
	c := start(t, setup{})
	for n := 1; n <= 3; n++ {
		labels := map[string]string{"host": fmt.Sprint("h", n)}
		c.register(daemonSpec{id: fmt.Sprint("d", n), n: n, ttl: 3600, labels: labels})
	}
	return c
}

func TestVolumeIsCreatedDegraded(t *testing.T) {
	t.Parallel()
	c := threeHosts(t)
	body := func(name, log string) string {
		return strings.Replace(volumeBody(name, "4096"), `"replicas":1`, log, 1)
	}
	refused := func(log, rule string, down ...string) {
		t.Helper()
		p := c.refuses(openapi.ProblemNoPlacement, http.MethodPost, "/v1/volumes", body("v2", log)).Placement
		if p.Rule != rule || !slices.Equal(p.DownHosts, down) {
			t.Errorf("%s: got %+v, want the rule %s and the hosts %v", log, p, rule, down)
		}
	}

	c.leave("d3")
	if a := c.do(http.MethodPost, "/v1/volumes", body("v1", `"replicas":3`)); a.status != http.StatusCreated {
		t.Fatalf("create: %d %s", a.status, a.body)
	}
	l := get[openapi.Volume](c, "/v1/volumes/v1").Log
	if l.State != openapi.LogDegraded || l.AckQuorum != 2 || len(l.Replicas) != 3 {
		t.Errorf("got %+v, want a degraded log with 3 replicas and an ack quorum of 2", l)
	}
	if got := get[openapi.Daemon](c, "/v1/daemons/d3").ReservedBytes; got != l.ReplicaBytes {
		t.Errorf("d3 has %d bytes reserved, want %d", got, l.ReplicaBytes)
	}
	const placements = "/v1/placements?replicas=3&replica_size=1048576"
	if a := c.do(http.MethodGet, placements+"&ack_quorum=2", ""); a.status != http.StatusOK {
		t.Errorf("placement with an ack quorum: %d %s", a.status, a.body)
	}
	c.refuses(openapi.ProblemNoPlacement, http.MethodGet, placements, "")
	refused(`"replicas":3,"ack_quorum":3`, "down", "h3")
	refused(`"replicas":3,"placement":{"exclude":["d3"]}`, "down", "h3")
	refused(`"replicas":4`, "daemons", "h3")

	c.leave("d2")
	refused(`"replicas":3`, "down", "h2", "h3")
}
