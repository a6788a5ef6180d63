package store

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	caller "github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/volumes/imported"
	"github.com/gravenio/graven/store/internal/jobs"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
	"github.com/gravenio/graven/test/await"
)

// jobStore runs a store on an etcd of its own, because exclusive jobs rewrite the cluster's record.
func jobStore(t *testing.T) *Store {
	t.Helper()
	return knowingServers(t, startOwn(t, own(t, t.TempDir()), Options{CallTimeout: time.Minute}), 1)
}

// knowingServers waits until a store knows the levels of so many servers.
func knowingServers(t *testing.T, s *Store, servers int) *Store {
	t.Helper()
	await.Until(t, "the servers' levels", func() bool {
		s.view.core.RLock()
		defer s.view.core.RUnlock()
		return len(s.view.t.Servers) == servers && len(s.view.t.Candidates) == servers
	})
	return s
}

func jobReq(kind string, v *Volume) CreateJobRequest {
	r := CreateJobRequest{Kind: kind, Volumes: []string{v.Name}, Request: json.RawMessage(`{}`), SizeBytes: v.SizeBytes, Snapshot: "monday"}
	if kind == "snapshot" {
		r.Snapshot, r.Deadline = "s"+uuid.NewString(), time.Hour
	}
	return r
}

func makeJob(t *testing.T, s *Store, r CreateJobRequest) *Job {
	t.Helper()
	job, err := s.CreateJob(t.Context(), r)
	if err != nil {
		t.Fatal(err)
	}
	return job
}

func posted(_ *Job, err error) error { return err }

func allKinds() []string {
	return strings.Fields("create clone snapshot delete_snapshot rollback grow shrink flatten move import check " +
		"upgrade recover delete " +
		"backup restore verify follow demote promote")
}

// claimNow asks for a job without waiting, and returns its ID, or "".
func claimNow(ctx context.Context, s *Store, r ClaimJobRequest) (string, error) {
	now := make(chan struct{})
	close(now)
	if r.Kinds == nil {
		r.Kinds = allKinds()
	}
	if r.ClaimID == "" {
		r.ClaimID = uuid.NewString()
	}
	c, err := s.ClaimJob(ctx, r, now)
	if c == nil {
		return "", err
	}
	return c.Job.JobID, err
}

func wantClaim(t *testing.T, s *Store, what string, r ClaimJobRequest, want *Job) {
	t.Helper()
	if want == nil {
		want = &Job{}
	}
	if got, err := claimNow(t.Context(), s, r); got != want.JobID || err != nil {
		t.Fatalf("%s: claimed %q, %v; want %q", what, got, err, want.JobID)
	}
}

// ownJob claims a job as a command. It returns the claim's ID, and the context of the owner's calls.
func ownJob(t *testing.T, s *Store, job *Job) (string, context.Context) {
	t.Helper()
	claim := uuid.NewString()
	wantClaim(t, s, "as a command", ClaimJobRequest{JobID: job.JobID, ClaimID: claim}, job)
	scope, err := s.JobScope(t.Context(), job.JobID, claim)
	if err != nil {
		t.Fatal(err)
	}
	return claim, scope.Within(t.Context())
}

func finish(t *testing.T, s *Store, job *Job) {
	t.Helper()
	claim, _ := ownJob(t, s, job)
	check(t, posted(s.ReportJob(t.Context(), job.JobID, JobReport{ClaimID: claim, State: JobDone})))
}

func check(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Error(err)
	}
}

// jobIs compares a job's state and problem, such as "failed job-expired".
func jobIs(t *testing.T, s *Store, job *Job, want string) error {
	now, err := s.ReadJob(t.Context(), job.JobID)
	if err != nil {
		return err
	}
	return equal("job "+job.Kind, strings.TrimSpace(fmt.Sprint(now.State, " ", now.Problem)), want)
}

