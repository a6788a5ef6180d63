package manage_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/google/uuid"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/volume/manage"
)

// managerBehind returns a manager for host h1. before, unless nil, sees each of its requests first,
// and reports whether it has answered the request.
func managerBehind(t testing.TB, before func(http.ResponseWriter, *http.Request) bool) *manage.Manager {
	forward := httputil.NewSingleHostReverseProxy(get(url.Parse(api))(t))
	forward.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if before == nil || !before(w, r) {
			forward.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(proxy.Close)
	return managerAt(t, proxy.URL, "h1")
}

// asJobs returns the volume for a command that makes jobs, and what that command says; see managerBehind.
func (d *disk) asJobs(before func(http.ResponseWriter, *http.Request) bool) (*disk, *strings.Builder) {
	return (&disk{managerBehind(d.t, before).WithJobs(), d.t, d.name}).listening()
}

// atClaim returns a function for asJobs that calls f before the first request under each claim.
func atClaim(f func(jobID, claimID string)) func(http.ResponseWriter, *http.Request) bool {
	var seen sync.Map
	return func(_ http.ResponseWriter, r *http.Request) bool {
		if jobID, claimID, ok := strings.Cut(r.Header.Get("Graven-Job"), "."); ok {
			if _, known := seen.LoadOrStore(jobID, true); !known {
				f(jobID, claimID)
			}
		}
		return false
	}
}

// listedJobs returns the volume's jobs, the oldest first.
func (d *disk) listedJobs() []openapi.Job {
	d.t.Helper()
	rsp := get(apicall.Checked(client(d.t).ListJobsWithResponse(d.t.Context(),
		&openapi.ListJobsParams{Volume: d.name})))(d.t)
	all := get(apicall.Decoded[openapi.JobList](rsp.Body))(d.t).Items
	slices.Reverse(all)
	for i := range all { // the list may be out of date
		all[i] = *get(jobsOf(d.t).Get(d.t.Context(), all[i].JobID))(d.t)
	}
	return all
}

func giveBack(ctx context.Context, api *openapi.ClientWithResponses, jobID, claimID string) error {
	return errorOf(apicall.Checked(api.ReportJobWithResponse(ctx, jobID,
		openapi.JobReport{ClaimID: claimID, State: openapi.JobWaiting})))
}

// deadHere names a command whose process ID is larger than Linux allows.
const deadHere = "command, process 99999999 on h1"

// claimedBy creates a job as a command does, and claims it for an owner that does nothing.
func (d *disk) claimedBy(owner string, r openapi.JobRequest) (jobID, claimID string) {
	d.t.Helper()
	r.Volume, r.ByCaller = d.name, true
	jobID, claimID = get(jobsOf(d.t).Start(d.t.Context(), r, ""))(d.t).JobID, uuid.NewString()
	claim := openapi.ClaimJobRequest{ClaimID: claimID, JobID: jobID, Owner: owner, Kinds: []string{string(r.Kind)}, WaitSeconds: 5}
	rsp := get(apicall.Checked(client(d.t).ClaimJobWithResponse(d.t.Context(), claim)))(d.t)
	if get(apicall.Decoded[openapi.JobClaim](rsp.Body))(d.t).Job == nil {
		d.t.Fatalf("job %s was not claimed", jobID)
	}
	return jobID, claimID
}

func (d *disk) wantJob(id string, state openapi.JobState) {
	d.t.Helper()
	if job := get(jobsOf(d.t).Get(d.t.Context(), id))(d.t); job.State != state {
		d.t.Errorf("job %s (%s) is %s, want %s: %+v", id, job.Kind, job.State, state, job.Problem)
	}
}

// wholeLife runs each operation that can be a job, and checks its result. It returns the volume's jobs, and then those of a clone.
func wholeLife(t *testing.T, before func(http.ResponseWriter, *http.Request) bool) []openapi.Job {
	t.Helper()
	ctx, folder, plain := t.Context(), t.TempDir(), futureDisk(t)
	d, _ := plain.asJobs(before)
	if r := get(d.Create(ctx, d.name, small(8<<20)))(t); r.Record.SizeBytes != 8<<20 || r.Volume != d.name || len(r.JSON) == 0 {
		t.Errorf("create: %+v", r)
	}
	plain.fill(1, 0, 4096)
	if r := get(d.CreateSnapshot(ctx, d.at("a")))(t); r.Snapshot.Name != "a" || r.Snapshot.SizeBytes != 8<<20 {
		t.Errorf("snapshot: %+v", r)
	}
	clone := futureDisk(t)
	get(d.Create(ctx, clone.name, manage.CreateOptions{From: d.at("a"), LogCapacity: 64 << 20}))(t)
	clone.want(1, 0, 4096)
	get(d.Delete(ctx, clone.name, manage.DeleteOptions{}))(t)
	plain.fill(2, 0, 4096)
	d.rollBack("a")
	plain.want(1, 0, 4096)
	for _, size := range []int64{16 << 20, 12 << 20} {
		d.resize(size, manage.ResizeOptions{Shrink: true})
		await.Until(t, "the new size", func() bool { return plain.record().SizeBytes == size })
	}
	if deleted := get(d.DeleteSnapshots(ctx, d.name, "a"))(t); !slices.Equal(deleted, []string{"a"}) {
		t.Errorf("deleted snapshots: %q", deleted)
	}
	if r := get(d.UpgradeTo(ctx, d.name, 3))(t); r.Volume != d.name || r.FormatVersion != 3 {
		t.Errorf("upgrade: %+v", r)
	}
	if r := d.wantIntact(); r.Objects == 0 {
		t.Errorf("check: %+v", r)
	}
	if r := get(d.Move(ctx, d.name, folder))(t); r.Store.URL != "file://"+folder {
		t.Errorf("move: %+v", r)
	}
	plain.want(1, 0, 4096)
	get(d.Delete(ctx, d.name, manage.DeleteOptions{}))(t)
	wantKind(t, "after the deletion", errorOf(plain.Find(ctx, d.name)), manage.ErrNotFound)
	return append(plain.listedJobs(), clone.listedJobs()...)
}

const kindsOfALife = "create snapshot rollback grow shrink delete_snapshot upgrade check move delete clone delete"

func wantDone(t *testing.T, jobs []openapi.Job, holds func(*openapi.Job) bool) {
	t.Helper()
	var kinds []string
	for i := range jobs {
		job := &jobs[i]
		if kinds = append(kinds, string(job.Kind)); job.State != openapi.JobDone || job.Result == nil || !holds(job) {
			t.Errorf("%+v", job)
		}
	}
	if got := strings.Join(kinds, " "); got != kindsOfALife {
		t.Errorf("the jobs are %s, want %s", got, kindsOfALife)
	}
}

func TestOperationsAreJobs(t *testing.T) {
	t.Parallel()
	wantDone(t, wholeLife(t, nil), func(job *openapi.Job) bool {
		if job.Kind == openapi.JobSnapshot && job.Result.Snapshots[0].SnapshotID != job.Volumes[0].SnapshotID {
			return false
		}
		return strings.HasPrefix(job.Owner, "command") && job.Attempts == 1 &&
			job.OwnerRole == "command" && job.OwnerHost == "h1" && int(job.OwnerPID) == os.Getpid()
	})
}

func TestWriterOfAJobHasItsRole(t *testing.T) {
	t.Parallel()
	plain := newDisk(t, small(8<<20))
	var role atomic.Value
	d, _ := plain.asJobs(func(_ http.ResponseWriter, r *http.Request) bool {
		if strings.HasSuffix(r.URL.Path, "/close") {
			if v, err := plain.Find(r.Context(), plain.name); err == nil && v.Log.Writer != nil {
				role.Store(v.Log.Writer.Role)
			}
		}
		return false
	})
	r := openapi.JobRequest{Kind: openapi.JobSnapshot, Volume: d.name, Snapshot: "a", ByCaller: true}
	get(d.RunJob(t.Context(), get(jobsOf(t).Start(t.Context(), r, ""))(t).JobID))(t)
	if got := role.Load(); got != "job" {
		t.Errorf("the role is %q", got)
	}
}

func TestOperationsOutlastTheirClaims(t *testing.T) {
	long(t)
	direct := client(t)
	jobs := wholeLife(t, atClaim(func(jobID, claimID string) {
		if err := giveBack(t.Context(), direct, jobID, claimID); err != nil {
			t.Error(err)
		}
	}))
	wantDone(t, jobs, func(job *openapi.Job) bool { return job.Attempts > 1 })
}

func TestOperationsWhoseJobsAreRefused(t *testing.T) {
	t.Parallel()
	jobs := wholeLife(t, func(w http.ResponseWriter, r *http.Request) bool {
		if r.Method != http.MethodPost || r.URL.Path != "/v1/jobs" {
			return false
		}
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusConflict)
		_, _ = w.Write([]byte(`{"type":"urn:graven:problem:jobs-unavailable","status":409}`))
		return true
	})
	if len(jobs) > 0 {
		t.Errorf("jobs: %+v", jobs)
	}
}

