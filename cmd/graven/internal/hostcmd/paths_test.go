package hostcmd

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/gravenio/graven/cluster/manager"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/openapi"
)

// mappedVolume is mapped to host h7, whose paths through the agents d1, d2 and so on have these states.
func mappedVolume(states ...string) openapi.Volume {
	m := &openapi.Mapping{}
	for i, state := range states {
		m.Paths = append(m.Paths, openapi.MappingPath{DaemonID: "d" + string(rune('1'+i)), State: state})
	}
	clients := &openapi.VolumeClients{Items: []openapi.VolumeClient{{Name: "h7", Mapping: m}}}
	return openapi.Volume{Name: "web", Publication: &openapi.Publication{}, Clients: clients}
}

// apiWith is the API of a healthy cluster with one volume.
func apiWith(t *testing.T, v openapi.Volume, draining ...openapi.Daemon) *openapi.ClientWithResponses {
	t.Helper()
	answers := map[string]any{
		"/v1/daemons":    openapi.DaemonList{Items: draining},
		"/v1/daemons/d1": openapi.Daemon{State: openapi.DaemonDraining},
		"/v1/status":     map[string]any{"maintenance": struct{}{}},
		"/v1/volumes":    openapi.VolumeList{Items: []openapi.Volume{v}},
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(answers[r.URL.Path])
	}))
	t.Cleanup(server.Close)
	api, err := openapi.NewClientWithResponses(server.URL)
	if err != nil {
		t.Fatal(err)
	}
	return api
}

func TestHostWithALastPathStays(t *testing.T) {
	t.Parallel()
	target := manager.Listed{Name: "h1", Daemon: "d1"}
	for states, want := range map[string]struct{ isRefused, isWarned bool }{
		"active disconnected disconnected": {true, false},
		"standby":                          {true, false},
		"single unavailable unavailable":   {true, false},
		"single single":                    {true, false},
		"active disconnected standby":      {false, true},
		"disconnected active":              {false, false},
		"disconnected disconnected":        {false, false},
	} {
		api := apiWith(t, mappedVolume(strings.Fields(states)...))
		why, err := (&maintenance{client: api, target: target}).obstacle(t.Context(), 0)
		if strings.Contains(why, "h7") != want.isRefused || err != nil {
			t.Errorf("a maintenance with the paths %s has the obstacle %q: %v", states, why, err)
		}

		var said strings.Builder
		r := removal{app: app{App: &ui.App{Streams: ui.Streams{Err: &said}}}, client: api, target: target}
		check := r.announcePaths
		if want.isRefused { // before it needs a host
			check = r.drain
		}
		err = check(t.Context())
		if (err != nil) != want.isRefused || strings.Contains(said.String(), "h7") != want.isWarned {
			t.Errorf("a removal with the paths %s: %v; it says %q", states, err, &said)
		}
	}
}

// An operator replaces all hardware, and removes the former hosts at the same time.
func TestPathsOfOtherLeavingHostsDontCount(t *testing.T) {
	t.Parallel()
	for draining, isRefused := range map[string]bool{"d1": false, "d1 d2": false, "d2 d3": true, "d1 d2 d3": true} {
		var daemons []openapi.Daemon
		for id := range strings.FieldsSeq(draining) {
			daemons = append(daemons, openapi.Daemon{DaemonID: id})
		}
		r := removal{
			app:    app{App: &ui.App{Streams: ui.Streams{Err: io.Discard}}},
			client: apiWith(t, mappedVolume("active", "standby", "standby"), daemons...),
			target: manager.Listed{Name: "h1", Daemon: "d1"},
		}
		before, after := r.announcePaths(t.Context()), r.drainAgent(t.Context())
		if (before != nil) != isRefused || (after != nil) != isRefused {
			t.Errorf("a removal of d1 while %s are draining: %v before its drain, %v after it", draining, before, after)
		}
	}
}