func jobEnds(t *testing.T, s *Store, job *Job, want string) {
	t.Helper()
	if t.Failed() { // the job may never end
		t.FailNow()
	}
	ctx, cancel := context.WithTimeout(t.Context(), await.Patience) // a mutant may never end it
	defer cancel()
	s.View().AwaitJob(ctx, job)
	check(t, jobIs(t, s, job, want))
}

func TestJobsOfAVolumeRunInOrder(t *testing.T) {
	t.Parallel()
	s := jobStore(t)
	v := idleWithSnapshot(t, s)
	first, long, last := makeJob(t, s, jobReq("snapshot", v)), makeJob(t, s, jobReq("check", v)), makeJob(t, s, jobReq("grow", v))
	for _, kind := range []string{"move", "rollback", "delete"} {
		if e, ok := errors.AsType[*JobError](posted(s.CreateJob(t.Context(), jobReq(kind, v)))); !ok || !errors.Is(e, ErrJobConflict) || e.JobID == "" {
			t.Errorf("%s beside other jobs: %v", kind, e)
		}
	}
	check(t, answered(s.DeleteVolume(t.Context(), v.Name, 0, false), ErrJobConflict))
	wantClaim(t, s, "the long job before the first", ClaimJobRequest{JobID: long.JobID}, nil)
	wantClaim(t, s, "the last job before the first", ClaimJobRequest{JobID: last.JobID}, nil)
	if !strings.Contains(last.WaitsFor, first.JobID) || last.NeedsOwner {
		t.Errorf("the last job waits for %q", last.WaitsFor)
	}
	finish(t, s, first)
	ownJob(t, s, long)
	finish(t, s, last)
	check(t, jobIs(t, s, long, "running"), jobIs(t, s, last, "done"))

	page, _ := s.View().Jobs("", 2, JobFilter{Volume: v.Name})
	rest, _ := s.View().Jobs(page[1].JobID, 2, JobFilter{Volume: v.VolumeID})
	unfinished, _ := s.View().Jobs("", 9, JobFilter{Unfinished: true})
	if page[0].JobID != last.JobID || len(rest) != 1 || rest[0].JobID != first.JobID || len(unfinished) != 1 {
		t.Errorf("the pages are %v and %v; unfinished: %v", page, rest, unfinished)
	}
}

// The lock lasts from the job's creation to its end, also between two owners.
func TestGuestWaitsForARollback(t *testing.T) {
	t.Parallel()
	s := jobStore(t)
	v := idleWithSnapshot(t, s)
	job := makeJob(t, s, jobReq("rollback", v))
	locked := func(when string) {
		t.Helper()
		err := openOn(t.Context(), s, v, func(r *OpenLogRequest) {
			r.Volume, r.Name, r.Takeover = true, view.GatewayName, true
		})
		if e, ok := errors.AsType[*JobError](err); !ok || e.JobID != job.JobID || !errors.Is(err, ErrLogInUse) {
			t.Errorf("a gateway opens the log %s: %v", when, err)
		}
	}
	locked("while the job waits")
	open(t, s, v.Log.LogID, func(r *OpenLogRequest) { r.Recovering = true })

	former, late := ownJob(t, s, job)
	locked("while the job runs")
	expire(t, s, schema.PrefixJobOwners+job.JobID)
	locked("between two owners")

	claim, ctx := ownJob(t, s, job)
	check(t, answered(openOn(late, s, v, asCommand), ErrJobLost),
		answered(posted(s.ReportJob(t.Context(), job.JobID, JobReport{ClaimID: former, State: JobDone})), ErrJobLost))
	a, err := s.OpenLog(ctx, OpenLogRequest{Log: v.Log.LogID, Volume: true, Name: view.CommandName, KeepsClones: true})
	if err != nil {
		t.Fatal(err)
	}
	done := JobReport{ClaimID: claim, State: JobDone, Result: json.RawMessage(`{"n":1}`)}
	check(t, s.CloseLog(ctx, ref(a)), posted(s.ReportJob(t.Context(), job.JobID, done)), posted(s.ReportJob(t.Context(), job.JobID, done)))
	check(t, openOn(t.Context(), s, v, asGateway), answered(openOn(ctx, s, v, func(r *OpenLogRequest) { r.Volume, r.Takeover = true, true }), ErrJobLost))
}