// changedSince returns a volume with ones in its snapshot a, and twos on its disk.
func changedSince(t *testing.T, o manage.CreateOptions) *disk {
	t.Helper()
	d := newDisk(t, o)
	d.fill(1, 0, 4096)
	d.snapshot("a")
	d.fill(2, 0, 4096)
	return d
}

func TestInterruptedOperationEndsItsJob(t *testing.T) {
	t.Parallel()
	plain := changedSince(t, small(1<<20))
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	d, said := plain.asJobs(atClaim(func(string, string) {
		wantRefusal(t, errorOf(plain.CreateSnapshot(t.Context(), plain.at("b"))), manage.ErrInUse, "has locked")
		interrupt()
	}))
	wantKind(t, "rollback", errorOf(d.Rollback(ctx, d.at("a"), manage.RollbackOptions{})), context.Canceled)
	id := plain.listedJobs()[0].JobID
	plain.wantJob(id, openapi.JobFailed)
	wantTexts(t, said.String(), "job "+id+" has ended, and does not go on")
	plain.want(2, 0, 4096)
}

func TestInterruptedMoveGoesOnOnlyWithAnOwner(t *testing.T) {
	t.Parallel()
	for text, served := range map[string]bool{"goes on": true, "does not go on": false} {
		folder, plain := t.TempDir(), newDisk(t, small(1<<20))
		if served {
			plain.open(manage.GatewayOptions{})
		}
		ctx, interrupt := context.WithCancel(t.Context())
		d, said := plain.asJobs(func(_ http.ResponseWriter, r *http.Request) bool {
			if r.Header.Get("Graven-Job") == "" {
				return false
			}
			interrupt()
			return true
		})
		wantKind(t, "move", errorOf(d.Move(ctx, d.name, folder)), context.Canceled)
		wantTexts(t, said.String(), text)
		if _, err := jobsOf(t).Wait(t.Context(), plain.listedJobs()[0].JobID, nil); (err == nil) != served {
			t.Errorf("the job that %s: %v", text, err)
		}
	}
}

