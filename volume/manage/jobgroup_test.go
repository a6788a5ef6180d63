package manage_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/google/uuid"

	"github.com/gravenio/graven"
	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/volume/manage"
)

func groupAPI(t *testing.T) *openapi.ClientWithResponses {
	t.Helper()
	c := get(graven.Connect(graven.Config{API: api, Via: "tcp", NoEnvironment: true}))(t)
	t.Cleanup(c.Close)
	return c.API()
}

// diskInFolder returns a volume that no agent reaches, so that its jobs wait for the test.
func diskInFolder(t *testing.T) (d *disk, folder string) {
	t.Helper()
	o := small(1 << 20)
	o.Store = filepath.Join(t.TempDir(), "store")
	must(t, os.Mkdir(o.Store, 0o700))
	return newDisk(t, o), o.Store
}

func (d *disk) counterIn(snapshot string) uint64 {
	d.t.Helper()
	s, p := get(d.OpenSnapshot(d.t.Context(), d.at(snapshot)))(d.t), make([]byte, manage.BlockSize)
	get(s.ReadAt(p, 0))(d.t)
	must(d.t, s.Close())
	return binary.BigEndian.Uint64(p)
}

// A guest writes each number to the first disk, and after the answer to the second.
func TestGroupJobKeepsTheOrderOfWrites(t *testing.T) {
	t.Parallel()
	const groups = 8
	a, b := newDisk(t, small(1<<20)), newDisk(t, small(1<<20))
	va, vb := a.open(manage.GatewayOptions{}), b.open(manage.GatewayOptions{})
	written := make(chan struct{})
	stop := wait.Background(t.Context(), func(ctx context.Context) {
		defer close(written)
		for n, p := uint64(1), make([]byte, manage.BlockSize); ctx.Err() == nil; n++ {
			binary.BigEndian.PutUint64(p, n)
			for _, v := range []*manage.Volume{va, vb} {
				if _, err := v.WriteAt(p, 0); err != nil {
					t.Error(err)
					return
				}
			}
			select {
			case written <- struct{}{}:
			default:
			}
		}
	})
	defer stop()
	volumes := apiclient.NewVolumes(groupAPI(t), nil)
	for i := range groups {
		<-written
		job := get(volumes.SnapshotGroup(t.Context(), []string{a.name, b.name}, strconv.Itoa(i)))(t)
		if r := job.Result; len(r.Snapshots) != 2 || r.Snapshots[1].SnapshotID != job.Volumes[1].SnapshotID || !r.Served {
			t.Errorf("the job of %+v has the result %+v", job.Volumes, r)
		}
	}
	stop()
	must(t, va.Close())
	must(t, vb.Close())
	for i := range groups {
		if first, second := a.counterIn(strconv.Itoa(i)), b.counterIn(strconv.Itoa(i)); second == 0 || first != second && first != second+1 {
			t.Errorf("group %d has the writes %d and %d", i, first, second)
		}
	}

	get(volumes.RollbackGroup(t.Context(), []string{a.name, b.name}, "0"))(t)
	get(volumes.SnapshotGroup(t.Context(), []string{a.name, b.name}, "after"))(t)
	for _, d := range []*disk{a, b} {
		if got, want := d.counterIn("after"), d.counterIn("0"); got != want {
			t.Errorf("after the rollback a disk has write %d, want %d", got, want)
		}
	}
}

// claimAndReturn is an owner that does a job's first steps, and gives the job back.
func claimAndReturn(t *testing.T, job string, steps func(*openapi.JobClaim)) {
	t.Helper()
	jobs, id := groupAPI(t), uuid.NewString()
	r := openapi.ClaimJobRequest{ClaimID: id, JobID: job, Owner: "test", Kinds: []string{"snapshot", "rollback"}, WaitSeconds: 5}
	claim := get(apicall.Checked(jobs.ClaimJobWithResponse(t.Context(), r)))(t).JSON200
	if claim.Job == nil {
		t.Fatal("the job can't be claimed")
	}
	steps(claim)
	get(apicall.Checked(jobs.ReportJobWithResponse(t.Context(), job, openapi.JobReport{ClaimID: id, State: openapi.JobWaiting})))(t)
}

// runToEnd is the owner of a job until the job has ended.
func runToEnd(t *testing.T, m *manage.Manager, id string) (*openapi.Job, error) {
	t.Helper()
	for {
		if job, err := m.RunJob(t.Context(), id); err != nil || apiclient.JobEnded(job) {
			return job, err
		}
	}
}