func TestExclusiveJobsSpareGuests(t *testing.T) {
	t.Parallel()
	s := jobStore(t)
	v := makeVolume(t, s)
	entry := listHost(t, s, v, HostEnter, "h1")
	open(t, s, v.Log.LogID, onHost("h1", entry, false))
	check(t, answered(posted(s.CreateJob(t.Context(), jobReq("shrink", v))), ErrLogInUse))
	expire(t, s, schema.PrefixWriters+v.Log.LogID)
	check(t, answered(posted(s.CreateJob(t.Context(), jobReq("shrink", v))), ErrOtherHost))

	job := makeJob(t, s, jobReq("snapshot", v))
	wantClaim(t, s, "a gateway may still renew its lease", ClaimJobRequest{JobID: job.JobID}, nil)
	s.view.core.Lock()
	s.view.t.Logs[v.Log.LogID].Lost, s.view.t.Made = time.Now().Add(-jobs.GatewayGrace),
		time.Now().Add(-jobs.GatewayGrace)
	s.view.core.Unlock()
	finish(t, s, job)
	check(t, s.ReleaseHost(t.Context(), v.Name, entry), posted(s.CreateJob(t.Context(), jobReq("shrink", v))))
}

// A gateway that has lost only its lease still serves its guest.
func TestJobsSpareAGatewayWithoutALease(t *testing.T) {
	t.Parallel()
	s := jobStore(t)
	v, w := withSnapshot(t, s)
	agent := ClaimJobRequest{DaemonID: daemon(t, s).DaemonID, ClaimID: uuid.NewString()}
	job := makeJob(t, s, jobReq("snapshot", v))
	wantClaim(t, s, "while the gateway has its lease", agent, job)
	scope, err := s.JobScope(t.Context(), job.JobID, agent.ClaimID)
	if err != nil {
		t.Fatal(err)
	}
	ctx, recovers := scope.Within(t.Context()), func(r *OpenLogRequest) { r.Volume, r.Recovering = true, true }
	check(t, answered(openOn(ctx, s, v, func(r *OpenLogRequest) { r.Volume, r.Takeover = true, true }), ErrLogInUse))
	expire(t, s, schema.PrefixWriters+v.Log.LogID)
	check(t, answered(openOn(ctx, s, v, recovers), ErrLogInUse))
	clone := makeJob(t, s, CreateJobRequest{
		Kind: "clone", Volumes: []string{"c"}, Creates: true, From: &SnapshotOf{Volume: v.Name, Snapshot: "monday"},
		Request: json.RawMessage(`{}`),
	})
	wantClaim(t, s, "a clone of that volume", ClaimJobRequest{JobID: clone.JobID}, nil)
	check(t, renewing(t.Context(), s, w), s.CloseLog(t.Context(), w), openOn(ctx, s, v, recovers))
}

