package life

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/gravenio/graven"
	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/apicall"
	hints "github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/targetfile"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/volume/manage"
)

// backUpAllRegions changes each region first, and the first region by more than a restore buffers.
func (l *life) backUpAllRegions() stored {
	served := l.open(l.primary)
	for range l.primary.disk {
		l.writeTo(served, l.primary)
	}
	l.ok(served.WriteAt(bytes.Repeat([]byte{1}, 8<<20), blockSize))
	l.ok(nil, served.Close())
	return l.backUp(l.primary, l.s3)
}

// inPlace returns a restore that begins with an older snapshot, and reads a piece. The disk has later writes.
func (l *life) inPlace() (openapi.JobRequest, stored) {
	v := l.primary
	l.backUp(v, l.s3)
	b := l.backUpAllRegions()
	l.run(openapi.JobRequest{Kind: openapi.JobDeleteSnapshot, Volume: v.id, Snapshot: b.Snapshot})
	l.write(v)
	r := l.restoring(b)
	return openapi.JobRequest{Kind: openapi.JobRestoreInPlace, Volume: v.id, Target: r.Target, Backup: r.Backup}, b
}

// loseOwner begins a restore on the only host that has the target, and stops that host with half a disk. A host that
// crashes can't give its job back.
func (l *life) loseOwner(r openapi.JobRequest, crashes bool) *openapi.Job {
	own := l.withholdTarget(r)
	job := get(l.owner.volumes.Start(l.Context(), r))(l)
	l.stopHalfway(job, own, crashes)
	return job
}

// withholdTarget takes the file of a job's target from the agents, and returns a folder with that file.
func (l *life) withholdTarget(r openapi.JobRequest) targetfile.Folder {
	shared, own := targetfile.Folder(l.Targets()), targetfile.Folder(l.TempDir())
	l.ok(nil, own.Write(get(shared.Read(r.Target))(l)))
	l.ok(nil, os.Remove(shared.Path(r.Target)))
	await.Until(l, "no agent has the target", func() bool {
		api := l.admin.api
		list := get(apicall.Answer[openapi.TargetList](api.ListTargetsWithResponse(l.Context())))(l)
		return len(where(list.Items, func(t openapi.Target) bool { return t.Name == r.Target })) == 0
	})
	return own
}

// runElsewhere runs a job on another host until stop is called. The host's requests fail if isCut says so.
func (l *life) runElsewhere(job *openapi.Job, own targetfile.Folder, isCut func(body string) bool) (stop func()) {
	forward := httputil.NewSingleHostReverseProxy(get(url.Parse(l.URL))(l))
	forward.ErrorHandler = func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) }
	link := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if r.Body = io.NopCloser(bytes.NewReader(body)); isCut(string(body)) {
			panic(http.ErrAbortHandler)
		}
		forward.ServeHTTP(w, r)
	}))
	c := get(graven.Connect(graven.Config{API: link.URL, Token: l.Token("ann"), Via: "tcp", NoEnvironment: true}))(l)

	o := manage.Options{API: c.API(), Daemons: c.Daemons, Hostname: "h2", Targets: string(own)}
	host := get(manage.New(o))(l)
	end := wait.Background(l.Context(), func(ctx context.Context) { _, _ = host.RunJob(ctx, job.JobID) })
	return func() {
		end()
		c.Close()
		link.Close()
	}
}

func (l *life) stopHalfway(job *openapi.Job, own targetfile.Folder, crashes bool) {
	l.s3.suffer(func(_ *http.Request, object string) s3Error {
		if strings.HasSuffix(object, "/000002") {
			return away()
		}
		return s3Error{}
	})
	var isCut atomic.Bool
	defer l.runElsewhere(job, own, func(string) bool { return isCut.Load() })()
	await.Until(l, "the restore has changed the disk", func() bool {
		v, err := l.admin.Find(l.Context(), job.Volume)
		now := get(apiclient.NewJobs(l.owner.api).Get(l.Context(), job.JobID))(l)
		return err == nil && v.UnfinishedImport != nil && now.Progress != nil && now.Progress.Done > 0
	})
	isCut.Store(crashes)
}

