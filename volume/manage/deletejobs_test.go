package manage_test

import (
	"context"
	"path/filepath"
	"sync"
	"testing"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/test/await"
	"github.com/gravenio/graven/openapi"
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
	err := errorOf(apicall.Checked(client(t).DeleteVolumeWithResponse(t.Context(), plain.name, nil)))
	wantProblem(t, "a deletion without a job", err, openapi.ProblemJobConflict)
	if state := plain.record().State; state == openapi.VolumeDeleting {
		t.Errorf("the volume is %s after a refused deletion", state)
	}
	d, said := plain.asJobs(nil)
	d.delete(manage.DeleteOptions{})
	plain.wantJob(id, openapi.JobFailed)
	wantTexts(t, said.String(), "job "+id+" (flatten) was unfinished")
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