func TestFailedOperationFailsItsJob(t *testing.T) {
	t.Parallel()
	d, _ := futureDisk(t).asJobs(nil)
	o := small(1 << 20)
	o.Replicas = 7
	p, ok := errors.AsType[*openapi.ProblemError](errorOf(d.Create(t.Context(), d.name, o)))
	if !ok || p.Problem.Placement == nil {
		t.Errorf("the error lacks the details of the placement: %v", p)
	}
	d.wantJob(d.listedJobs()[0].JobID, openapi.JobFailed)
}

func TestRepeatedOperationReplacesTheJobOfAKilledCommand(t *testing.T) {
	t.Parallel()
	plain := changedSince(t, small(1<<20))
	d, said := plain.asJobs(nil)
	id, _ := plain.claimedBy(deadHere, openapi.JobRequest{Kind: openapi.JobRollback, Snapshot: "a"})
	d.rollBack("a")
	plain.wantJob(id, openapi.JobFailed)
	wantTexts(t, said.String(), "job "+id+" (rollback) was unfinished")
	plain.want(1, 0, 4096)
}

func TestOperationEndsACommandsJobThatNobodyCanTake(t *testing.T) {
	t.Parallel()
	plain := changedSince(t, inFolder(t, 1<<20))
	d, _ := plain.asJobs(nil)
	id, claim := plain.claimedBy("command, process 1 on h2", openapi.JobRequest{Kind: openapi.JobRollback, Snapshot: "a"})
	must(t, giveBack(t.Context(), client(t), id, claim))
	d.wantIntact()
	plain.wantJob(id, openapi.JobWaiting)
	d.snapshot("b")
	plain.wantJob(id, openapi.JobFailed)

	id = get(jobsOf(t).Start(t.Context(), openapi.JobRequest{Kind: openapi.JobUpgrade, Volume: d.name}, ""))(t).JobID // a client has left it on purpose
	await.Until(t, "the job in the list", func() bool {
		return slices.ContainsFunc(plain.listedJobs(), func(j openapi.Job) bool { return j.JobID == id })
	})
	wantRefusal(t, errorOf(d.CreateSnapshot(t.Context(), d.at("c"))), manage.ErrInUse, "graven job wait "+id)
	get(d.Upgrade(t.Context(), d.name))(t)
	plain.wantJob(id, openapi.JobDone)
}

// released returns a function for asJobs that gives a job back as soon as the command waits for it.
func released(t *testing.T, jobID, claimID string) func(http.ResponseWriter, *http.Request) bool {
	var once sync.Once
	direct := client(t)
	return func(_ http.ResponseWriter, r *http.Request) bool {
		if strings.HasSuffix(r.URL.Path, jobID) && r.Header.Get("Prefer") != "" {
			once.Do(func() { _ = giveBack(t.Context(), direct, jobID, claimID) }) // else the claim expires
		}
		return false
	}
}

