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
	for listing, want := range map[int]bool{http.StatusOK: true, http.StatusForbidden: false} {
		var cancelled atomic.Bool
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/v1/volumes/v1" { // for its ETag
				cmdtest.AnswerJSON(w, http.StatusOK, openapi.Volume{Name: "v1"})
				return
			}
			switch r.Method {
			case http.MethodGet:
				cmdtest.AnswerJSON(w, listing, openapi.TargetList{})
			case http.MethodDelete:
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

func TestFailedDemotionSparesTheRestOfItsGuest(t *testing.T) {
	t.Parallel()
	for _, changed := range [][]string{nil, {"a"}} {
		p := &plan{}
		for _, v := range [][2]string{{"a", "vm"}, {"b", "vm"}, {"c", "vm"}, {"d", "other"}} {
			verdict := openapi.Verdict{Volume: v[0], Group: v[1], State: openapi.VerdictPlanned}
			p.items = append(p.items, &item{Verdict: verdict})
		}
		if jobs := batchesOf(p, openapi.JobDemote); len(jobs) != len(p.items) {
			t.Fatalf("%d jobs demote %d volumes", len(jobs), len(p.items))
		}
		p.items[1].State = openapi.VerdictFailed
		spareGuest(p, p.items[1], changed)
		if c, d := p.items[2], p.items[3]; c.isPlanned() != (changed != nil) || !d.isPlanned() {
			t.Errorf("after the demotion of %v, c is %s and d %s", changed, c.State, d.State)
		}
	}
}