func (l *life) cancel(job *openapi.Job) {
	jobs := apiclient.NewJobs(l.owner.api)
	l.ok(jobs.Cancel(l.Context(), job.JobID, false))
	_, err := jobs.Wait(l.Context(), job.JobID, nil)
	l.want(openapi.IsProblem(err, openapi.ProblemJobCancelled), "the job has ended with %v", err)
}

func TestAnotherAgentUndoesARestoreInPlace(t *testing.T) {
	t.Parallel()
	for name, crashes := range map[string]bool{"stop": false, "crash": true} {
		t.Run(name, func(t *testing.T) {
			l := alone(t)
			r, _ := l.inPlace()
			l.cancel(l.loseOwner(r, crashes))
			l.open(l.primary)
		})
	}
}

func TestAdviceOfALockedVolumeLetsTheRestoreBeUndone(t *testing.T) {
	l := alone(t)
	r, _ := l.inPlace()
	job := l.loseOwner(r, false)
	_, refusal := l.owner.CreateSnapshot(l.Context(), manage.SnapshotName{Volume: l.primary.id, Snapshot: "s"})
	advice := hints.Hint(refusal, func(error) string { return "" })
	l.want(strings.Contains(advice, "`graven job cancel "+job.JobID+"`"), "%v; the advice is %q", refusal, advice)
	l.cancel(job)
	l.open(l.primary)
}

func TestAnotherAgentDeletesHalfARestoredVolume(t *testing.T) {
	l := alone(t)
	r := l.restoring(l.backUpAllRegions())
	l.cancel(l.loseOwner(r, true))
	l.want(errors.Is(errorOf(l.owner.Find(l.Context(), r.Volume)), manage.ErrNotFound), "a volume is left")
}

func TestAdviceAfterAnAbandonedRestoreKeepsAllWrites(t *testing.T) {
	l := alone(t)
	r, _ := l.inPlace()
	l.abandonAndRollBack(l.loseOwner(r, false))
}

// abandonAndRollBack wants the former disk after the rollback that the job's error names.
func (l *life) abandonAndRollBack(job *openapi.Job) {
	advice := get(apiclient.NewJobs(l.owner.api).Cancel(l.Context(), job.JobID, true))(l).Problem.Detail
	_, to, isNamed := strings.Cut(advice, "rollback "+l.primary.name+"@")
	l.want(isNamed, "the job names no rollback: %s", advice)
	to, _, _ = strings.Cut(to, "`")
	l.run(openapi.JobRequest{Kind: openapi.JobRollback, Volume: l.primary.id, Snapshot: to})
	l.open(l.primary)
}

// The first owner is lost just before its last report. So the second owner's import begins with the restored disk.
func TestAdviceAfterARepeatedRestoreKeepsAllWrites(t *testing.T) {
	t.Parallel()
	for name, isRepeated := range map[string]bool{"once": false, "twice": true} {
		t.Run(name, func(t *testing.T) {
			l := alone(t)
			r, _ := l.inPlace()
			job, own := l.loseOwnerAt(r, `"state":"done"`)
			if isRepeated {
				jobs := apiclient.NewJobs(l.owner.api)
				await.Until(l, "the job has no owner", func() bool {
					return get(jobs.Get(l.Context(), job.JobID))(l).State == openapi.JobWaiting
				})
				l.stopHalfway(job, own, false)
			}
			l.abandonAndRollBack(job)
		})
	}
}

func TestNextOwnerCompletesARestoreInPlace(t *testing.T) {
	l := alone(t)
	r, b := l.inPlace()
	files := targetfile.Folder(l.Targets())
	file := get(files.Read(r.Target))(t)
	job := l.loseOwner(r, false)
	l.s3.fault.Store(nil)
	l.ok(nil, files.Write(file))
	l.ok(apiclient.NewJobs(l.owner.api).Wait(l.Context(), job.JobID, nil))
	l.becomes(l.primary, b.disk)
	l.open(l.primary)
}

