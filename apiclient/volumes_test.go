package apiclient

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/gravenio/graven/openapi"
)

// jobServer has one volume, whose ETag rises with each read. It passes posted jobs to post, and
// requests for a job to get.
func jobServer(t *testing.T, post, get http.HandlerFunc) string {
	t.Helper()
	var reads atomic.Int32
	mux := http.NewServeMux()
	mux.HandleFunc("GET /v1/volumes/{volume}", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("ETag", fmt.Sprintf(`"%d"`, reads.Add(1)))
		answerJSON(w, openapi.Volume{VolumeID: "id"})
	})
	mux.HandleFunc("POST /v1/jobs", post)
	mux.HandleFunc("GET /v1/jobs/j1", func(w http.ResponseWriter, r *http.Request) { get(w, r) })
	return serve(t, mux.ServeHTTP)
}

func answerJSON(w http.ResponseWriter, v any) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(v)
}

func jobIn(state openapi.JobState) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { answerJSON(w, openapi.Job{JobID: "j1", State: state}) }
}

func volumesAt(t *testing.T, progress func(*openapi.Job), servers ...string) *Volumes {
	t.Helper()
	return NewVolumes(client(t, Options{}, servers...).API(), progress)
}

// Exactly the exclusive kinds name the volume by its ID and its ETag.
func TestVolumesRequests(t *testing.T) {
	t.Parallel()
	var s seen
	ctx := t.Context()
	v := volumesAt(t, nil, jobServer(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		s.add(fmt.Sprint(string(body), " ", r.Header.Get("If-Match") != ""))
		jobIn(openapi.JobDone)(w, r)
	}, nil))
	sends := func(want string) func(*openapi.Job, error) {
		return func(_ *openapi.Job, err error) {
			t.Helper()
			if got := strings.ReplaceAll(strings.Join(s.take(), ";"), `"`, ""); err != nil || got != want {
				t.Errorf("sent %s, %v; want %s", got, err, want)
			}
		}
	}
	sends("{kind:create,size_bytes:4096,volume:v} false")(v.Create(ctx, "v", 4096))
	sends("{from:{snapshot:s,volume:o},kind:clone,volume:v} false")(v.Clone(ctx, "v", "o", "s"))
	sends("{kind:snapshot,snapshot:s,volume:v} false")(v.Snapshot(ctx, "v", "s"))
	sends("{kind:delete_snapshot,snapshot:s,volume:v} false")(v.DeleteSnapshot(ctx, "v", "s"))
	sends("{kind:grow,size_bytes:4096,volume:v} false")(v.Grow(ctx, "v", 4096))
	sends("{kind:flatten,volume:v} false")(v.Flatten(ctx, "v"))
	sends("{kind:move,store:cluster://,volume:v} false")(v.Move(ctx, "v", "cluster://"))
	sends("{kind:check,volume:v} false")(v.Check(ctx, "v"))
	sends("{kind:rollback,snapshot:s,volume:id} true")(v.Rollback(ctx, "v", "s"))
	sends("{kind:snapshot,snapshot:s,volumes:[v,w]} false")(v.SnapshotGroup(ctx, []string{"v", "w"}, "s"))
	sends("{kind:rollback,snapshot:s,volumes:[id,w]} true")(v.RollbackGroup(ctx, []string{"v", "w"}, "s"))
	sends("{kind:shrink,size_bytes:4096,volume:id} true")(v.Shrink(ctx, "v", 4096))
	sends("{kind:upgrade,volume:id} true")(v.Upgrade(ctx, "v"))
	sends("{confirms:j0,kind:recover,volume:id} true")(v.Recover(ctx, "v", "j0"))
	sends("{kind:delete,volume:id} true")(v.Delete(ctx, "v", false))
	sends("{kind:delete,volume:id,with_snapshots:true} true")(v.Delete(ctx, "v", true))
	for _, kind := range []openapi.JobKind{openapi.JobDemote, openapi.JobPromote, openapi.JobFollow} {
		sends("{kind:" + string(kind) + ",volume:id} true")(v.Run(ctx, openapi.JobRequest{Kind: kind, Volume: "v"}))
	}
	// The volumes of these kinds need not exist.
	for _, kind := range []openapi.JobKind{openapi.JobRestore, openapi.JobVerify, openapi.JobDeleteBackup} {
		sends("{kind:" + string(kind) + ",volume:v} false")(v.Run(ctx, openapi.JobRequest{Kind: kind, Volume: "v"}))
	}
}