func TestCancelJob(t *testing.T) {
	t.Parallel()
	s := jobStore(t)
	v := idleWithSnapshot(t, s)
	cancel := func(job *Job, abandon bool) error { return posted(s.CancelJob(t.Context(), job.JobID, abandon)) }
	report := func(job *Job, r JobReport) error { return posted(s.ReportJob(t.Context(), job.JobID, r)) }

	job := makeJob(t, s, jobReq("rollback", v))
	claim, _ := ownJob(t, s, job)
	check(t, report(job, JobReport{ClaimID: claim, State: JobWaiting, Untouched: true}), cancel(job, false), cancel(job, false), jobIs(t, s, job, "cancelled job-cancelled"))

	job = makeJob(t, s, jobReq("rollback", v))
	claim, _ = ownJob(t, s, job)
	check(t, answered(cancel(job, false), ErrConflict), answered(report(job, JobReport{ClaimID: claim, State: JobCancelled}), ErrInvalid))
	expire(t, s, schema.PrefixJobOwners+job.JobID)
	check(t, answered(cancel(job, false), ErrConflict), cancel(job, true), jobIs(t, s, job, "failed outcome-unknown"))

	job = makeJob(t, s, jobReq("check", v))
	claim, _ = ownJob(t, s, job)
	check(t, cancel(job, false))
	if now, err := s.ReportJob(t.Context(), job.JobID, JobReport{ClaimID: claim, State: JobRunning}); err != nil || !now.Cancelling {
		t.Errorf("the owner of a cancelled check hears %+v, %v", now, err)
	}
	expire(t, s, schema.PrefixJobOwners+job.JobID)
	jobEnds(t, s, job, "cancelled job-cancelled")

	job = makeJob(t, s, jobReq("grow", v))
	check(t, answered(posted(s.CancelJob(as(t, "mallory", caller.RoleClient), job.JobID, true)), ErrForeignLog))
	finish(t, s, job)
	check(t, answered(cancel(job, true), ErrConflict), jobIs(t, s, job, "done"))
}

func TestJobsThatEndWithoutAReport(t *testing.T) {
	t.Parallel()
	s := jobStore(t)
	v := idleWithSnapshot(t, s)

	job := makeJob(t, s, jobReq("snapshot", v))
	expire(t, s, schema.PrefixJobDeadlines+job.JobID)
	wantClaim(t, s, "after the deadline", ClaimJobRequest{JobID: job.JobID}, nil)
	jobEnds(t, s, job, "failed job-expired")

	// Only the next owner can tell whether an earlier owner has taken the snapshot.
	job = makeJob(t, s, jobReq("snapshot", v))
	ownJob(t, s, job)
	expire(t, s, schema.PrefixJobDeadlines+job.JobID)
	expire(t, s, schema.PrefixJobOwners+job.JobID)
	r := ClaimJobRequest{JobID: job.JobID, ClaimID: uuid.NewString(), Kinds: allKinds()}
	if c, err := s.ClaimJob(t.Context(), r, nil); err != nil || *c.Left != 0 || c.Job.Attempts != 2 {
		t.Errorf("the second claim: %+v, %v", c, err)
	}
	check(t, posted(s.ReportJob(t.Context(), job.JobID, JobReport{ClaimID: r.ClaimID, State: JobDone})))

	job = makeJob(t, s, jobReq("import", v))
	ownJob(t, s, job)
	expire(t, s, schema.PrefixJobOwners+job.JobID)
	wantClaim(t, s, "an import a second time", ClaimJobRequest{JobID: job.JobID}, nil)
	cleanup := ClaimJobRequest{JobID: job.JobID, Kinds: []string{imported.CleanupKind}}
	wantClaim(t, s, "the cleanup of an import", cleanup, job)
	expire(t, s, schema.PrefixJobOwners+job.JobID)
	wantClaim(t, s, "a second cleanup", cleanup, nil)
	jobEnds(t, s, job, "failed job-failed")

	// The lock of an import ends without a cleanup, too.
	job = makeJob(t, s, jobReq("import", v))
	ownJob(t, s, job)
	expire(t, s, schema.PrefixJobOwners+job.JobID)
	s.view.core.Lock()
	row := s.view.t.jobs.JobRowOf(job.JobID)
	row.Seen, row.Left = row.Seen.Add(-jobs.CleanupTime), row.Left.Add(-jobs.CleanupTime)
	s.view.core.Unlock()
	jobEnds(t, s, job, "failed job-failed")

	// A long job that makes progress outlasts any number of outages.
	job = makeJob(t, s, jobReq("check", v))
	for range jobs.MaxLostOwners {
		claim, _ := ownJob(t, s, job)
		check(t, posted(s.ReportJob(t.Context(), job.JobID, JobReport{ClaimID: claim, State: JobRunning, Progress: json.RawMessage(`{"done":1}`)})),
			posted(s.ReportJob(t.Context(), job.JobID, JobReport{ClaimID: claim, State: JobRunning, Progress: json.RawMessage(`{"done":2}`)})))
		expire(t, s, schema.PrefixJobOwners+job.JobID)
	}
	finish(t, s, job)

	job = makeJob(t, s, jobReq("upgrade", v))
	for range jobs.MaxLostOwners {
		ownJob(t, s, job)
		expire(t, s, schema.PrefixJobOwners+job.JobID)
	}
	jobEnds(t, s, job, "failed outcome-unknown")
}