// The first owner has taken two of three snapshots, and writes have followed.
func TestGroupJobKeepsNoSnapshotOfAnEarlierOwner(t *testing.T) {
	t.Parallel()
	for name, deadline := range map[string]int32{"in time": 600, "late": 4} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			served, stopped, client := newDisk(t, small(1<<20)), newDisk(t, small(1<<20)), groupAPI(t)
			idle, _ := diskInFolder(t)
			idle.fill(2, 0, manage.BlockSize)
			open := []*manage.Volume{served.open(manage.GatewayOptions{}), stopped.open(manage.GatewayOptions{})}
			r := openapi.JobRequest{Kind: openapi.JobSnapshot, Volumes: []string{served.name, stopped.name, idle.name}, Snapshot: "s", DeadlineSeconds: deadline}
			job := get(apiclient.NewJobs(client).Start(t.Context(), r, ""))(t)
			claimAndReturn(t, job.JobID, func(*openapi.JobClaim) {
				for _, one := range job.Volumes[:2] {
					for _, kind := range []openapi.SnapshotTaskKind{openapi.SnapshotTaskPause, openapi.SnapshotTaskTake} {
						step := &openapi.SnapshotGroupStep{Step: kind, SnapshotID: one.SnapshotID, Epoch: get(idle.Find(t.Context(), one.Name))(t).Log.Epoch}
						get(apicall.Checked(client.CreateSnapshotWithResponse(t.Context(), one.Name, nil, openapi.CreateSnapshotRequest{Name: "s", Group: step})))(t)
					}
				}
			})
			for _, v := range open {
				get(v.WriteAt(filled(2, manage.BlockSize), 0))(t)
			}
			must(t, open[1].Close())
			if name == "late" {
				await.Until(t, "the job has no time left", func() (late bool) {
					claimAndReturn(t, job.JobID, func(c *openapi.JobClaim) { late = *c.SecondsLeft == 0 })
					return late
				})
			}

			_, err := runToEnd(t, idle.Manager, job.JobID)
			must(t, open[0].Close())
			if name == "late" {
				if job = get(apiclient.NewJobs(client).Get(t.Context(), job.JobID))(t); !openapi.IsProblem(apiclient.JobError(job), openapi.ProblemJobExpired) {
					t.Fatalf("the job has ended with %v", err)
				}
				_, err = idle.CreateSnapshotGroup(t.Context(), served.at("s"), stopped.at("s"), idle.at("s")) // all names are free
			}
			must(t, err)
			for _, d := range []*disk{served, stopped, idle} {
				d.wantInSnapshot("s", 2)
			}
		})
	}
}

// rollbackOfTwo starts a job that returns two volumes from twos to ones. hide makes the second's store unavailable.
func rollbackOfTwo(t *testing.T) (a, b *disk, job string, hide func(hidden bool)) {
	t.Helper()
	a = newDisk(t, small(1<<20))
	b, folder := diskInFolder(t)
	for _, d := range []*disk{a, b} {
		d.fill(1, 0, manage.BlockSize)
		get(d.CreateSnapshot(t.Context(), d.at("s")))(t)
		d.fill(2, 0, manage.BlockSize)
	}
	r := openapi.JobRequest{Kind: openapi.JobRollback, Volumes: []string{a.name, b.name}, Snapshot: "s"}
	return a, b, get(apiclient.NewJobs(groupAPI(t)).Start(t.Context(), r, ""))(t).JobID, func(hidden bool) {
		from, to := folder, folder+".hidden"
		if !hidden {
			from, to = to, from
		}
		if err := os.Rename(from, to); err != nil {
			t.Error(err)
		}
	}
}

// runHiding runs a job, and hides its store at the nth request to a route. A store that is hidden
// from the start would keep the job from being claimed.
func runHiding(t *testing.T, id string, hide func(bool), route string, nth int32) (*openapi.Job, error) {
	t.Helper()
	var requests atomic.Int32
	forward := httputil.NewSingleHostReverseProxy(get(url.Parse(api))(t))
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, route) && requests.Add(1) == nth {
			hide(true)
		}
		forward.ServeHTTP(w, r)
	}))
	t.Cleanup(proxy.Close)
	defer hide(false)
	return managerAt(t, proxy.URL, "h1").RunJob(t.Context(), id)
}

