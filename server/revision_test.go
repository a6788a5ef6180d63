package server_test

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/google/uuid"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
	"github.com/gravenio/graven/test/await"
)

// A restored etcd uses its revisions again. What a client holds of the lost future is not
// taken for the new one's: neither an ETag nor the place in a stream of events.
func TestRevisionsOfBeforeARestoreMatchNothing(t *testing.T) {
	t.Parallel()
	c := start(t, setup{})
	c.three()
	c.createLog("l1")
	before := c.do(http.MethodGet, "/v1/logs/l1", "")
	tag, since := before.header.Get("ETag"), before.header.Get("Graven-Revision")

	// What the first server to see a restore writes.
	const cluster = "/graven/cluster"
	old, err := c.plane.Etcd.Client.Get(t.Context(), cluster)
	if err != nil {
		t.Fatal(err)
	}
	var rec map[string]any
	if err := json.Unmarshal(old.Kvs[0].Value, &rec); err != nil {
		t.Fatal(err)
	}
	rec["life"] = 1
	next, err := json.Marshal(rec)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.plane.Etcd.Client.Put(t.Context(), cluster, string(next)); err != nil {
		t.Fatal(err)
	}
	var now answer
	await.Until(t, "the ETag differs from that before the restore", func() bool {
		now = c.do(http.MethodGet, "/v1/logs/l1", "")
		return now.header.Get("ETag") != tag && now.status == http.StatusOK
	})
	if a := c.do(http.MethodDelete, "/v1/logs/l1", "", "If-Match", tag); a.status != http.StatusPreconditionFailed ||
		strings.Contains(a.problem(t).Detail, "at revision") { // etcd's, which is in no ETag
		t.Errorf("the old ETag: %d %s", a.status, a.body)
	}
	if a := c.do(http.MethodGet, "/v1/events?since="+since, ""); a.status != http.StatusGone || a.problem(t).Type != openapi.ProblemEventsGap {
		t.Errorf("events since %s: %d %s", since, a.status, a.body)
	}
	c.three() // a deletion waits until the daemons have registered again
	if a := c.do(http.MethodDelete, "/v1/logs/l1", "", "If-Match", now.header.Get("ETag")); a.status != http.StatusNoContent {
		t.Errorf("the new ETag: %d %s", a.status, a.body)
	}
}

// A log that was deleted is not handed out again.
func TestAKeyOfADeletedLogMakesNone(t *testing.T) {
	t.Parallel()
	c := start(t, setup{})
	c.three()
	const body = `{"name":"l1","replicas":3,"ack_quorum":2,"capacity_bytes":1048576}`
	if a := c.do(http.MethodPost, "/v1/logs", body, "Idempotency-Key", "k1"); a.status != http.StatusCreated {
		t.Fatalf("create: %d %s", a.status, a.body)
	}
	if a := c.do(http.MethodDelete, "/v1/logs/l1", ""); a.status != http.StatusNoContent {
		t.Fatalf("delete: %d %s", a.status, a.body)
	}
	if a := c.do(http.MethodPost, "/v1/logs", body, "Idempotency-Key", "k1"); a.status != http.StatusUnprocessableEntity ||
		a.problem(t).Type != openapi.ProblemIdempotencyMismatch {
		t.Errorf("the same key again: %d %s", a.status, a.body)
	}
}

// The longest report that the contract allows is read.
func TestALongReportIsRead(t *testing.T) {
	t.Parallel()
	c := start(t, setup{})
	r := daemonSpec{id: "d1", n: 1}.request()
	for range store.MaxInventory {
		r.Replicas = append(r.Replicas, openapi.ReplicaSummary{
			ReplicaID: uuid.NewString(), LogID: uuid.NewString(), Bytes: 1 << 20, Suspect: true, Damage: strings.Repeat("x", 256),
		})
	}
	a := c.put("d1", r)
	for retries := 5; a.status == http.StatusServiceUnavailable && retries > 0; retries-- { // on a busy machine, etcd may need too long for so much
		a = c.put("d1", r)
	}
	if a.status != http.StatusOK {
		t.Errorf("%d %.500s", a.status, a.body)
	}
}
