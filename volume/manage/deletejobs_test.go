package manage_test

import (
	"context"
	"errors"
	"net/http"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/volume/manage"
)

// slowClone returns a clone whose flatten takes half a minute at the lowest rate.
func slowClone(t *testing.T, o manage.CreateOptions) *disk {
	t.Helper()
	origin := newDisk(t, o)
	origin.fill(1, 0, 32<<20)
	origin.snapshot("a")
	return origin.clone("a", 0)
}

func TestDeletionEndsAFlattenJob(t *testing.T) {
	long(t)
	plain := slowClone(t, small(32<<20))
	id := plain.post(openapi.JobRequest{Kind: openapi.JobFlatten, BytesPerSecond: 1 << 20})
	await.Until(t, "an agent's open", func() bool { return plain.record().Log.Writer != nil })
	err := errorOf(apicall.Checked(client(t).DeleteVolumeWithResponse(t.Context(), plain.name, nil, apicall.AsStep)))
	wantProblem(t, "a deletion without a job", err, openapi.ProblemJobConflict)
	if state := plain.record().State; state == openapi.VolumeDeleting {
		t.Errorf("the volume is %s after a refused deletion", state)
	}
	d, said := plain.asJobs(nil)
	d.delete(manage.DeleteOptions{})
	plain.wantJob(id, openapi.JobFailed)
	wantTexts(t, said.String(), "job "+id+" (flatten) was unfinished")
	wantTexts(t, errorOf(plain.awaitJob(id)).Error(), "volume "+plain.name+" has been deleted")
}

// A command is killed at each step of its deletion: none of its later requests arrives.
func TestKilledDeletionUnderAFlatten(t *testing.T) { // not parallel: see agentFor
	if testing.Short() {
		t.Skip("waits for the end of a flatten at each step")
	}
	o := inFolder(t, 32<<20)
	origin := newDisk(t, o)
	origin.fill(1, 0, 32<<20)
	origin.snapshot("a")
	agentFor(t, o.Store)
	for changes, killed := int32(1), true; killed; changes++ {
		d := origin.clone("a", 0)
		dir := filepath.Join(o.Store, d.record().VolumeID)
		id := d.post(openapi.JobRequest{Kind: openapi.JobFlatten, BytesPerSecond: 1 << 20})
		await.Until(t, "an agent's open", func() bool { return d.record().Log.Writer != nil })
		killed = d.deleteUntil(t, changes)
		if _, err := d.WithJobs().Delete(t.Context(), d.name, manage.DeleteOptions{}); err != nil && !errors.Is(err, manage.ErrNotFound) {
			t.Fatalf("after a kill at change %d: %v", changes, err)
		}
		wantKind(t, "the volume", errorOf(d.Find(t.Context(), d.name)), manage.ErrNotFound)
		d.wantJob(id, openapi.JobFailed)
		if n, _ := stored(t, dir); n > 0 {
			t.Errorf("after a kill at change %d, %d objects are left", changes, n)
		}
	}
	origin.wantIntact()
}

// deleteUntil deletes the volume as a command that is killed after so many requests that change something.
func (d *disk) deleteUntil(t *testing.T, changes int32) (killed bool) {
	t.Helper()
	ctx, kill := context.WithCancel(t.Context())
	defer kill()
	var sent atomic.Int32
	m := managerBehind(t, func(w http.ResponseWriter, r *http.Request) bool {
		if sent.Load() >= changes {
			kill()
			w.WriteHeader(http.StatusForbidden)
			return true
		}
		if r.Method != http.MethodGet {
			sent.Add(1)
		}
		return false
	})
	_, err := m.WithJobs().Delete(ctx, d.name, manage.DeleteOptions{})
	if ctx.Err() == nil {
		must(t, err)
	}
	return err != nil
}

// No agent reaches the folder, so the jobs wait.
func TestDeletionEndsWaitingJobs(t *testing.T) {
	t.Parallel()
	for _, asJob := range []bool{false, true} {
		d := newDisk(t, inFolder(t, 1<<20))
		ids := []string{
			d.post(openapi.JobRequest{Kind: openapi.JobCheck}),
			d.post(openapi.JobRequest{Kind: openapi.JobGrow, SizeBytes: 2 << 20}),
		}
		if asJob {
			d, _ = d.asJobs(nil)
		}
		d.delete(manage.DeleteOptions{})
		for _, id := range ids {
			d.wantJob(id, openapi.JobCancelled)
		}
	}
}

func TestRefusedDeletionEndsNoJob(t *testing.T) {
	t.Parallel()
	d := changedSince(t, inFolder(t, 1<<20))
	id, _ := d.claimedBy("command, process 1 on h2", openapi.JobRequest{Kind: openapi.JobRollback, Snapshot: "a"})
	_, err := d.WithJobs().Delete(t.Context(), d.name, manage.DeleteOptions{Snapshots: true})
	wantRefusal(t, err, manage.ErrInUse, id)
	d.wantJob(id, openapi.JobRunning)
	get(jobsOf(t).Cancel(t.Context(), id, true))(t)
}

// The objects are removed only when the flatten can store no more.
func TestDeletionEndsAFlattenWithoutAJob(t *testing.T) {
	long(t)
	o := inFolder(t, 32<<20)
	d := slowClone(t, o)
	dir, copying := filepath.Join(o.Store, d.record().VolumeID), make(chan struct{})
	begun := sync.OnceFunc(func() { close(copying) })
	m := d.WithFeedback(nil, func(p manage.Progress) {
		if p.Step == manage.StepFlatten && p.Left > 0 {
			begun()
		}
	})
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	flattened := make(chan error, 1)
	go func() { flattened <- errorOf(m.Flatten(ctx, d.name, manage.FlattenOptions{Rate: 1 << 20})); begun() }()
	<-copying
	d.delete(manage.DeleteOptions{})
	wantKind(t, "the flatten", <-flattened, manage.ErrNotFound)
	if n, _ := stored(t, dir); n > 0 {
		t.Errorf("%d objects are left", n)
	}
}

// No agent reaches the folder, so the volume does not exist yet. The job would create it later.
func TestDeletionEndsAWaitingCreation(t *testing.T) {
	t.Parallel()
	d := futureDisk(t)
	id := d.post(openapi.JobRequest{Kind: openapi.JobCreate, SizeBytes: 1 << 20, Store: inFolder(t, 1<<20).Store})
	_, err := d.Delete(t.Context(), d.name, manage.DeleteOptions{})
	if d.wantJob(id, openapi.JobCancelled); err != nil {
		t.Errorf("the deletion: %v", err)
	}
	_, err = d.Delete(t.Context(), d.name, manage.DeleteOptions{})
	wantProblem(t, "a second deletion", err, openapi.ProblemNotFound)
}

func TestDeletionReportsThatItCannotListJobs(t *testing.T) {
	t.Parallel()
	m := managerBehind(t, func(w http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path == "/v1/jobs" {
			w.WriteHeader(http.StatusForbidden)
		}
		return r.URL.Path == "/v1/jobs"
	})
	_, err := m.Delete(t.Context(), newName(), manage.DeleteOptions{})
	if err == nil || errors.Is(err, manage.ErrNotFound) {
		t.Errorf("got %v, want the refusal of the list", err)
	}
}