func TestGroupRollbackChangesNothingUnlessAllCanBeOpened(t *testing.T) {
	t.Parallel()
	a, b, id, hide := rollbackOfTwo(t)
	if job, err := runHiding(t, id, hide, "/job-claims", 1); err == nil || job.State != openapi.JobFailed {
		t.Fatalf("without a store the job is %+v: %v", job, err)
	}
	a.want(2, 0, manage.BlockSize)
	b.want(2, 0, manage.BlockSize)
}

func TestHalfAGroupRollbackKeepsItsLocks(t *testing.T) {
	t.Parallel()
	a, b, id, hide := rollbackOfTwo(t)
	halfDone := get(runHiding(t, id, hide, "/open", 3))(t) // both are checked, and the first is rolled back
	repeated := get(runHiding(t, id, hide, "/job-claims", 1))(t)
	if halfDone.State != openapi.JobWaiting || repeated.State != openapi.JobWaiting {
		t.Fatalf("without a store the job is %+v, and then %+v", halfDone, repeated)
	}
	_, err := apiclient.NewJobs(groupAPI(t)).Start(t.Context(), openapi.JobRequest{Kind: openapi.JobSnapshot, Volume: a.name, Snapshot: "t"}, "")
	if !openapi.IsProblem(err, openapi.ProblemJobConflict) {
		t.Errorf("another job of the first volume: %v", err)
	}
	get(runToEnd(t, a.Manager, id))(t)
	a.want(1, 0, manage.BlockSize)
	b.want(1, 0, manage.BlockSize)
}

func TestFailingGroupRollbackPausesAndSaysWhy(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	t.Parallel()
	a, b, id, hide := rollbackOfTwo(t)
	for range 9 {
		claimAndReturn(t, id, func(*openapi.JobClaim) {})
	}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	jobs, paused := jobsOf(t), make(chan *openapi.Job, 1)
	defer wait.Background(ctx, func(ctx context.Context) {
		_, _ = jobs.Wait(ctx, id, func(job *openapi.Job) { // until stop
			if at := job.Progress; at != nil && strings.Contains(at.Text, "next attempt") && ctx.Err() == nil {
				paused <- job
				stop()
			}
		})
	})()
	var once sync.Once
	_, _ = managerBehind(t, func(_ http.ResponseWriter, r *http.Request) bool { // it is interrupted
		if strings.HasSuffix(r.URL.Path, "/job-claims") {
			once.Do(func() { hide(true) })
		}
		return false
	}).RunJob(ctx, id)
	hide(false)
	select {
	case job := <-paused:
		wantTexts(t, job.Progress.Text, "after a pause of 30s", "rollback of volume "+b.name)
		wantTexts(t, fmt.Sprint(job.Notices), "graven job cancel "+id+" --abandon")
	default:
		t.Error("the job was given back without a pause")
	}
	get(runToEnd(t, a.Manager, id))(t)
	b.want(1, 0, manage.BlockSize)
}

func TestBadGroupJobs(t *testing.T) {
	t.Parallel()
	a, b, jobs := newDisk(t, small(1<<20)), newDisk(t, small(1<<20)), apiclient.NewJobs(groupAPI(t))
	both := []string{a.name, b.name}
	get(a.CreateSnapshot(t.Context(), a.at("old")))(t)
	for name, c := range map[string]struct {
		r    openapi.JobRequest
		want openapi.ProblemType
	}{
		"volume, too":        {openapi.JobRequest{Kind: openapi.JobSnapshot, Volume: a.name, Volumes: both, Snapshot: "s"}, openapi.ProblemInvalidRequest},
		"another kind":       {openapi.JobRequest{Kind: openapi.JobDelete, Volumes: both}, openapi.ProblemInvalidRequest},
		"a volume twice":     {openapi.JobRequest{Kind: openapi.JobSnapshot, Volumes: []string{a.name, a.name}, Snapshot: "s"}, openapi.ProblemInvalidRequest},
		"no such volume":     {openapi.JobRequest{Kind: openapi.JobSnapshot, Volumes: []string{a.name, newName()}, Snapshot: "s"}, openapi.ProblemNotFound},
		"a name in use":      {openapi.JobRequest{Kind: openapi.JobSnapshot, Volumes: []string{b.name, a.name}, Snapshot: "old"}, openapi.ProblemNameTaken},
		"a snapshot missing": {openapi.JobRequest{Kind: openapi.JobRollback, Volumes: both, Snapshot: "old"}, openapi.ProblemNotFound},
	} {
		if _, err := jobs.Start(t.Context(), c.r, ""); !openapi.IsProblem(err, c.want) {
			t.Errorf("%s: %v, want %s", name, err, c.want)
		}
	}
}
