package volumecmd

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/gravenio/graven/cmd/graven/internal/cmdtest"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/openapi"
)

func TestMistypedDaemonOrDormantClientFails(t *testing.T) {
	t.Parallel()
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Method != http.MethodGet:
			t.Errorf("the command sends %s %s", r.Method, r.URL)
			cmdtest.Problem(http.StatusBadRequest, openapi.ProblemInvalidRequest)(w)
		case r.URL.Path == "/v1/daemons":
			cmdtest.AnswerJSON(w, http.StatusOK, openapi.DaemonList{Items: []openapi.Daemon{{DaemonID: "d1"}}})
		default:
			cmdtest.AnswerJSON(w, http.StatusOK, openapi.Volume{
				Name: "v", VolumeID: "v", Publication: &openapi.Publication{},
				Clients: &openapi.VolumeClients{Dormant: []string{"h1"}},
			})
		}
	}))
	defer api.Close()
	for _, line := range []string{
		"release v --hostname typo", "set v --exclude d1,typo", "create v --size 1MiB --exclude d1,typo",
		"adopt cluster:// --all --yes --exclude d1,typo",
	} {
		_, errs, status := cmdtest.Command(New).Output(t, strings.Fields("volume "+line+" --api "+api.URL)...)
		if status != ui.ExitFailed || !strings.Contains(errs, `"typo"`) {
			t.Errorf("%s: exit status %d: %s", line, status, errs)
		}
	}
}
