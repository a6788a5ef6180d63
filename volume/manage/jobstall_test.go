package manage_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/testport"
	"github.com/gravenio/graven/volume/manage"
)

// withoutDisks returns a manager that reaches no store disk, although the control plane knows of no failure.
func withoutDisks(t *testing.T) *manage.Manager {
	t.Helper()
	forward, closed := httputil.NewSingleHostReverseProxy(get(url.Parse(api))(t)), testport.Reserve(t)
	address := regexp.MustCompile(`127\.0\.0\.1:\d+`)
	return managerBehind(t, func(w http.ResponseWriter, r *http.Request) bool {
		if !strings.HasSuffix(r.URL.Path, "/copies") {
			return false
		}
		answer := httptest.NewRecorder()
		r.Header.Del("Accept-Encoding")
		forward.ServeHTTP(answer, r)
		w.Header().Set("Content-Type", answer.Header().Get("Content-Type"))
		w.WriteHeader(answer.Code)
		_, _ = w.Write(address.ReplaceAll(answer.Body.Bytes(), []byte(closed))) // the manager reports a failure
		return true
	})
}

// runCutOff creates a job, and owns it without the store disks until the job has ended or is given back.
func runCutOff(t *testing.T, r openapi.JobRequest) (*disk, *openapi.Job) {
	t.Helper()
	d := changedSince(t, small(1<<20))
	ctx, cancel := context.WithTimeout(t.Context(), patience/2)
	defer cancel()
	r.ByCaller = true
	job, err := withoutDisks(t).RunJob(ctx, d.post(r))
	if ctx.Err() != nil || job == nil {
		t.Fatalf("the owner has kept the job: %v", err)
	}
	return d, job
}

func TestOwnerGivesBackAnOpenThatStalls(t *testing.T) {
	long(t)
	d, job := runCutOff(t, openapi.JobRequest{Kind: openapi.JobRollback, Snapshot: "a"})
	if job.State != openapi.JobWaiting || job.Attempts != 0 || !strings.Contains(job.WaitsFor, "volume "+d.name) {
		t.Errorf("the job is %+v", job)
	}
	get(jobsOf(t).Cancel(t.Context(), job.JobID, false))(t)
	d.want(2, 0, 4096)
}

func TestOpenThatStallsEndsAtTheDeadline(t *testing.T) {
	long(t)
	d, job := runCutOff(t, openapi.JobRequest{Kind: openapi.JobSnapshot, Snapshot: "b", DeadlineSeconds: 3})
	wantProblem(t, "the job", errorOf(d.awaitJob(job.JobID)), openapi.ProblemJobExpired)
	if n := d.record().SnapshotCount; n != 1 {
		t.Errorf("the volume has %d snapshots", n)
	}
}
