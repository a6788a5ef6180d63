package clustercmd

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/gravenio/graven/cmd/graven/internal/cmdtest"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/openapi"
)

func TestMaintenanceWaitsForPublishedGateways(t *testing.T) {
	t.Parallel()
	moves := []openapi.Publication{
		{DaemonID: "d1", State: openapi.PublicationServing},
		{DaemonID: "d2", State: openapi.PublicationStarting},
		{DaemonID: "d2", State: openapi.PublicationServing},
	}
	var looks atomic.Int32
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut {
			cmdtest.AnswerJSON(w, http.StatusOK, openapi.Daemon{DaemonID: "d1"})
			return
		}
		cmdtest.AnswerJSON(w, http.StatusOK, openapi.VolumeList{Items: []openapi.Volume{
			{VolumeID: "1", Name: "moving", Publication: &moves[min(int(looks.Add(1)), len(moves))-1]},
			{VolumeID: "2", Name: "bound", Publication: &openapi.Publication{DaemonID: "d1", Stays: true}},
			{VolumeID: "3", Name: "other", Publication: &openapi.Publication{DaemonID: "d3", State: openapi.PublicationStarting}},
		}})
	}))
	defer api.Close()
	_, errs, status := cmdtest.Command(NewDaemon).Output(t, "daemon", "maintenance", "d1", "--api", api.URL)
	if status != ui.ExitOK || int(looks.Load()) != len(moves) || !strings.Contains(errs, "no other agent can serve the published volume bound;") {
		t.Errorf("exit status %d after %d looks: %s", status, looks.Load(), errs)
	}
}
