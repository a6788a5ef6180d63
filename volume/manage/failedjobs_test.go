package manage_test

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/volume/manage"
)

// mortalAgent runs an agent for a folder. After kill, nothing of the agent reaches the API.
func mortalAgent(t *testing.T, store string) (stop, kill func()) {
	t.Helper()
	var dead atomic.Bool
	forward := httputil.NewSingleHostReverseProxy(get(url.Parse(api))(t))
	forward.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if dead.Load() {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		forward.ServeHTTP(w, r)
	}))
	t.Cleanup(proxy.Close)
	m := managerAt(t, proxy.URL, "h4")
	stop = wait.Background(t.Context(), func(ctx context.Context) {
		if err := m.TakeJobs(ctx, manage.AgentOptions{DaemonID: "d2", Stores: []string{store}, TransferListen: "127.0.0.1:0"}); err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(stop)
	return stop, func() { dead.Store(true); stop() }
}

// stallingUpload sends 48 MiB, and returns its job when the folder has half of them.
func (d *disk) stallingUpload(t *testing.T, store string, o apiclient.UploadOptions) (jobID string) {
	t.Helper()
	from, to := io.Pipe()
	client := overHTTP(t)
	t.Cleanup(wait.Background(t.Context(), func(ctx context.Context) {
		_ = from.CloseWithError(errorOf(client.Upload(ctx, d.name, from, o))) // it never fails
	}))
	get(to.Write(randomBytes(1, 48<<20)))(t)
	await.Until(t, "the upload's objects", func() bool { _, size := stored(t, store); return size > 24<<20 })
	all := d.listedJobs()
	return all[len(all)-1].JobID
}

func TestUploadWhoseAgentEndsFreesItsRoom(t *testing.T) { // not parallel: see agentFor
	if testing.Short() {
		t.Skip("waits for the end of a claim")
	}
	for _, name := range []string{"stopped", "killed", "killed in a creation"} {
		t.Run(name, func(t *testing.T) {
			o, d, upload := inFolder(t, 64<<20), futureDisk(t), apiclient.UploadOptions{Replace: true}
			if strings.HasSuffix(name, "creation") {
				upload = creating(o.Size)
				upload.Store = o.Store
			} else {
				get(d.Create(t.Context(), d.name, o))(t)
				d.fill(1, 0, 4<<20)
			}
			stop, kill := mortalAgent(t, o.Store)
			id := d.stallingUpload(t, o.Store, upload)
			if agentFor(t, o.Store); name == "stopped" {
				stop()
			} else {
				kill()
			}
			wantUploadProblem(t, "the job", errorOf(d.awaitJob(id)), openapi.ProblemJobFailed, "repeat the upload")
			wantStoredAtMost(t, o.Store, 6<<20)
			if upload.Create {
				wantKind(t, "the volume", errorOf(d.Find(t.Context(), d.name)), manage.ErrNotFound)
				return
			}
			wantKind(t, "serve", d.serveError(), manage.ErrUnfinished)
			d.rollBack("unfinished-import")
			d.want(1, 0, 4<<20)
		})
	}
}

func (d *disk) abandon(id string) (detail string) {
	d.t.Helper()
	return get(jobsOf(d.t).Cancel(d.t.Context(), id, true))(d.t).Problem.Detail
}

func (d *disk) awaitClose() {
	d.t.Helper()
	await.Until(d.t, "the end of the log's writer", func() bool { return d.record().Log.Writer == nil })
}

func TestAbandonedUploadNamesWhatItKeeps(t *testing.T) { // not parallel: see agentFor
	if testing.Short() {
		t.Skip("takes several seconds")
	}
	o := inFolder(t, 64<<20)
	d := newDisk(t, o)
	d.fill(1, 0, 4<<20)
	agentFor(t, o.Store)
	id := d.stallingUpload(t, o.Store, apiclient.UploadOptions{Replace: true})
	wantTexts(t, d.abandon(id), "`graven volume snapshot rollback "+d.name+"@unfinished-import`")
	d.awaitClose()
	d.rollBack("unfinished-import")
	wantStoredAtMost(t, o.Store, 6<<20)
	d.want(1, 0, 4<<20)
}

func TestAbandonedMoveNamesWhatItKeeps(t *testing.T) { // not parallel: see agentFor
	if testing.Short() {
		t.Skip("takes several seconds")
	}
	o, target := inFolder(t, 32<<20), t.TempDir()
	d := newDisk(t, o)
	d.fill(1, 0, 32<<20)
	agentFor(t, o.Store, target)
	id := d.post(openapi.JobRequest{Kind: openapi.JobMove, Store: target, BytesPerSecond: 2 << 20})
	await.Until(t, "objects in the target", func() bool { _, size := stored(t, target); return size > 4<<20 })
	wantTexts(t, d.abandon(id), target, "`graven volume move "+d.name+" --store file://"+o.Store+"`")
	d.awaitClose()
	get(d.Move(t.Context(), d.name, "file://"+o.Store))(t)
	wantStoredAtMost(t, target, 1<<20)
	d.want(1, 0, 32<<20)
}

func TestFailedMoveNamesWhatItKeeps(t *testing.T) {
	t.Parallel()
	o, target := inFolder(t, 1<<20), t.TempDir()
	d := newDisk(t, o)
	d.fill(1, 0, 1<<20)
	m := managerBehind(t, func(w http.ResponseWriter, r *http.Request) bool {
		if !strings.HasSuffix(r.URL.Path, "/open") {
			return false
		}
		w.WriteHeader(http.StatusForbidden)
		return true
	})
	wantRefusal(t, errorOf(m.Move(t.Context(), d.name, target)), nil, "`graven volume move "+d.name+" --store file://"+o.Store+"`")
}

// The next open removes the objects that no head names, so it must find none.
func TestFailedFlattenLeavesNoOrphans(t *testing.T) {
	long(t)
	o := inFolder(t, 64<<20)
	origin := newDisk(t, o)
	origin.fill(1, 0, 64<<20)
	origin.snapshot("a")
	d := origin.clone("a", 0)
	segments := get(filepath.Glob(filepath.Join(o.Store, origin.record().VolumeID, "s", "*")))(t)
	whole := get(os.ReadFile(segments[0]))(t) // it is copied last, beside an intact object
	must(t, os.WriteFile(segments[0], flip(len(whole)/2)(append([]byte(nil), whole...)), 0o600))
	failed := errorOf(d.Flatten(t.Context(), d.name, manage.FlattenOptions{Rate: 1 << 30}))
	wantRefusal(t, failed, manage.ErrDamaged, "`graven volume rm "+d.name+"`")
	must(t, os.WriteFile(segments[0], whole, 0o600))
	d.wantNoOrphans(t, o.Store)
	d.want(1, 0, 64<<20)
}

func (d *disk) wantNoOrphans(t *testing.T, store string) {
	t.Helper()
	pattern := filepath.Join(store, d.record().VolumeID, "s", "*")
	before := len(get(filepath.Glob(pattern))(t))
	d.snapshot("b")
	if after := len(get(filepath.Glob(pattern))(t)); after < before {
		t.Errorf("%d of %d segments were left for the next open to remove", before-after, before)
	}
}

func TestCancelledFlattenLeavesNoOrphans(t *testing.T) {
	long(t)
	o := inFolder(t, 32<<20)
	d := slowClone(t, o)
	id := d.post(openapi.JobRequest{Kind: openapi.JobFlatten, BytesPerSecond: 2 << 20})
	ended := make(chan error, 1)
	go func() { ended <- errorOf(d.RunJob(t.Context(), id)) }()
	dir := filepath.Join(o.Store, d.record().VolumeID)
	await.Until(t, "a copy", func() bool { _, size := stored(t, dir); return size > 4<<20 })
	get(jobsOf(t).Cancel(t.Context(), id, false))(t)
	wantUploadProblem(t, "the flatten", <-ended, openapi.ProblemJobCancelled, "`graven volume rm "+d.name+"`")
	d.wantNoOrphans(t, o.Store)
	d.want(1, 0, 32<<20)
}

// No agent reaches the folder, so the job waits until its snapshot or its origin is gone.
func TestErrorsOfACloneJobHaveNames(t *testing.T) {
	t.Parallel()
	for _, gone := range []string{"snapshot", "volume"} {
		origin, d := newDisk(t, inFolder(t, 1<<20)), futureDisk(t)
		origin.snapshot("monday")
		id := d.post(openapi.JobRequest{Kind: openapi.JobClone, From: &openapi.SnapshotOf{Volume: origin.name, Snapshot: "monday"}})
		if origin.deleteSnapshots("monday"); gone == "volume" {
			origin.delete(manage.DeleteOptions{})
		}
		job, err := d.RunJob(t.Context(), id)
		wantKind(t, "the job", err, manage.ErrNotFound)
		wantTexts(t, job.Problem.Detail, origin.name)
		if text := job.Problem.Detail + err.Error(); strings.Contains(text, job.Origin.VolumeID) || strings.Contains(text, job.Origin.SnapshotID) {
			t.Errorf("without its %s: %s", gone, text)
		}
	}
}
