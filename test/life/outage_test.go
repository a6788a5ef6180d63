package life

import (
	"bytes"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/volume/manage"
)

// alone returns a life with a volume that has no policy.
func alone(t *testing.T) *life {
	if testing.Short() {
		t.Skip("it waits for a target")
	}
	t.Parallel()
	l := newWorld(t).newLife(t, 1)
	l.primary = l.create()
	l.write(l.primary)
	l.awaitTargets()
	return l
}

func TestRestoreKeepsItsProgress(t *testing.T) {
	const regions = 10 // two steps
	l, ctx := alone(t), t.Context()
	l.run(openapi.JobRequest{Kind: openapi.JobGrow, Volume: l.primary.id, SizeBytes: regions * regionSize})
	served := l.open(l.primary)
	content := func(region int64) []byte { return bytes.Repeat([]byte{byte(1 + region)}, regionSize) }
	for region := range int64(regions) {
		l.ok(served.WriteAt(content(region), region*regionSize))
	}
	backUp := openapi.JobRequest{Kind: openapi.JobBackup, Volume: l.primary.id, Target: l.s3.name}
	l.run(backUp)

	var firsts, refusals atomic.Int32
	var isBack atomic.Bool
	pieces := filesIn(l.s3.dir, "pieces/")
	l.s3.suffer(func(r *http.Request, object string) s3Error {
		if object == pieces[1] && r.Method == http.MethodGet {
			firsts.Add(1)
		}
		if object != pieces[regions-1] || isBack.Load() {
			return s3Error{}
		}
		refusals.Add(1)
		return away()
	})
	r := openapi.JobRequest{Kind: openapi.JobRestore, Volume: "restored", Backup: l.primary.id, Target: l.s3.name}
	jobs, job := apiclient.NewJobs(l.owner.api), get(l.owner.volumes.Start(ctx, r))(t)
	await.Until(t, "a long outage", func() bool { return refusals.Load() > 4 })
	l.ok(served.WriteAt(make([]byte, blockSize), 0))
	l.run(backUp) // the next owner must not take this one
	l.InterruptJobs(strings.TrimPrefix(get(jobs.Get(ctx, job.JobID))(t).Owner, "agent "))
	isBack.Store(true)
	job = get(jobs.Wait(ctx, job.JobID, nil))(t)
	l.want(job.Attempts == 2 && firsts.Load() == 1, "%d owners have read a piece %d times", job.Attempts, firsts.Load())

	restored, got := get(l.owner.Open(ctx, r.Volume, manage.GatewayOptions{}))(t), make([]byte, regionSize)
	defer restored.Close()
	for region := range int64(regions) {
		l.ok(restored.ReadAt(got, region*regionSize))
		l.want(bytes.Equal(got, content(region)), "region %d differs", region)
	}

	r.Volume = "damaged"
	l.ok(nil, os.Remove(filepath.Join(l.s3.dir, pieces[regions-1])))
	l.want(errorOf(l.try(l.owner, r)) != nil, "a damaged backup was restored")
	l.want(errors.Is(errorOf(l.owner.Find(ctx, r.Volume)), manage.ErrNotFound), "the first step has left a volume")
	l.wantAlarm(openapi.AlarmBackupDamaged, l.primary, true)
}

// One agent loses the right to write after its last probe.
func TestBackupsAvoidAnAgentThatCannotWrite(t *testing.T) {
	l := alone(t)
	var refusals atomic.Int32
	l.s3.suffer(func(r *http.Request, _ string) s3Error {
		api, only := l.admin.api, &openapi.ListJobsParams{Unfinished: true}
		list, _ := apicall.Answer[openapi.JobList](api.ListJobsWithResponse(r.Context(), only))
		if r.Method != http.MethodPut || len(list.Items) == 0 || list.Items[0].Owner != "agent d1" {
			return s3Error{}
		}
		refusals.Add(1)
		return denied()
	})
	for n := 0; n < 10 || refusals.Load() == 0; n++ {
		l.intact(l.s3)
	}

	l.s3.suffer(refusing(http.MethodPut, "", denied()))
	_, err := l.try(l.owner, openapi.JobRequest{Kind: openapi.JobBackup, Volume: l.primary.id, Target: l.s3.name})
	l.want(openapi.IsProblem(err, openapi.ProblemJobFailed), "a backup that no agent can write: %v", err)
	l.wantRestored(l.newest(l.primary, l.s3))
}

func TestFullBucketOfGarage(t *testing.T) {
	l := alone(t)
	l.main = l.s3
	l.setPolicy(1)
	full := s3Error{http.StatusForbidden, "AccessDenied", "Forbidden: Bucket size quota is reached, maximum total size"}
	l.s3.suffer(func(r *http.Request, object string) s3Error {
		if len(filesIn(l.s3.dir, "pieces/")) < 4 {
			return s3Error{}
		}
		return refusing(http.MethodPut, "pieces/", full)(r, object)
	})
	for range 5 {
		l.tick()
	}
}
