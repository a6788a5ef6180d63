package logcmd

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/gravenio/graven/cmd/graven/internal/cmdtest"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/openapi"
)

func TestCreateRefusesToExcludeAnUnknownDaemon(t *testing.T) {
	t.Parallel()
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet {
			t.Errorf("the command sends %s %s", r.Method, r.URL)
		}
		cmdtest.AnswerJSON(w, http.StatusOK, openapi.DaemonList{Items: []openapi.Daemon{{DaemonID: "d1"}}})
	}))
	defer api.Close()
	_, errs, status := cmdtest.Command(New).Output(t, "log", "create", "l1", "--exclude", "d1,typo", "--api", api.URL)
	if status != ui.ExitFailed || !strings.Contains(errs, `"typo"`) {
		t.Errorf("exit status %d: %s", status, errs)
	}
}
