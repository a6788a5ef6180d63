package server_test

import (
	"net/http"
	"testing"

	"github.com/gravenio/graven/test/controlplane"
)

// A server that has not read the cluster's state yet denies nothing: programs that reconcile would create or delete then.
func TestStartingServerDeniesNothing(t *testing.T) {
	t.Parallel()
	c := start(t, setup{})
	c.three()
	c.createLog("l1")
	starting := c.beside(controlplane.Options{Starting: true})
	for _, op := range operations(t) {
		want := http.StatusServiceUnavailable
		switch op.path {
		case "/v1/status", "/healthz", "/metrics", "/openapi.yaml", "/openapi.json", "/docs", "/", "/ui/{file}":
			want = http.StatusOK
		}
		if op.path == "/ui/{file}" {
			continue
		}
		r, err := http.NewRequestWithContext(t.Context(), op.method, starting.url+op.on("d1", "l1"), http.NoBody)
		if err != nil {
			t.Fatal(err)
		}
		res, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		_ = res.Body.Close()
		if res.StatusCode != want {
			t.Errorf("%s %s: %d, want %d", op.method, op.path, res.StatusCode, want)
		}
	}
	http.DefaultClient.CloseIdleConnections()
}