// A killed command must not keep guests from a volume in a folder that no agent reaches.
func TestLockOfADeadCommandEnds(t *testing.T) {
	t.Parallel()
	s := jobStore(t)
	kept, v := makeJob(t, s, jobReq("rollback", idleWithSnapshot(t, s))), idleWithSnapshot(t, s)
	r := jobReq("rollback", v)
	r.ByCaller = true
	job := makeJob(t, s, r)
	ownJob(t, s, job)
	expire(t, s, schema.PrefixJobOwners+job.JobID)
	jobEnds(t, s, job, "failed outcome-unknown")
	check(t, openOn(t.Context(), s, v, asGateway), jobIs(t, s, kept, "waiting"))
}

func TestNoJobSurvivesARestore(t *testing.T) {
	t.Parallel()
	s := jobStore(t)
	v, other := idleWithSnapshot(t, s), idleWithSnapshot(t, s)
	running, waiting := makeJob(t, s, jobReq("rollback", v)), makeJob(t, s, jobReq("rollback", other))
	claim, ctx := ownJob(t, s, running)
	setBack(t, "1", s)
	check(t, answered(openOn(ctx, s, v, asCommand), ErrJobLost))
	check(t, answered(posted(s.ReportJob(t.Context(), running.JobID, JobReport{ClaimID: claim, State: JobDone})), ErrJobLost))
	wantClaim(t, s, "a job of the earlier generation", ClaimJobRequest{JobID: waiting.JobID}, nil)
	jobEnds(t, s, running, "failed outcome-unknown")
	jobEnds(t, s, waiting, "failed outcome-unknown")

	check(t, answered(posted(s.CreateJob(t.Context(), jobReq("rollback", v))), ErrJobsUnavailable))
	finish(t, s, makeJob(t, s, jobReq("snapshot", v)))
	expire(t, s, schema.KeyRestored)
	makeJob(t, s, jobReq("rollback", v))
}

// The call that reveals a restore may be that of an owner whose claim the restored etcd lacks.
func TestFormerOwnerRevealsARestore(t *testing.T) {
	t.Parallel()
	s := jobStore(t)
	v := idleWithSnapshot(t, s)
	job := makeJob(t, s, jobReq("rollback", v))
	_, ctx := ownJob(t, s, job)
	expire(t, s, schema.PrefixJobOwners+job.JobID)
	setBack(t, "1", s)
	_, err := s.db.Load(ctx)
	check(t, err)
	check(t, equal("generation", s.rollback.Known().Generation, 1))
}

