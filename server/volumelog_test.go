package server_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/google/uuid"

	"github.com/gravenio/graven/openapi"
)

// A volume gets a log like the one that it has lost, once a request, and another one only if the request says so.
func TestReplaceVolumeLog(t *testing.T) {
	t.Parallel()
	c := start(t, setup{})
	for n := 1; n <= 4; n++ {
		c.register(daemonSpec{id: fmt.Sprint("d", n), n: n, ttl: 3600, labels: map[string]string{"host": fmt.Sprint("h", n), "disk": fmt.Sprint(n < 4)}})
	}
	body := strings.Replace(volumeBody("v1", "4096"), `"replicas":1`, `"replicas":3,"ack_quorum":3,"placement":{"labels":{"disk":"true"}}`, 1)
	if a := c.do(http.MethodPost, "/v1/volumes", body); a.status != http.StatusCreated {
		t.Fatalf("create: %d %s", a.status, a.body)
	}
	first := get[openapi.Volume](c, "/v1/volumes/v1").Log
	replace := func(log, more, key string) answer {
		return c.do(http.MethodPost, "/v1/volumes/v1/log", `{"log_id":"`+log+`"`+more+`}`, "Idempotency-Key", key)
	}
	key := uuid.NewString()
	for range 2 { // as if the answer were lost
		if a := replace(first.LogID, "", key); a.status != http.StatusCreated {
			t.Fatalf("replace: %d %s", a.status, a.body)
		}
	}
	second := get[openapi.Volume](c, "/v1/volumes/v1").Log
	if second.LogID == first.LogID || second.Name != first.Name || second.AckQuorum != 3 || second.CapacityBytes != first.CapacityBytes || len(second.Replicas) != 3 {
		t.Errorf("in place of %+v: %+v", first, second)
	}
	for _, r := range second.Replicas {
		if r.DaemonID == "d4" {
			t.Error("a replica is where the old log's rules allow none")
		}
	}
	for _, r := range []struct {
		log, more, key string
		status         int
		problem        openapi.ProblemType
	}{
		{first.LogID, "", uuid.NewString(), http.StatusPreconditionFailed, openapi.ProblemPreconditionFailed},
		{second.LogID, "", key, http.StatusUnprocessableEntity, openapi.ProblemIdempotencyMismatch},
		{second.LogID, `,"replicas":4`, uuid.NewString(), http.StatusConflict, openapi.ProblemNoPlacement},
		{second.LogID, `,"log_capacity_bytes":4096`, uuid.NewString(), http.StatusBadRequest, openapi.ProblemInvalidRequest},
	} {
		if a := replace(r.log, r.more, r.key); a.status != r.status || a.problem(t).Type != r.problem {
			t.Errorf("%+v: %d %s", r, a.status, a.body)
		}
	}
	if a := replace(second.LogID, `,"replicas":1,"placement":{"labels":{"disk":"false"}}`, uuid.NewString()); a.status != http.StatusCreated {
		t.Fatalf("replace: %d %s", a.status, a.body)
	}
	if third := get[openapi.Volume](c, "/v1/volumes/v1").Log; third.AckQuorum != 1 || len(third.Replicas) != 1 || third.Replicas[0].DaemonID != "d4" {
		t.Errorf("other rules: %+v", third)
	}
	if a := c.do(http.MethodPost, "/v1/volumes/v2/log", `{"log_id":"`+first.LogID+`"}`); a.status != http.StatusNotFound {
		t.Errorf("no volume: %d %s", a.status, a.body)
	}
}
