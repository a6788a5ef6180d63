package ui

import (
	"strings"
	"testing"
)

func TestMetricsAddress(t *testing.T) {
	t.Parallel()
	for _, bad := range []string{"7000", "0.0.0.0:7000", ":7000", "h1:7000"} {
		if CheckMetricsAddress(bad) == nil {
			t.Errorf("%s is accepted", bad)
		}
	}
}

func TestMetricsUserNeedsNoEntry(t *testing.T) {
	t.Parallel()
	if u := (&App{metricsUser: "54321"}).metricsReader(); u == nil || u.Uid != "54321" {
		t.Errorf("a number is the user %v", u)
	}

	var said strings.Builder
	a := &App{Streams: Streams{Err: &said}, metricsUser: "no-such-user"}
	stop, err := a.ServeMetrics("127.0.0.1:0")
	if err != nil {
		t.Fatalf("with an unknown user: %v", err)
	}
	stop()
	if !strings.Contains(said.String(), "no-such-user") {
		t.Errorf("got %q, want a warning", &said)
	}
}