func TestWhoGetsAJob(t *testing.T) {
	t.Parallel()
	s := jobStore(t)
	v, near, far := idleWithSnapshot(t, s), daemon(t, s).DaemonID, daemon(t, s).DaemonID
	reaches := ClaimJobRequest{DaemonID: near, Stores: []string{"file:///srv"}}
	job := makeJob(t, s, jobReq("snapshot", v))
	wantClaim(t, s, "an agent without the store", ClaimJobRequest{DaemonID: far, Stores: []string{"file:///srv/vol"}}, nil)
	if now, _ := s.View().Job(job.JobID); !now.NeedsOwner || !strings.Contains(now.WaitsFor, "file:///srv/volumes") {
		t.Errorf("without an agent: %+v", now)
	}
	wantClaim(t, s, "a busy agent", ClaimJobRequest{DaemonID: near, Stores: reaches.Stores, Busy: true}, nil)
	if now, _ := s.View().Job(job.JobID); now.NeedsOwner {
		t.Errorf("with a busy agent: %+v", now)
	}
	check(t, drain(t.Context(), s, near, true, 0))
	wantClaim(t, s, "a draining agent", reaches, nil)
	check(t, drain(t.Context(), s, near, false, 0))
	wantClaim(t, s, "an agent that skips the job", ClaimJobRequest{DaemonID: near, Stores: reaches.Stores, Skip: []string{job.JobID}}, nil)
	again := reaches
	again.ClaimID = uuid.NewString()
	wantClaim(t, s, "an agent with the store", again, job)
	wantClaim(t, s, "the same claim again", again, job)
	wantClaim(t, s, "another claim", reaches, nil)
	check(t, posted(s.ReportJob(t.Context(), job.JobID, JobReport{ClaimID: again.ClaimID, State: JobDone})))

	reserved := jobReq("grow", v)
	reserved.ByCaller = true
	job = makeJob(t, s, reserved)
	wantClaim(t, s, "a job that its creator will claim", reaches, nil)
	finish(t, s, job)

	older := open(t, s, v.Log.LogID, asGateway)
	job = makeJob(t, s, jobReq("grow", v))
	wantClaim(t, s, "any agent asks such a gateway", ClaimJobRequest{DaemonID: far, ClaimID: again.ClaimID}, job)
	check(t, posted(s.ReportJob(t.Context(), job.JobID, JobReport{ClaimID: again.ClaimID, State: JobDone})))

	gateway := open(t, s, v.Log.LogID, func(r *OpenLogRequest) { r.Volume, r.Takeover, r.TakesJobs = true, true, "snapshot,grow" })
	job = makeJob(t, s, jobReq("grow", v))
	wantClaim(t, s, "an agent beside a gateway that takes jobs", reaches, nil)
	wantClaim(t, s, "a former gateway", ClaimJobRequest{VolumeID: v.VolumeID, WriterID: older.WriterID}, nil)
	wantClaim(t, s, "the gateway", ClaimJobRequest{VolumeID: v.VolumeID, WriterID: gateway.WriterID}, job)
}

// The gateway of a volume without jobs waits without polling, and gets the first job.
func TestIdleGatewayGetsAJob(t *testing.T) {
	t.Parallel()
	s := jobStore(t)
	v := idleWithSnapshot(t, s)
	gateway := open(t, s, v.Log.LogID, func(r *OpenLogRequest) { r.Volume, r.TakesJobs = true, "grow" })
	claimed := make(chan *JobClaim)
	go func() {
		c, err := s.ClaimJob(t.Context(), ClaimJobRequest{ClaimID: uuid.NewString(), Kinds: allKinds(), VolumeID: v.VolumeID, WriterID: gateway.WriterID}, nil)
		if err != nil {
			t.Error(err)
		}
		claimed <- c
	}()
	await.Until(t, "the gateway waits", func() bool {
		s.view.core.RLock()
		defer s.view.core.RUnlock()
		return s.view.t.Waits[v.VolumeID] != nil
	})
	job := makeJob(t, s, jobReq("grow", v))
	if c := <-claimed; c == nil || c.Job.JobID != job.JobID {
		t.Errorf("the gateway has claimed %+v, want job %s", c, job.JobID)
	}
}

