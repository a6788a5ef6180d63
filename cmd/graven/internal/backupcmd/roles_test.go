package backupcmd

import (
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/gravenio/graven/cmd/graven/internal/cmdtest"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/openapi"
)

func TestSwitchIsCancelledOnlyIfNoAgentHasItsTarget(t *testing.T) {
	t.Parallel()
	job := openapi.Job{JobID: "j", Kind: openapi.JobDemote, Request: openapi.JobRequest{Target: "offsite"}}
	v1 := openapi.Volume{Name: "v1", Protection: &openapi.Protection{Target: "offsite"}}
	for listing, want := range map[int]bool{http.StatusOK: true, http.StatusForbidden: false} {
		var cancelled atomic.Bool
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.URL.Path == "/v1/volumes/v1": // for its ETag
				cmdtest.AnswerJSON(w, http.StatusOK, v1)
			case r.URL.Path == "/v1/volumes":
				cmdtest.AnswerJSON(w, http.StatusOK, openapi.VolumeList{Items: []openapi.Volume{v1}})
			case r.URL.Path == "/v1/targets":
				cmdtest.AnswerJSON(w, listing, openapi.TargetList{})
			case r.Method == http.MethodGet: // the plan's other facts
				cmdtest.AnswerJSON(w, http.StatusOK, struct{}{})
			case r.Method == http.MethodDelete:
				cancelled.Store(true)
				cmdtest.AnswerJSON(w, http.StatusOK, job)
			default:
				cmdtest.AnswerJSON(w, http.StatusAccepted, job)
			}
		}))
		t.Cleanup(s.Close)
		_, errs, status := cmdtest.Command(NewDemote).Output(t,
			"demote", "v1", "--no-wait", "--targets", t.TempDir(), "--api", s.URL)
		if cancelled.Load() != want || (status != ui.ExitOK) != want {
			t.Errorf("after a listing with %d: cancelled %t, exit status %d: %s",
				listing, cancelled.Load(), status, errs)
		}
	}
}
