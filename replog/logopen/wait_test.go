package logopen

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/openapi"
)

// A command that can't go on says what it waits for: daemons, or the API itself.
func TestWaitText(t *testing.T) {
	t.Parallel()
	const patience = time.Minute
	const twoDown = `{"log_id":"00000000-0000-4000-8000-000000000001","name":"l1","ack_quorum":2,"replicas":[
		{"daemon_id":"d1","daemon_state":"up"},{"daemon_id":"d2","daemon_state":"down"},{"daemon_id":"d3","daemon_state":"up","missing":true}]}`
	const oneWhole = `{"log_id":"00000000-0000-4000-8000-000000000001","name":"l1","ack_quorum":2,"replicas":[
		{"daemon_id":"d1","daemon_state":"up","state":"allocated","reported":{"bytes":1000,"unwritten_bytes":600}},
		{"daemon_id":"d2","daemon_state":"up","state":"allocated"},
		{"daemon_id":"d3","daemon_state":"up","state":"allocated","reported":{"bytes":1000}}]}`
	for name, tt := range map[string]struct {
		status   int // 0 never answers
		body     string
		patience time.Duration
		want     string
	}{
		"daemons":    {200, twoDown, patience, "log l1 needs 2 of its 3 replicas, but those on d2, d3 are unavailable; waiting for them"},
		"a volume's": {200, strings.Replace(twoDown, `"name"`, `"volume":"v1","name"`, 1), patience, "are permanently lost, `graven volume recover v1`)"},
		"all of a volume": {
			200, strings.NewReplacer(`"name"`, `"volume":"v1","name"`, `"daemon_state":"up"`, `"lacks":"down"`).Replace(twoDown), patience,
			"those on d1, d2, d3 are unavailable; waiting for them (see `graven daemon ls` and, if they are permanently lost, `graven volume recover v1 --new-log`)",
		},
		"damage": {
			200, strings.ReplaceAll(twoDown, `"missing":true`, `"reported":{"suspect":true}`), patience,
			"log l1 is damaged on d3, and unavailable on d2",
		},
		"old agents": { // the daemons get the same answer
			200, strings.NewReplacer("true", "false", `"name"`, `"version":"0.11.0","name"`).Replace(twoDown), patience,
			"log l1 has replicas on agents that are older than 0.12.0: d1, d2, d3",
		},
		"new replicas":     {200, oneWhole, patience, "log l1 is new; waiting until its replicas are created: d1 40%, d2"},
		"nothing in sight": {200, strings.ReplaceAll(twoDown, "true", "false"), patience, ""},
		"no such log":      {404, `{"type":"urn:graven:problem:not-found","status":404,"title":"t"}`, patience, ""},
		"etcd is down":     {503, `{"type":"urn:graven:problem:unavailable","status":503,"title":"t"}`, patience, "log l1 can't be opened without the API: "},
		"a deaf API":       {0, "", 10 * time.Millisecond, "no answer"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if tt.status == 0 {
					<-r.Context().Done()
					return
				}
				w.Header().Set("Content-Type", "application/json")
				if tt.status >= 400 {
					w.Header().Set("Content-Type", "application/problem+json")
				}
				w.WriteHeader(tt.status)
				_, _ = w.Write([]byte(tt.body))
			}))
			defer srv.Close()
			client, err := apiclient.New([]string{srv.URL}, apiclient.Options{})
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			api := client.API()
			got := waitText(t.Context(), api, "l1", tt.patience)
			if tt.want == "" && got != "" || !strings.Contains(got, tt.want) {
				t.Errorf("says %q, want %q", got, tt.want)
			}
			ended, cancel := context.WithCancel(t.Context())
			cancel()
			if got := waitText(ended, api, "l1", tt.patience); got != "" {
				t.Errorf("when nobody waits any more: %q", got)
			}
		})
	}
}

func TestALearnerIsNotCounted(t *testing.T) {
	t.Parallel()
	l := openapi.Log{Name: "l1", AckQuorum: 2, Replicas: []openapi.Replica{
		{DaemonID: "d1", DaemonState: openapi.DaemonUp},
		{DaemonID: "d2", DaemonState: openapi.DaemonDown},
		{DaemonID: "d3", DaemonState: openapi.DaemonDown},
		{DaemonID: "d5", DaemonState: openapi.DaemonDown, State: openapi.ReplicaLearner},
	}}
	if got := missingText(&l); !strings.Contains(got, "needs 2 of its 3 replicas, but those on d2, d3 are unavailable") {
		t.Errorf("what is missing: %s", got)
	}
	l.Replicas[1].DaemonState, l.Replicas[1].Lacks = openapi.DaemonUp, openapi.LacksReach
	if got := missingText(&l); !strings.Contains(got, "those on d2, d3 are unavailable") {
		t.Errorf("with one that can't be dialled: %s", got)
	}
	l.Replicas[1].Lacks = openapi.LacksAll // it answers, and an open fills it
	if got := missingText(&l); got != "" {
		t.Errorf("with 2 of 3 there: %s", got)
	}
}
