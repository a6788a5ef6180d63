package manage

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/gateway"
)

func TestLapsedFreezeIsNoFailedThaw(t *testing.T) {
	t.Parallel()
	const lapsed = "guest 100 had thawed by itself, as Windows does after 10 s"
	for cause, want := range map[string]string{
		lapsed:      lapsed,
		"no answer": "its gateway could not thaw the guest: no answer",
	} {
		err := &openapi.ProblemError{}
		err.Problem.Detail = "volume v1: its gateway could not thaw the guest: " + cause + ": conflict"
		if got := causeOf(err); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// The freeze has lapsed, and the gateway of the second volume is gone before it can delete its frozen snapshot.
func TestJobIsRepeatedWhileAFrozenSnapshotRemains(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var asked openapi.CreateSnapshotRequest
		_ = json.NewDecoder(r.Body).Decode(&asked) // or else the next line panics
		problem := map[openapi.SnapshotTaskKind]openapi.ProblemType{
			openapi.SnapshotTaskThaw: openapi.ProblemConflict, openapi.SnapshotTaskAbort: openapi.ProblemNotServed,
		}[asked.Group.Step]
		if problem == "" || (problem == openapi.ProblemNotServed && !strings.Contains(r.URL.Path, "second")) {
			fmt.Fprint(w, "{}")
			return
		}
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusConflict)
		fmt.Fprintf(w, `{"type": %q, "status": 409}`, problem)
	}))
	defer server.Close()
	api, err := openapi.NewClientWithResponses(server.URL)
	if err != nil {
		t.Fatal(err)
	}

	var group []*groupMember
	for _, id := range []string{"first", "second"} {
		c := &target{Cluster: &gateway.Cluster{API: api}, volume: openapi.Volume{VolumeID: id}}
		group = append(group, &groupMember{target: c, name: "s"})
	}
	if err := (&job{}).snapshotFrozen(t.Context(), group); !isPassing(err) {
		t.Errorf("the job ends with %v, want an error after which it is repeated", err)
	}
}