// runThroughOutage refuses some requests of a job for longer than a request's usual four attempts.
func (l *life) runThroughOutage(r openapi.JobRequest, method, prefix string) {
	var refusals atomic.Int32
	defer l.s3.suffer(func(r *http.Request, object string) s3Error {
		if answer := refusing(method, prefix, away())(r, object); answer.status != 0 && refusals.Add(1) <= outage {
			return answer
		}
		return s3Error{}
	})()
	job := l.run(r)
	l.want(refusals.Load() > outage && job.Attempts == 1, "%d requests of %d owners", refusals.Load(), job.Attempts)
}

// outage is a number of requests.
const outage = 4

func TestRestoreInPlaceOutlastsAnOutage(t *testing.T) {
	l := alone(t)
	r, b := l.inPlace()
	l.runThroughOutage(r, http.MethodGet, slices.Max(b.pieces))
	l.becomes(l.primary, b.disk)
	l.open(l.primary)
}

func TestDeletionOutlastsAnOutage(t *testing.T) {
	l := alone(t)
	b := l.backUp(l.primary, l.s3)
	r := openapi.JobRequest{Kind: openapi.JobDeleteBackup, Volume: l.primary.id, Snapshot: b.id(), Target: l.s3.name}
	l.runThroughOutage(r, http.MethodDelete, "runs/")
}

func TestDemotionOutlastsAnOutage(t *testing.T) {
	l := alone(t)
	r := openapi.JobRequest{Kind: openapi.JobDemote, Volume: l.primary.id, Target: l.s3.name}
	l.runThroughOutage(r, http.MethodPut, "pieces/")
}

// loseOwnerAt begins a job on another host, which is lost when it sends a text. The folder has the target's file.
func (l *life) loseOwnerAt(r openapi.JobRequest, text string) (*openapi.Job, targetfile.Folder) {
	own := l.withholdTarget(r)
	job := get(l.owner.volumes.Start(l.Context(), r))(l)
	var isLost atomic.Bool
	defer l.runElsewhere(job, own, func(body string) bool {
		isLost.CompareAndSwap(false, strings.Contains(body, text))
		return isLost.Load()
	})()
	await.Until(l, "the owner sends "+text, isLost.Load)
	return job, own
}

// Such a volume would be a second primary, and its policies would back it up under the first one's name.
func TestCancelledStandbyLeavesNoPrimary(t *testing.T) {
	l := alone(t)
	r := l.restoring(l.backUp(l.primary, l.s3))
	r.Standby = true
	job, _ := l.loseOwnerAt(r, `"standby":true`)
	l.cancel(job)
	l.want(errors.Is(errorOf(l.owner.Find(l.Context(), r.Volume)), manage.ErrNotFound), "a volume is left")
}

func TestRepeatedDeletionSparesAFormerBearerOfTheName(t *testing.T) {
	l := alone(t)
	kept, name := l.primary, l.primary.name
	l.backUp(kept, l.s3)
	kept.name = l.newName()
	l.ok(l.owner.Rename(l.Context(), name, kept.name))
	l.backUp(kept, l.s3)
	gone := l.create()
	l.ok(l.owner.Rename(l.Context(), gone.id, name))
	l.backUp(gone, l.s3)
	l.delete(gone)

	r := openapi.JobRequest{Kind: openapi.JobDeleteBackup, Volume: name, All: true, Target: l.s3.name}
	job, own := l.loseOwnerAt(r, `"state":"done"`)
	l.want(len(backupsOf(gone, l.s3)) == 0 && len(backupsOf(kept, l.s3)) == 2, "the first owner has deleted others")
	l.ok(nil, targetfile.Folder(l.Targets()).Write(get(own.Read(r.Target))(l)))
	_, err := apiclient.NewJobs(l.owner.api).Wait(l.Context(), job.JobID, nil)
	l.want(len(backupsOf(kept, l.s3)) == 2, "the renamed volume has lost backups, and the job has ended with %v", err)
	_, err = l.try(l.owner, r)
	l.want(err != nil && len(backupsOf(kept, l.s3)) == 2, "a repeated request has ended with %v", err)
}