// An outdated ETag is renewed, but not after a lost answer: that request may have rolled the volume
// back before etcd was restored, and a guest may have written since.
func TestVolumesRenewAnETag(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		statuses []int // of the posts
		sent     []string
		fails    bool
	}{
		"outdated":            {[]int{412, 200}, []string{`"1"`, `"2"`}, false},
		"always outdated":     {[]int{412, 412, 412, 412, 412, 200}, []string{`"1"`, `"2"`, `"3"`, `"4"`, `"5"`}, true},
		"after a lost answer": {[]int{502, 412, 200}, []string{`"1"`, `"1"`}, true},
	} {
		var s seen
		var posts atomic.Int32
		post := func(w http.ResponseWriter, r *http.Request) {
			s.add(r.Header.Get("If-Match"))
			switch status := c.statuses[posts.Add(1)-1]; status {
			case http.StatusOK:
				jobIn(openapi.JobDone)(w, r)
			case http.StatusPreconditionFailed:
				problem(w, status, openapi.ProblemPreconditionFailed)
			default:
				w.WriteHeader(status)
			}
		}
		_, err := volumesAt(t, nil, jobServer(t, post, nil), jobServer(t, post, nil)).Rollback(t.Context(), "v", "s")
		if sent := s.take(); openapi.IsProblem(err, openapi.ProblemPreconditionFailed) != c.fails || !c.fails && err != nil || !slices.Equal(sent, c.sent) {
			t.Errorf("%s: %v after the ETags %v, want %v", name, err, sent, c.sent)
		}
	}
}

func TestVolumesWaitAndReportProgress(t *testing.T) {
	t.Parallel()
	var gets atomic.Int32
	var states []openapi.JobState
	v := volumesAt(t, func(job *openapi.Job) { states = append(states, job.State) }, jobServer(t, jobIn(openapi.JobWaiting), func(w http.ResponseWriter, r *http.Request) {
		switch gets.Add(1) {
		case 1:
			problem(w, http.StatusServiceUnavailable, openapi.ProblemUnavailable)
		case 2:
			jobIn(openapi.JobRunning)(w, r)
		default:
			answerJSON(w, openapi.Job{JobID: "j1", State: openapi.JobFailed, Problem: &openapi.Problem{Type: openapi.ProblemStoreFull, Status: 409}})
		}
	}))
	job, err := v.Flatten(t.Context(), "v")
	if !openapi.IsProblem(err, openapi.ProblemStoreFull) || job == nil || job.State != openapi.JobFailed {
		t.Errorf("%+v, %v; want the failed job and its problem", job, err)
	}
	if want := []openapi.JobState{openapi.JobWaiting, openapi.JobRunning}; !slices.Equal(states, want) {
		t.Errorf("progress %v, want %v", states, want)
	}
}

// The caller needs the job's ID to wait again, or to cancel the job.
func TestVolumesReturnTheJobWhenTheContextEnds(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	v := volumesAt(t, func(*openapi.Job) { cancel() }, jobServer(t, jobIn(openapi.JobWaiting), jobIn(openapi.JobRunning)))
	if job, err := v.Check(ctx, "v"); !errors.Is(err, context.Canceled) || job == nil || job.JobID != "j1" {
		t.Errorf("%+v, %v", job, err)
	}
}
