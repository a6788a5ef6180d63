package ui

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gravenio/graven/openapi"
)

func TestDrainWaitOutlastsAnOutageButNoRefusal(t *testing.T) {
	t.Parallel()
	var requests atomic.Int32
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader([]int{http.StatusServiceUnavailable, http.StatusUnauthorized, http.StatusNotFound}[min(2, requests.Add(1)-1)])
	}))
	defer srv.Close()
	api, err := openapi.NewClientWithResponses(srv.URL)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if _, err := (&App{Streams: Streams{Err: io.Discard}}).AwaitDrain(ctx, api, Drain{DaemonID: "d1"}); !isDenied(err) || requests.Load() != 2 {
		t.Errorf("after %d requests: %v", requests.Load(), err)
	}
}

func TestDrainSaysThatTheAlarmsAreUnknown(t *testing.T) {
	t.Parallel()
	srv := httptest.NewServer(http.NotFoundHandler())
	defer srv.Close()
	api, err := openapi.NewClientWithResponses(srv.URL)
	if err != nil {
		t.Fatal(err)
	}
	if text := (&Drain{DaemonID: "d1"}).diskAlarms(t.Context(), api); !strings.Contains(text, "404") {
		t.Errorf("the progress ends with %q", text)
	}
}