func TestIncludesStore(t *testing.T) {
	t.Parallel()
	for store, want := range map[string]bool{
		"/srv/a": true, "file:///srv/a/b/": true, "file:///srv/ab": false, "/srv/a/../b": false, "s3://b/p/q": true, "s3://b/pq": false, "s3://c/p": false,
		"s3://b/p?endpoint=http://127.0.0.1:1": true, "s3://b/p?endpoint=http://127.0.0.1:2": false,
	} {
		check(t, equal(store, jobs.ReachesAll([]string{"file:///srv/a", "s3://b/p?endpoint=http://127.0.0.1:1"},
			[]string{store}), want))
	}
}

// What an owner creates has the job's ID, so that the next owner finds it.
func TestJobCreatesItsVolumeOnce(t *testing.T) {
	t.Parallel()
	s := jobStore(t)
	r := volumeReq(t, s)
	creates := CreateJobRequest{Kind: "create", Volumes: []string{r.Name}, Creates: true, Request: json.RawMessage(`{}`)}
	job := makeJob(t, s, creates)
	check(t, answered(posted(s.CreateJob(t.Context(), creates)), ErrJobConflict))
	claim, ctx := ownJob(t, s, job)
	_, err := s.CreateVolume(ctx, volumeReq(t, s))
	check(t, answered(err, ErrInvalid))
	v, err := s.CreateVolume(ctx, r)
	if err != nil || v.VolumeID != job.Volumes[0].VolumeID {
		t.Fatalf("the job %+v has created %+v: %v", job, v, err)
	}
	check(t, posted(s.ReportJob(t.Context(), job.JobID, JobReport{ClaimID: claim, State: JobDone})),
		answered(posted(s.CreateJob(t.Context(), creates)), ErrNameTaken), endVolume(t.Context(), s, v))
	_, err = s.CreateVolume(ctx, r)
	check(t, answered(err, ErrJobLost))
}

func TestLimitsOfJobs(t *testing.T) {
	t.Parallel()
	s := jobStore(t)
	v := makeVolume(t, s)
	putAll(t, s, txn.Put(schema.PrefixJobQueues+v.VolumeID, schema.JobQueueRecord{
		Header: schema.NewHeader(), Jobs: make([]schema.QueuedJobRecord, MaxVolumeJobs-1),
	}))
	makeJob(t, s, jobReq("grow", v))
	check(t, answered(posted(s.CreateJob(t.Context(), jobReq("grow", v))), ErrTooManyJobs))

	shown := newView(time.Minute)
	for n := range jobs.MaxClientJobs {
		shown.t.jobs.PutJob(fmt.Sprint(n), &jobs.JobRow{
			Rec: &schema.JobRecord{Creator: schema.JobCreator{Name: "alice"}},
		})
	}
	mayCreate := shown.jobs.MayCreateJob
	check(t, answered(mayCreate("alice"), ErrTooManyJobs), mayCreate("bob"))
	shown.t.jobs.DropJob("0")
	check(t, mayCreate("alice"))

	shown = newView(time.Minute)
	add := func(n int, outcome string) {
		shown.t.jobs.PutJob(fmt.Sprint(outcome, n), &jobs.JobRow{
			Rec: &schema.JobRecord{Outcome: outcome}, Mod: int64(n),
		})
	}
	for n := range MaxJobs {
		check(t, shown.jobs.MayCreateJob(""))
		add(n, "")
		add(n, "done")
	}
	err := shown.jobs.MayCreateJob("")
	add(MaxJobs, "done")
	_, _, surplus := shown.jobs.JobsToSweep()
	check(t, answered(err, ErrTooManyJobs), equal("the jobs to remove", fmt.Sprint(surplus), "[done0]"))
}

// A server would abort an upload if it took a job that its view does not have yet for a job that has ended.
func TestLaggingViewAwaitsANewJob(t *testing.T) {
	t.Parallel()
	s := jobStore(t)
	job := makeJob(t, s, jobReq("import", makeVolume(t, s)))
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if newView(time.Minute).AwaitJob(ctx, job); ctx.Err() == nil {
		t.Error("the wait has ended before the job")
	}
}