func TestRepeatedOperationJoinsItsJob(t *testing.T) {
	t.Parallel()
	plain := changedSince(t, small(1<<20))
	joining := func(r openapi.JobRequest) *disk {
		jobID, claimID := plain.claimedBy("command, process 1 on h2", r)
		d, _ := plain.asJobs(released(t, jobID, claimID))
		return d
	}
	joining(openapi.JobRequest{Kind: openapi.JobRollback, Snapshot: "a"}).rollBack("a")
	plain.want(1, 0, 4096)
	d := joining(openapi.JobRequest{Kind: openapi.JobSnapshot, Snapshot: "b"})
	wantKind(t, "a snapshot that was begun earlier", errorOf(d.CreateSnapshot(t.Context(), d.at("b"))), manage.ErrExists)
	joining(openapi.JobRequest{Kind: openapi.JobDelete, WithSnapshots: true}).delete(manage.DeleteOptions{Snapshots: true})
	if jobs := plain.listedJobs(); len(jobs) != 3 {
		t.Errorf("%d jobs, want 3: %+v", len(jobs), jobs)
	}
}

// The command of the grow has died on another host. The job's next owner must not undo the shrink.
func TestShrinkAwaitsAnEarlierGrow(t *testing.T) {
	t.Parallel()
	plain := changedSince(t, small(2<<20))
	jobID, claimID := plain.claimedBy("command, process 1 on h2", openapi.JobRequest{Kind: openapi.JobGrow, SizeBytes: 4 << 20})
	d, _ := plain.asJobs(released(t, jobID, claimID))
	d.resize(1<<20, manage.ResizeOptions{Shrink: true})
	plain.wantJob(jobID, openapi.JobDone)
	if size := plain.record().SizeBytes; size != 1<<20 {
		t.Errorf("the disk has %d bytes after the shrink", size)
	}
}

func TestOperationDoesNotJoinAJobThatHasEnded(t *testing.T) {
	t.Parallel()
	plain := changedSince(t, small(1<<20))
	d, _ := plain.asJobs(func(_ http.ResponseWriter, r *http.Request) bool { // as a server whose list is out of date
		r.URL.RawQuery = strings.Replace(r.URL.RawQuery, "unfinished=true", "unfinished=false", 1)
		return false
	})
	d.rollBack("a")
	plain.fill(3, 0, 4096)
	d.rollBack("a")
	plain.want(1, 0, 4096)
}

func TestMoveBackEndsTheJobOfTheMove(t *testing.T) {
	t.Parallel()
	folder, plain := t.TempDir(), newDisk(t, small(1<<20))
	d, _ := plain.asJobs(nil)
	id := get(jobsOf(t).Start(t.Context(), openapi.JobRequest{Kind: openapi.JobMove, Volume: d.name, Store: folder}, ""))(t).JobID
	await.Until(t, "the job in the list", func() bool { return len(plain.listedJobs()) == 1 })
	get(d.Move(t.Context(), d.name, "cluster://"))(t)
	plain.wantJob(id, openapi.JobCancelled)
}

func TestDeletionAsAJobKeepsASnapshotThatIsNewerThanItsChecks(t *testing.T) {
	t.Parallel()
	plain := newDisk(t, small(1<<20))
	d, _ := plain.asJobs(nil)
	_, err := d.Delete(t.Context(), d.name, manage.DeleteOptions{Confirm: func(context.Context, *openapi.Volume) error { plain.snapshot("a"); return nil }})
	wantKind(t, "delete", err, manage.ErrLosesData)
}

// withoutEnd is a function for asJobs: the command's jobs stay unfinished, as if it had died after its work.
func withoutEnd(w http.ResponseWriter, r *http.Request) bool {
	if !strings.HasPrefix(r.URL.Path, "/v1/jobs/") || !strings.HasSuffix(r.URL.Path, "/report") {
		return false
	}
	w.Header().Set("Content-Type", "application/problem+json")
	w.WriteHeader(http.StatusForbidden)
	_, _ = w.Write([]byte(`{"type":"urn:graven:problem:forbidden","title":"Forbidden","status":403}`))
	return true
}

// The next owner of the earlier job would bring back what was deleted.
func TestDeletionEndsTheJobThatHasMadeItsObject(t *testing.T) {
	long(t) // a claim expires
	plain := futureDisk(t)
	dying, _ := plain.asJobs(withoutEnd)
	d, _ := plain.asJobs(nil)
	wantNone := func(after string) {
		t.Helper()
		for _, job := range plain.listedJobs() {
			if !apiclient.JobEnded(&job) {
				t.Errorf("job %s (%s) goes on after %s", job.JobID, job.Kind, after)
				get(jobsOf(t).Cancel(t.Context(), job.JobID, true))(t)
			}
		}
	}
	get(dying.Create(t.Context(), d.name, small(1<<20)))(t)
	d.delete(manage.DeleteOptions{})
	wantNone("the deletion of the volume")

	get(plain.Create(t.Context(), d.name, small(1<<20)))(t)
	dying.snapshot("a")
	d.deleteSnapshots("a")
	wantNone("the deletion of the snapshot")
}
