package jobcmd

import (
	"bytes"
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/gravenio/graven/cmd/graven/internal/cmdtest"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/openapi"
)

const (
	firstID  = "0199c7a2-5b1e-7c40-8d2f-3a6b9e0f1c55"
	secondID = "0199c7b3-5b1e-7c40-8d2f-3a6b9e0f1c56"
)

// serveJob returns the URL of an API whose first job passes through the states, one for each request.
func serveJob(t *testing.T, states ...openapi.Job) string {
	t.Helper()
	for i := range states {
		states[i].JobID, states[i].Kind, states[i].Volume = firstID, openapi.JobCheck, "v1"
		states[i].Volumes = []openapi.JobVolume{{Name: "v1"}, {Name: "v2"}}
	}
	var requests atomic.Int32
	mux := http.NewServeMux()
	mux.HandleFunc("GET /v1/jobs", func(w http.ResponseWriter, _ *http.Request) {
		cmdtest.AnswerJSON(w, http.StatusOK, openapi.JobList{Items: []openapi.Job{states[0], {JobID: secondID}}})
	})
	mux.HandleFunc("GET /v1/jobs/"+firstID, func(w http.ResponseWriter, _ *http.Request) {
		cmdtest.AnswerJSON(w, http.StatusOK, states[min(int(requests.Add(1)), len(states))-1])
	})
	mux.HandleFunc("DELETE /v1/jobs/"+firstID, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Get("abandon") != "true" {
			cmdtest.Problem(http.StatusConflict, openapi.ProblemConflict)(w)
			return
		}
		cmdtest.AnswerJSON(w, http.StatusOK, states[len(states)-1])
	})
	s := httptest.NewServer(mux)
	t.Cleanup(s.Close)
	return s.URL
}

func TestCommands(t *testing.T) {
	t.Parallel()
	notices := []openapi.JobNotice{{Level: "note", Text: "a copy is away"}}
	running := openapi.Job{State: openapi.JobRunning, Notices: notices, Progress: &openapi.JobProgress{Step: "check", Text: "half read"}}
	done := openapi.Job{State: openapi.JobDone, Notices: notices}
	damaged := openapi.Job{State: openapi.JobDone, Result: &openapi.JobResult{DamagedCopies: 1}}
	failed := openapi.Job{State: openapi.JobFailed, Problem: &openapi.Problem{Type: openapi.ProblemJobFailed, Detail: "it broke"}}
	for _, c := range []struct {
		args   string
		end    openapi.Job
		status int
		want   string
	}{
		{"ls", done, ui.ExitOK, firstID + " check v1,v2 running"},
		{"show 0199C7A", done, ui.ExitOK, "state running: half read"},
		{"show 0199c7", done, ui.ExitUsage, "several jobs begin with"},
		{"show ff", done, ui.ExitFailed, `no job's ID begins with "ff"`},
		{"wait " + firstID, done, ui.ExitOK, "note: a copy is away\nhalf read\njob "},
		{"wait " + firstID, damaged, ui.ExitFailed, "are damaged or missing"},
		{"wait " + firstID, failed, ui.ExitFailed, "it broke"},
		{"cancel " + firstID, failed, ui.ExitFailed, "only --abandon ends"},
		{"cancel --abandon " + firstID, failed, ui.ExitOK, "state failed: it broke"},
	} {
		out, errs, status := cmdtest.Command(New).Output(t, strings.Fields("job "+c.args+" --api "+serveJob(t, running, c.end))...)
		if got := cmdtest.Squeezed(errs + out); status != c.status || !strings.Contains(got, c.want) {
			t.Errorf("job %s: exit status %d, want %d and %q:\n%s", c.args, status, c.status, c.want, got)
		}
	}
}

func TestInterruptedWaitSaysThatTheJobGoesOn(t *testing.T) {
	t.Parallel()
	ctx, interrupt := context.WithCancelCause(t.Context())
	defer interrupt(nil)
	var errs bytes.Buffer
	streams := ui.Streams{Out: &errs, Err: cmdtest.WriterFunc(func(b []byte) (int, error) { interrupt(ui.ErrSignal); return errs.Write(b) })}
	api := serveJob(t, openapi.Job{State: openapi.JobWaiting, WaitsFor: "its turn"})
	status := cmdtest.Command(New).Run(ctx, []string{"job", "wait", firstID, "--api", api}, streams)
	if status != ui.ExitFailed || !strings.Contains(errs.String(), "error: interrupted\nhint: the job goes on") {
		t.Errorf("exit status %d:\n%s", status, &errs)
	}
}

type ownerFunc func() (*openapi.Job, error)

func (f ownerFunc) RunJob(context.Context, string) (*openapi.Job, error) { return f() }

func TestAwaitOwnsOnlyAJobThatNeedsAnOwner(t *testing.T) {
	t.Parallel()
	waiting, orphan, done := openapi.Job{State: openapi.JobWaiting}, openapi.Job{State: openapi.JobWaiting, NeedsOwner: true}, openapi.Job{State: openapi.JobDone}
	forbidden := &openapi.ProblemError{Problem: openapi.Problem{Type: openapi.ProblemForbidden}}
	for name, c := range map[string]struct {
		states []openapi.Job
		job    *openapi.Job
		err    error
		claims int
	}{
		"an agent takes it":      {[]openapi.Job{waiting, done}, nil, nil, 0},
		"nobody takes it":        {[]openapi.Job{waiting, orphan}, &done, nil, 1},
		"another one was first":  {[]openapi.Job{orphan, done}, &waiting, nil, 1},
		"the store is elsewhere": {[]openapi.Job{orphan, done}, &orphan, &openapi.ProblemError{Problem: openapi.Problem{Type: openapi.ProblemStoreUnreachable}}, 1},
		"a viewer waits":         {[]openapi.Job{orphan, orphan, done}, nil, forbidden, 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := &ui.App{Streams: ui.Streams{Err: &bytes.Buffer{}}, Endpoints: serveJob(t, c.states...)}
			claims := 0
			job, err := Await(t.Context(), a, ownerFunc(func() (*openapi.Job, error) { claims++; return c.job, c.err }), firstID)
			if err != nil || job.State != openapi.JobDone || claims != c.claims {
				t.Errorf("%+v, %v, after %d claims", job, err, claims)
			}
		})
	}
}
