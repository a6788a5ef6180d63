package ui

import (
	"encoding/pem"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// An agent starts gateways long after the servers of its own start are gone.
func TestChildGetsTheServersThatWereLearned(t *testing.T) {
	t.Parallel()
	const later = "https://127.0.0.2:7070"
	first := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Graven-Servers", "https://"+r.Host+","+later)
	}))
	defer first.Close()
	a := &App{Endpoints: first.URL, Streams: Streams{Err: io.Discard}}
	defer a.closeClients()
	a.Files.CA = filepath.Join(t.TempDir(), "ca.crt")
	if err := os.WriteFile(a.Files.CA, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: first.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	api, err := a.Client()
	if err == nil {
		_, err = api.GetDaemonWithResponse(t.Context(), "d1")
	}
	if args, _ := a.ForChild(); err != nil || !slices.Contains(args, "--api="+first.URL+","+later) {
		t.Errorf("the child gets %q: %v", args, err)
	}
}
