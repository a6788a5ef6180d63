package volumecmd

import (
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"sync"
	"testing"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/cmdtest"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/openapi"
)

// withClients runs a command against volumes that have clients, such as "h1 h2:evicted". It returns the exit status,
// and the volumes whose clients were changed.
func withClients(
	t *testing.T, volumes map[string]string, command cmdtest.Command, line, input string,
) (status int, changed string) {
	t.Helper()
	var mu sync.Mutex
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		name, clients := path.Base(strings.TrimSuffix(r.URL.Path, "/clients")), &openapi.VolumeClients{}
		for text := range strings.FieldsSeq(volumes[name]) {
			c := openapi.VolumeClient{Name: text, State: openapi.ClientWriter}
			if name, ok := strings.CutSuffix(text, ":evicted"); ok {
				c = openapi.VolumeClient{Name: name, State: openapi.ClientEvicted}
			}
			clients.Items = append(clients.Items, c)
		}
		switch r.Method {
		case http.MethodGet:
			v := openapi.Volume{Name: name, VolumeID: name, Publication: &openapi.Publication{}, Clients: clients}
			cmdtest.AnswerJSON(w, http.StatusOK, v)
		case http.MethodDelete:
			w.WriteHeader(http.StatusNoContent)
		default:
			changed += name
			cmdtest.AnswerJSON(w, http.StatusOK, clients)
		}
	}))
	streams := ui.Streams{In: strings.NewReader(input), Out: t.Output(), Err: t.Output()}
	status = command.Run(t.Context(), strings.Fields(line+" --api "+api.URL), streams)
	api.Close()
	return status, changed
}

func TestFenceThatMatchesNoClientFails(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		a, b, input string
		status      int
		changed     string
	}{
		{"h1 h2", "h2", "action=off", 0, "ab"},
		{"h1 h2.site", "h2.site", "action=off", 1, ""},
		{"10.0.0.2", "h2", "action=off", 1, "b"},
		{"", "", "action=off", 1, ""},
		{"h2:evicted H2.site", "h2", "action=off", 1, "ab"},
		{"h2:evicted h2.site", "h2:evicted", "action=status", 1, "ab"},
		{"h2:evicted h2.site:evicted", "h2", "action=off", 0, "ab"},
		{"h1", "", "action=off\nnodes=h1,h2", 0, "ab"},
		{"h1 10.0.0.2", "h1", "action=off\nnodes=h1,h2", 1, "b"},
		{"h1", "h1", "action=off\nnodes=h1,h2.site", 1, ""},
		{"h1", "", "action=on", 0, "ab"},
		{"h1", "", "action=status", 0, ""},
	} {
		status, changed := withClients(t, map[string]string{"a": c.a, "b": c.b}, NewFence, "fence-agent",
			"volumes=a,b\nplug=h2\n"+c.input)
		if status != c.status || changed != c.changed {
			t.Errorf("%#v: exit status %d, and a change of %q", c, status, changed)
		}
	}
}

func TestMistypedClientFails(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]int{
		"evict a h1": 0, "evict a h9": 1, "evict a h9 --force": 0, "admit a h2": 0, "admit a h9": 1, "unmap a h9": 1,
		"release a --hostname h1": 0, "release a --hostname h9": 1,
	} {
		status, changed := withClients(t, map[string]string{"a": "h1 h2:evicted"}, New, "volume "+line, "")
		if status != want || (changed != "") != (want == 0) {
			t.Errorf("%s: exit status %d, want %d; changed: %q", line, status, want, changed)
		}
	}
}

func TestMistypedHostOrVolumeFails(t *testing.T) {
	t.Parallel()
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/v1/volumes/v1":
			cmdtest.AnswerJSON(w, http.StatusOK, openapi.Volume{Name: "v1", VolumeID: "v1"})
		case "/v1/volumes/v1/hosts":
			hosts := []openapi.VolumeHost{{Host: "h1", EntryID: "e"}}
			cmdtest.AnswerJSON(w, http.StatusOK, openapi.VolumeHosts{Hosts: hosts})
		default:
			cmdtest.Problem(http.StatusNotFound, openapi.ProblemNotFound)(w)
		}
	}))
	defer api.Close()
	for flags, want := range map[string]int{"": ui.ExitOK, "--hostname h9": ui.ExitFailed} {
		line := strings.Fields("volume release v1 --api " + api.URL + " " + flags)
		if _, said, status := cmdtest.Command(New).Output(t, line...); status != want {
			t.Errorf("release %s: exit status %d, want %d: %s", flags, status, want, said)
		}
	}

	detach := cmdtest.Command(func(a *ui.App) *cobra.Command {
		return &cobra.Command{Use: "detach", RunE: func(cmd *cobra.Command, args []string) error {
			return checkNotMistyped(cmd.Context(), a, args[0])
		}}
	})
	for name, want := range map[string]int{"v1": ui.ExitOK, "v9": ui.ExitFailed} {
		if _, said, status := detach.Output(t, "detach", name, "--api", api.URL); status != want {
			t.Errorf("detach %s: exit status %d, want %d: %s", name, status, want, said)
		}
	}
}
